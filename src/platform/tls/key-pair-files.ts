/** Reads a certificate and its key from the files `tls.crt` and `tls.key` in a directory, and follows their changes. */

import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync, watch, type FSWatcher } from "node:fs";
import { join } from "node:path";
import type { KeyPair } from "./certificates.ts";

export type KeyPairResult =
  | { readonly ok: true; readonly pair: KeyPair }
  | { readonly ok: false; readonly error: string };

export interface KeyPairListener {
  /** A certificate with its key that differs from the last report. */
  readonly onPair: (pair: KeyPair) => void;
  /** There is no valid pair. Each reason is reported once. */
  readonly onError: (reason: string) => void;
}

/** The two files may be written one after the other, so they are read after a short time. */
const settleMs = 50;
/** Finds changes without a notification: a directory that was created later, or a file system without notifications. */
const lookAgainMs = 10_000;

/** Reads the pair in `directory`. An error names the file and the fix. */
export function readKeyPair(directory: string): KeyPairResult {
  const read = (name: string): string => readFileSync(join(directory, name), "utf8");
  let pair: KeyPair;
  try {
    pair = { cert: read("tls.crt"), key: read("tls.key") };
  } catch (error) {
    const why = (error as NodeJS.ErrnoException).code ?? String(error);
    return fault(directory, `tls.crt and tls.key cannot be read (${why})`);
  }
  try {
    const fits = new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key));
    return fits ? { ok: true, pair } : fault(directory, "tls.key is not the key of tls.crt");
  } catch {
    return fault(directory, "tls.crt or tls.key is not in PEM form");
  }
}

function fault(directory: string, what: string): KeyPairResult {
  return { ok: false, error: `${directory}: ${what}; put a certificate and its key there` };
}

/** Reports the current pair, and each new one until `stop`. */
export function followKeyPair(directory: string, listener: KeyPairListener): { stop(): void } {
  let reported = "";
  let watcher: FSWatcher | undefined;
  let settling: NodeJS.Timeout | undefined;

  const check = (): void => {
    const result = readKeyPair(directory);
    const news = result.ok ? result.pair.cert + result.pair.key : result.error;
    if (news === reported) return;
    reported = news;
    if (result.ok) listener.onPair(result.pair);
    else listener.onError(result.error);
  };
  const attend = (): void => {
    try {
      watcher ??= watch(directory, () => {
        clearTimeout(settling);
        settling = setTimeout(check, settleMs);
      }).on("error", drop);
    } catch {
      // The directory does not exist yet. The next check tries again.
    }
  };
  const drop = (): void => {
    watcher?.close();
    watcher = undefined;
  };
  attend();
  check();
  const again = setInterval(() => {
    attend();
    check();
  }, lookAgainMs);
  return {
    stop: () => {
      clearInterval(again);
      clearTimeout(settling);
      drop();
    },
  };
}
