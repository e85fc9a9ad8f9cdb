/** Finds the files of the bundle that an image needs: those that its programs load, without the sandbox and the live views. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { tableEnding } from "../../src/platform/process/source-lines.ts";
import { packagesIn, sourcesOf } from "../bundled-sources.ts";

/** Verbs for a machine of the user: the embedded API server, the lab and the live views. */
const workstation = /^(?:sandbox|src\/cli\/live)\//;

export interface BundleFiles {
  /** The names in the bundle's directory, including tables of source lines. */
  readonly names: readonly string[];
  /** The npm packages whose code is in these files. */
  readonly packages: readonly string[];
}

export function bundleFiles(directory: string): BundleFiles {
  const reached = new Set(["metallb.mjs", "bfd-worker.mjs", "controller.cjs", "speaker.cjs"]);
  for (const name of reached) {
    const text = readFileSync(join(directory, name), "utf8");
    for (const [, call, imported] of text.matchAll(importOfPart)) {
      if (!needsWorkstation(directory, imported!)) {
        reached.add(imported!);
      } else if (call !== "(") {
        throw new Error(`${name} cannot start without ${imported}, a part of the lab`);
      }
    }
  }
  return {
    names: [...reached].flatMap((name) => [name, name + tableEnding]),
    packages: packagesIn([...reached].map((name) => join(directory, name))),
  };
}

/**
 * Whether a file needs one of them to start. A part may have no source of its own, and only export what another one
 * has.
 */
function needsWorkstation(directory: string, name: string): boolean {
  const needed = new Set([name]);
  for (const file of needed) {
    const path = join(directory, file);
    if (sourcesOf(path).some((source) => workstation.test(source))) return true;
    for (const [, call, imported] of readFileSync(path, "utf8").matchAll(importOfPart)) {
      if (call !== "(") needed.add(imported!);
    }
  }
  return false;
}

/**
 * `import("./part.mjs")` and `require("./part.cjs")` load a part when it is needed. `from "./part.mjs"` and `import "./part.mjs"` load it at
 * once.
 */
const importOfPart = /(?:from|import|require)\s*(\(?)\s*["'`]\.\/([\w.-]+\.[cm]js)["'`]/g;
