/** Creates the Secret that encrypts the speakers' gossip, if `--ml-secret-name` names one (FL-5). */

import { type KubeObject, type Secret, resourceOf } from "../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../platform/kube/index.ts";

export interface MemberlistSecretOptions {
  readonly namespace: string;
  readonly name: string;
  /** The Deployment that owns the Secret, which is deleted with it; empty if unknown. */
  readonly deployment: string;
}

/** The Secret to create. Its key `secretkey` has 16 random bytes as base64 without padding, which is 22 characters. */
export function memberlistSecret(
  options: MemberlistSecretOptions,
  ownerUid: string,
  random: Uint8Array,
): Secret {
  const text = Buffer.from(random.subarray(0, 16)).toString("base64").replace(/=+$/, "");
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: {
      name: options.name,
      namespace: options.namespace,
      ownerReferences: [
        { apiVersion: "apps/v1", kind: "Deployment", name: options.deployment, uid: ownerUid },
      ],
    },
    data: { secretkey: Buffer.from(text).toString("base64") },
  };
}

/**
 * Creates the Secret if there is none of this name. An existing one is not changed. The role allows no get, so a list with a
 * name selector finds out whether it exists. If two controllers create it at the same time, the first Secret stays.
 */
export async function ensureMemberlistSecret(
  client: KubeClient,
  options: MemberlistSecretOptions,
  random: Uint8Array,
): Promise<"exists" | "created"> {
  const { namespace, name, deployment } = options;
  const secrets = resourceOf("Secret", namespace);
  const found = await client.list<Secret>(secrets, { fieldSelector: `metadata.name=${name}` });
  if (found.items.length > 0) return "exists";
  // This is checked only now, because a Secret that was created by hand needs no Deployment.
  if (deployment === "") {
    throw new Error(
      `--ml-secret-name=${name} needs --deployment: the one that will own the secret`,
    );
  }
  const deployments = resourceOf("Deployment", namespace);
  const owner = await client.get<KubeObject>(deployments, deployment);
  try {
    await client.create(secrets, memberlistSecret(options, owner.metadata.uid ?? "", random));
    return "created";
  } catch (error) {
    if (hasStatus(error, 409)) return "exists";
    throw error;
  }
}
