/** Reads files that may be missing, such as settings of the kernel. */
import { readFileSync } from "node:fs";
import { InputLimitError, inputLimits, readBounded } from "./bounded-input.ts";

export function readIfThere(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}

/** For a path that a user chose. Throws `InputLimitError`. */
export function readCredentialIfThere(path: string): string | undefined {
  try {
    return readBounded(path, inputLimits.credential).toString();
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    return undefined;
  }
}

export function readNumberIfThere(path: string): number | undefined {
  const text = readIfThere(path);
  return text === undefined ? undefined : Number(text);
}
