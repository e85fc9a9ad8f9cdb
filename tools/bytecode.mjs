/**
 * Writes V8's bytecode beside each given file of a bundle, as FILE.code. It is valid only for the Node that runs this
 * program, so a release runs it with the Node of each image. Plain JavaScript, as that may be in an emulator.
 *
 * node --random-seed=1 tools/bytecode.mjs FILE...
 */
import { readFileSync, writeFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";

const files = process.argv.slice(2).map((path) => ({ path, source: readFileSync(path, "utf8") }));
// V8 compiles a function at its first call, and would save only the outermost one.
setFlagsFromString("--no-lazy");
const scripts = files.map(({ path, source }) => ({ path, script: new Script(source) }));
// The bytecode records the flags, and is refused under other ones.
setFlagsFromString("--lazy");
for (const { path, script } of scripts) writeFileSync(`${path}.code`, script.createCachedData());
