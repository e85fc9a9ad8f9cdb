/** The release on real nodes, with a web server on each behind the Service `web`. */
import { clusterParts } from "../../test/cluster/cluster-parts.ts";
import { pool } from "../../test/cluster/installs.ts";
import { RealCluster } from "../../test/cluster/real-cluster.ts";
import { eventually } from "../../test/support/eventually.ts";

interface ClusterShape {
  readonly proxyFlags?: readonly string[];
  readonly nodes?: number;
  readonly podsPerNode?: number;
}

export async function onRealCluster(
  measure: (cluster: RealCluster) => Promise<void>,
  { proxyFlags = [], nodes = 3, podsPerNode = 1 }: ClusterShape = {},
): Promise<void> {
  const cluster = await RealCluster.start({
    ...(await clusterParts()),
    nodeNames: Array.from({ length: nodes }, (_, index) => `node${index + 1}`),
    proxyFlags,
  });
  try {
    await cluster.kubectl("apply", "-f", "manifests/metallb-native.yaml");
    await cluster.rolledOut();
    // The webhook answers a moment after the controller is ready.
    await eventually(() => cluster.apply(pool("lan", "192.168.1.200-192.168.1.249")));
    await cluster.kubectl("apply", "-f", "test/cluster/web.yaml");
    await cluster.kubectl("scale", "deployment/web", `--replicas=${nodes * podsPerNode}`);
    await cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s");
    await measure(cluster);
  } finally {
    await cluster.stop();
  }
}
