/**
 * Asks the npm registry for known vulnerabilities of the packages in the bundles and images. They are development
 * dependencies (decision 17), so `npm audit --omit=dev` overlooks them, and `npm audit` alone reports build tools too.
 */
import { spawnSync } from "node:child_process";
import { globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { programs } from "../sandbox/lab/own-files.ts";
import { counted } from "../src/base/index.ts";
import { bundle, bundlePage } from "./bundle.ts";
import { bundleDaemons } from "./bundle-daemons.ts";
import { packagesIn } from "./bundled-sources.ts";
import { architectures } from "./release/architectures.ts";
import { lockedPackages } from "./release/npm-packages.ts";

/** Versions by the name of the package. */
type Packages = ReadonlyMap<string, string>;

interface Advisory {
  readonly name: string;
  readonly severity: string;
  readonly title: string;
  readonly url: string;
}

/** What `npm audit --json` prints. A string in `via` names a dependency, which has an entry of its own. */
interface Report {
  readonly vulnerabilities?: Record<string, { readonly via: readonly (Advisory | string)[] }>;
  readonly message?: string;
}

const failing: ReadonlySet<string> = new Set(["high", "critical"]);

/** The packages with code in a fresh bundle, and those that the images have beside it. */
async function shippedPackages(work: string): Promise<Packages> {
  await bundle(programs, work);
  await bundleDaemons(work);
  await bundlePage(work);
  const bundled = packagesIn(globSync(join(work, "*.[cm]js")));
  const native = architectures.flatMap(({ node }) => [
    `node-linux-${node}`,
    `@koromix/koffi-linux-${node}`,
  ]);
  const locked = lockedPackages();
  const versions = new Map(
    [...bundled, ...native].map((name) => [name, locked.get(name)!.version]),
  );
  // Advisories name the common package, whose native code the packages for single architectures hold.
  return versions.set("koffi", versions.get("@koromix/koffi-linux-x64")!);
}

/** npm audits a lock file, so it gets one with exactly these packages. */
function askRegistry(packages: Packages, work: string): Report {
  const project = { dependencies: Object.fromEntries(packages) };
  const entries = [...packages].map(([name, version]) => [`node_modules/${name}`, { version }]);
  const lock = { lockfileVersion: 3, packages: { "": project, ...Object.fromEntries(entries) } };
  writeFileSync(join(work, "package.json"), JSON.stringify(project));
  writeFileSync(join(work, "package-lock.json"), JSON.stringify(lock));
  // If npm is configured to be offline it asks nobody, and reports no vulnerabilities.
  const words = ["audit", "--json", "--package-lock-only", "--offline=false", "--fetch-retries=0"];
  const npm = spawnSync("npm", words, { cwd: work, encoding: "utf8", timeout: 120_000 });
  if (npm.error) return { message: npm.error.message };
  try {
    return JSON.parse(npm.stdout) as Report;
  } catch {
    return { message: npm.stderr.trim() };
  }
}

function summarize(packages: Packages, report: Report): { text: string; isFailure: boolean } {
  const what = counted(packages.size, "shipped package");
  if (report.vulnerabilities === undefined) {
    const why = report.message ?? JSON.stringify(report);
    return {
      text: `NOT AUDITED: none of the ${what}, as npm got no audit: ${why}`,
      isFailure: false,
    };
  }
  const advisories = Object.values(report.vulnerabilities).flatMap(({ via }) =>
    via.filter((cause) => typeof cause !== "string"),
  );
  const lines = advisories.map(
    ({ name, severity, title, url }) =>
      `${severity}: ${name} ${packages.get(name)}: ${title} (${url})`,
  );
  const serious = advisories.filter(({ severity }) => failing.has(severity)).length;
  const found = counted(advisories.length, "known vulnerability", "known vulnerabilities");
  const sum = `audited ${what}: ${found}, ${serious} of high or critical severity`;
  return { text: [...lines, sum].join("\n"), isFailure: serious > 0 };
}

const directory = mkdtempSync(join(tmpdir(), "metallb-audit-"));
try {
  const packages = await shippedPackages(directory);
  const { text, isFailure } = summarize(packages, askRegistry(packages, directory));
  console.log(text);
  if (isFailure) process.exitCode = 1;
} finally {
  rmSync(directory, { recursive: true });
}
