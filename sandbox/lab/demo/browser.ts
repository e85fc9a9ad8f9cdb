/** Opens a page in headless Chromium in the client's namespace, and saves a screenshot. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, join } from "node:path";
import type { Lab } from "../lab.ts";
import { home, ownProgram } from "../own-files.ts";

export type BrowserResult = { skipped: string } | { skipped?: undefined; title: string };

const names = ["chromium", "chromium-browser", "google-chrome"];
const program = join(home, ownProgram("browser"));
const driver = "playwright-core";

/** The first program that prints its version. Some are scripts that only name the package to install. */
export function findBrowser(): string | undefined {
  const directories = (process.env["PATH"] ?? "").split(delimiter);
  const paths = names.flatMap((name) => directories.map((directory) => join(directory, name)));
  return paths.find((path) => {
    if (!existsSync(path)) return false;
    const { stdout } = spawnSync(path, ["--version"], { encoding: "utf8", timeout: 30_000 });
    return /^(Chromium|Google Chrome) \d/m.test(stdout ?? "");
  });
}

export async function openInBrowser(lab: Lab, url: string, file: string): Promise<BrowserResult> {
  const chromium = findBrowser();
  if (chromium === undefined) {
    return { skipped: "Chromium is not installed (Debian: apt-get install chromium)" };
  }
  if (!isInstalled(driver)) {
    return { skipped: `the package ${driver}, which drives Chromium, is not installed` };
  }
  const argv = [process.execPath, "--disable-warning=ExperimentalWarning", program];
  const result = await lab.exec("client", [...argv, chromium, url, file]);
  if (result.status === 0) return { title: result.stdout.trim() };
  throw new Error(`Chromium did not show ${url}: ${result.stderr.trim().slice(-1000)}`);
}

function isInstalled(packageName: string): boolean {
  try {
    createRequire(program).resolve(packageName);
    return true;
  } catch {
    return false;
  }
}
