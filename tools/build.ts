/**
 * Bundles the programs into dist/: metallb.mjs (the command line), the controller and the speaker, which it
 * starts, and the programs of the lab. Each verb is a separate chunk, so that a program loads only what it needs.
 */
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { programs } from "../sandbox/lab/own-files.ts";
import { buildStamps, bundleInputs, inputsRecord } from "./bundle-inputs.mjs";
import { bundle, bundlePage, isChunk } from "./bundle.ts";
import { bundleDaemons, compileDaemons } from "./bundle-daemons.ts";
import { packagesIn } from "./bundled-sources.ts";
import { licenceText } from "./licences.ts";

const root = dirname(import.meta.dirname);
const output = join(root, "dist");
const tutorial = join(root, "sandbox/lab/tutorial");
const staleAfterMs = 3_600_000;

const inputs = bundleInputs();
const { commit, branch } = buildStamps();
mkdirSync(output, { recursive: true });
// Another build may run at the same time, so each writes into its own directory and then moves its files.
const draft = mkdtempSync(join(output, ".draft-"));
try {
  const stamps = {
    ...stamp("METALLB_BUILD_COMMIT", commit),
    ...stamp("METALLB_BUILD_BRANCH", branch),
  };
  await bundle(programs, draft, stamps);
  await bundleDaemons(draft, stamps);
  compileDaemons(draft);
  await bundlePage(draft);
  const files = readdirSync(draft).filter((name) => /\.[cm]js$/.test(name));
  const packages = packagesIn(files.map((name) => join(draft, name)));
  writeFileSync(join(draft, "LICENSES.txt"), licenceText(packages));
  for (const name of readdirSync(tutorial)) copyFileSync(join(tutorial, name), join(draft, name));
  rmSync(inputsRecord, { force: true }); // until all files of one build are in place
  moveIntoPlace();
  writeFileSync(inputsRecord, inputs);
} finally {
  rmSync(draft, { recursive: true });
}

function stamp(name: string, value: string | undefined): Record<string, string> {
  return value === undefined ? {} : { [`process.env.${name}`]: JSON.stringify(value) };
}

/**
 * Chunks are moved first, so that a program that starts meanwhile finds all files that its entry point names, old or
 * new.
 */
function moveIntoPlace(): void {
  const built = readdirSync(draft).sort((a, b) => Number(isChunk(b)) - Number(isChunk(a)));
  for (const file of built) renameSync(join(draft, file), join(output, file));
  // A package contains only this build. The files of an earlier one stay for programs that started then and may still
  // load them.
  const packed = built.map((file) => `!${file}`);
  writeFileSync(join(output, ".npmignore"), ["*", ...packed.sort(), ""].join("\n"));
  for (const file of readdirSync(output)) {
    const path = join(output, file);
    const isOld = /\.[cm]js(?:\.\w+)?$/.test(file) && !built.includes(file);
    if (isOld && Date.now() - statSync(path).mtimeMs > staleAfterMs) rmSync(path, { force: true });
  }
}
