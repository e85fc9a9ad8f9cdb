/** Reads files that other programs renew while this one runs: tokens, authorities and client certificates. */
import { monotonicMs, readCredentialIfThere } from "../process/index.ts";

/** The current content. `renew` reads the files again, regardless of their age. */
export type Renewed<T> = (options?: { readonly renew?: boolean }) => T;

const longestAgeMs = 60_000;

/**
 * The contents of the files at these paths. All are read again after a minute. If a file cannot be read, or is
 * empty as while it is rewritten, its last content stays.
 */
export function renewedFiles<Name extends string>(
  paths: Readonly<Record<Name, string>>,
): Renewed<Partial<Record<Name, string>>> {
  let texts: Partial<Record<Name, string>> = {};
  let readAtMs = -Infinity;
  return ({ renew = false } = {}) => {
    if (renew || monotonicMs() - readAtMs >= longestAgeMs) {
      const names = Object.keys(paths) as Name[];
      const found = names.map((name) => [name, textIn(paths[name]) || texts[name]]);
      texts = Object.fromEntries(found) as Partial<Record<Name, string>>;
      readAtMs = monotonicMs();
    }
    return texts;
  };
}

/** A file that has grown beyond the limit is like one that cannot be read. */
function textIn(path: string): string | undefined {
  try {
    return readCredentialIfThere(path);
  } catch {
    return undefined;
  }
}
