/** A test file that contains all pure tests, because Node needs more time to start than most of them need to run. */
import { dirname, join } from "node:path";
import { before } from "node:test";
import { filesOf } from "./test-layers.ts";

const root = dirname(import.meta.dirname);
const { promise: loaded, resolve } = Promise.withResolvers<void>();
// The tests run after all files are loaded, because loading would delay their timers.
before(() => loaded);
for (const file of filesOf("pure")) await import(join(root, file));
resolve();
