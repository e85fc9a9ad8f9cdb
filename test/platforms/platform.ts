/** What makes a cluster one of those that people run, and how such a cluster starts. */
import type { ClusterParts } from "../cluster/cluster-parts.ts";
import { addGuestNetwork } from "../cluster/guest-network.ts";
import { RealCluster, type RealClusterOptions } from "../cluster/real-cluster.ts";
import type { Site } from "./site.ts";

export interface Platform {
  /** Why this machine cannot run it. */
  readonly skip?: string | undefined;
  /** Fetches or builds its programs, and returns how its cluster differs. */
  readonly prepare: (
    parts: ClusterParts,
  ) => Partial<RealClusterOptions> | Promise<Partial<RealClusterOptions>>;
  /** Starts its programs on a node, at each boot. */
  readonly boot?: (cluster: RealCluster, node: string) => Promise<void>;
  /** The cases that only it has. */
  readonly cases: (site: Site) => void;
}

export const workers = ["node1", "node2", "node3"];

/** A cluster with two networks, and without a pod. */
export async function startPlatform(
  options: ClusterParts & Partial<RealClusterOptions>,
  boot?: Platform["boot"],
): Promise<RealCluster> {
  const cluster = await RealCluster.start({ nodeNames: workers, ...options });
  try {
    await addGuestNetwork(cluster);
    if (boot) await Promise.all(cluster.nodeNames.map((node) => boot(cluster, node)));
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}
