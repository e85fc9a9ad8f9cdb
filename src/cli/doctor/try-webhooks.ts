/** Finds out whether the API server reaches the webhooks, by a dry run, which stores nothing. */
import { KubeApiError, type KubeClient } from "../../platform/kube/index.ts";

const pools = { group: "metallb.io", version: "v1beta1", plural: "ipaddresspools" } as const;

/** The API server's error if it does not reach them. Throws `KubeApiError` if the request did not get that far. */
export async function tryWebhooks(
  client: KubeClient,
  namespace: string,
): Promise<string | undefined> {
  const pool = {
    apiVersion: "metallb.io/v1beta1",
    kind: "IPAddressPool",
    metadata: { name: "metallb-doctor-dry-run" },
    spec: { addresses: ["2001:db8:d0c::1/128"], autoAssign: false },
  };
  try {
    await client.create({ ...pools, namespace }, pool, { dryRun: "All" });
    return undefined;
  } catch (error) {
    if (!(error instanceof KubeApiError)) throw error;
    const { message, status } = error;
    if (message.includes("failed calling webhook")) return message;
    // A webhook that refuses the pool was reached. Without custom resources there are no webhooks.
    if (/admission webhook .* denied/.test(message) || [404, 409].includes(status))
      return undefined;
    throw error;
  }
}
