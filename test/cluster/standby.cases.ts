/** Two controllers, of which one allocates. */
import { it } from "node:test";
import type { RealCluster } from "./real-cluster.ts";

const ns = ["-n", "metallb-system"];

export function standbyCases(cluster: RealCluster): void {
  const field = (object: string, path: string): Promise<string> =>
    cluster.kubectl(...ns, "get", object, `-o=jsonpath={${path}}`);

  it("K8S-9: the standby allocates while the leader's node is cut off", async () => {
    await cluster.kubectl(...ns, "scale", "deployment/controller", "--replicas=2");
    await cluster.rolledOut();
    await cluster.allocates();
    const [leader] = (await field("lease/metallb-controller", ".spec.holderIdentity")).split("_");
    const node = await field(`pod/${leader}`, ".spec.nodeName");
    await cluster.lab.setLink(node, "down");
    try {
      // Kubernetes would replace the pod only after five minutes.
      await cluster.allocates();
    } finally {
      await cluster.lab.setLink(node, "up");
    }
  });
}
