/** Collects the licences of the packages in a bundle, which these licences require. */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const modules = join(dirname(import.meta.dirname), "node_modules");

/** One text with the licences of all these npm packages. Throws if one contains none. */
export function licenceText(packages: readonly string[]): string {
  const texts = packages.map((name) => {
    const directory = join(modules, name);
    const file = readdirSync(directory).find((found) => /^licen[cs]e/i.test(found));
    if (file === undefined)
      throw new Error(`${name} is bundled, but ${directory} has no licence file`);
    const { version } = JSON.parse(readFileSync(join(directory, "package.json"), "utf8"));
    return `${name} ${version}\n\n${readFileSync(join(directory, file), "utf8").trim()}\n`;
  });
  const title = "These packages are part of the programs in this directory:";
  return [`${title} ${packages.join(", ")}.\n`, ...texts].join(`\n${"-".repeat(72)}\n\n`);
}
