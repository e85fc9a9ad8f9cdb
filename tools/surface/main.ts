/**
 * Adds what is new in the product to docs/public-surface.txt. It removes nothing.
 *
 *   npm run -s surface
 *
 * Exit status 1: the product has lost something that the list promises.
 */
import { join } from "node:path";
import { addPromised, everPromised, missingFrom, readPromised } from "./promised.ts";
import { publicSurface } from "./public-surface.ts";

const root = join(import.meta.dirname, "../..");
const surface = await publicSurface();
for (const line of addPromised(root, [...everPromised(root), ...surface])) {
  process.stdout.write(`added: ${line}\n`);
}
for (const line of missingFrom(surface, readPromised(root))) {
  process.stderr.write(`promised, and gone from the product: ${line}\n`);
  process.exitCode = 1;
}
