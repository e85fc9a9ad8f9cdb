/** Derives the key of the control plane's pods from a secret file of their nodes, also when that changes (CP-9, CP-21). */
import { createHmac } from "node:crypto";
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { quoted } from "../../model/kube/index.ts";
import { inputLimits, readBounded, stopSignal } from "../../platform/process/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

const minSecretLength = 16;
const followMs = 1000;

export class KeyFile {
  readonly path: string;
  readonly #address: IpAddress;

  constructor(path: string, address: IpAddress) {
    [this.path, this.#address] = [path, address];
  }

  /** Throws `UnreadableError`. */
  read(): Buffer {
    return createHmac("sha256", readSecret("key-file", this.path, minSecretLength))
      .update(`metallb-ts control plane ${formatAddress(this.#address)}`)
      .digest();
  }

  /** Undefined while the file is missing or being written, which must not end a pod that works. A pipe would block it. */
  readAgain(): Buffer | undefined {
    try {
      return statSync(this.path).isFile() ? this.read() : undefined;
    } catch {
      return undefined;
    }
  }
}

/** The other container never reads half of it. */
export function writeKey(path: string, key: Buffer): void {
  writeFileSync(`${path}.new`, key.toString("hex"), { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

/**
 * Runs until a signal, or until the file is replaced on the node. A container goes on seeing the former file then, and the
 * kubelet mounts the new one when it starts the container again.
 */
export async function followKey(file: KeyFile, first: Buffer, path: string): Promise<void> {
  const ended = new AbortController();
  const stopped = stopSignal(ended.signal).then(() => true);
  const mount = mountOf(file.path);
  for (let written = first; mountOf(file.path) === mount;) {
    const key = file.readAgain() ?? written;
    if (!key.equals(written)) writeKey(path, (written = key));
    const later = delay(followMs, false, { signal: ended.signal }).catch(() => true);
    if (await Promise.race([stopped, later])) break;
  }
  ended.abort();
}

/** The fourth field is the file's path on the node. It follows a rename, and gets a suffix after a removal. */
function mountOf(path: string): string | undefined {
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return mounts.map((line) => line.split(" ")).findLast((fields) => fields[4] === path)?.[3];
}

/** Editors differ in how they end a file. */
export function readSecret(flag: string, path: string, minLength: number): string {
  try {
    const text = readBounded(path, inputLimits.credential).toString().trim();
    if (text.length < minLength)
      throw new Error(text === "" ? "it is empty" : `it has fewer than ${minLength} characters`);
    return text;
  } catch (cause) {
    throw new UnreadableError(`--${flag} ${quoted(path)}: ${(cause as Error).message}`, { cause });
  }
}
