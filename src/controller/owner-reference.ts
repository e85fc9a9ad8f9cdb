/** Lets an object of the controller end with its installation. */
import { type KubeObject, resourceOf } from "../model/kube/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";

/** Empty if the Deployment cannot be read. The object then works as well, and only stays when the installation is removed. */
export async function ownedByDeployment(
  client: KubeClient,
  namespace: string,
  name: string,
): Promise<{ apiVersion: string; kind: string; name: string; uid: string }[]> {
  const deployments = resourceOf("Deployment", namespace);
  const owner =
    name === "" ? undefined : await client.get<KubeObject>(deployments, name).catch(() => {});
  const uid = owner?.metadata.uid;
  return uid ? [{ apiVersion: "apps/v1", kind: "Deployment", name, uid }] : [];
}
