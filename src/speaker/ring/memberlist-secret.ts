/** Reads the secret that encrypts gossip and checks its strength. It is never shown (ML-53). */

import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type { KubePod } from "../../model/kube/index.ts";
import type { RingFlags } from "./flags.ts";

/** A shorter secret is padded with known bytes (INS-15). */
const keyBytes = 16;

export type SecretFlags = Pick<
  RingFlags,
  "ml-secret-key" | "ml-extra-key" | "ml-secret-key-path" | "ml-bindaddr"
>;

export interface MemberlistSecret {
  readonly secret: string;
  /** Why the secret is weak, with the fix. */
  readonly weakness?: string;
}

/**
 * v0.9.5 passes the text itself, v0.16 a mounted directory (INS-32). Throws if the file cannot be read. A secret that
 * gossip would not use causes no warning.
 */
export function readMemberlistSecret(
  flags: Omit<SecretFlags, "ml-extra-key">,
  isModern: boolean,
): MemberlistSecret {
  const directory = flags["ml-secret-key-path"];
  if (!isModern) return judged(flags["ml-secret-key"], "METALLB_ML_SECRET_KEY");
  if (directory === "" && flags["ml-bindaddr"] === "") return { secret: "" };
  return judged(readSecretFile(directory), "METALLB_ML_SECRET_KEY_PATH");
}

/** The second secret that gossip accepts while the key changes (ML-193); empty if there is none. Throws as above. */
export function readExtraSecret(flags: SecretFlags, isModern: boolean): string {
  const directory = flags["ml-secret-key-path"];
  const isMounted = isModern && directory !== "" && existsSync(join(directory, "extrakey"));
  return isMounted ? readSecretFile(directory, "extrakey") : flags["ml-extra-key"];
}

/** The Secret that the pod mounts at the directory. Undefined if there is none, or if its keys have other names there. */
export function mountedSecretName({ spec }: KubePod, directory: string): string | undefined {
  const mounts = spec?.containers?.flatMap(({ volumeMounts }) => volumeMounts ?? []);
  const mount = mounts?.find(({ mountPath }) => resolve(mountPath) === resolve(directory));
  const secret = spec?.volumes?.find(({ name }) => name === mount?.name)?.secret;
  return secret?.items === undefined ? secret?.secretName : undefined;
}

/** Accepts any text (INS-18). */
function judged(secret: string, source: string): MemberlistSecret {
  const fix =
    "create it with: kubectl create secret generic -n metallb-system memberlist " +
    '--from-literal=secretkey="$(openssl rand -base64 128)"';
  if (secret === "") {
    const weakness = `the memberlist secret (${source}) is empty, gossip between speakers is not encrypted; ${fix}`;
    return { secret, weakness };
  }
  if (Buffer.byteLength(secret) >= keyBytes) return { secret };
  const weakness = `the memberlist secret (${source}) is shorter than ${keyBytes} bytes and easy to guess; ${fix}`;
  return { secret, weakness };
}

function readSecretFile(directory: string, name = "secretkey"): string {
  if (directory === "") return "";
  const file = join(directory, name);
  try {
    return readFileSync(file, "utf8");
  } catch (error) {
    const fix = "mount the memberlist secret there, or unset METALLB_ML_SECRET_KEY_PATH";
    throw new Error(`the key of gossip cannot be read: ${(error as Error).message}; ${fix}`, {
      cause: error,
    });
  }
}
