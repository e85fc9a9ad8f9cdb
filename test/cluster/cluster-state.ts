/** All that an uninstall must leave as it was, as lines that can be compared. */
import assert from "node:assert/strict";
import { eventually } from "../support/eventually.ts";
import type { RealCluster } from "./real-cluster.ts";

interface Listed {
  readonly kind: string;
  readonly metadata: Readonly<Record<string, unknown>>;
  readonly status?: unknown;
}

export async function allObjects(cluster: RealCluster): Promise<Listed[]> {
  const names = await cluster.kubectl("api-resources", "--verbs=list", "-o=name");
  const kinds = names
    .split("\n")
    .filter((name) => name && !/^(?:events|componentstatuses)\b/.test(name));
  return (
    JSON.parse(await cluster.kubectl("get", kinds.join(), "-A", "-o=json")) as { items: Listed[] }
  ).items;
}

/** Every object with its labels and annotations, the status of Services, and each node's rules, routes and settings. */
export async function stateOf(cluster: RealCluster): Promise<string[]> {
  const isOfWeb = ({ kind, metadata }: Listed): boolean =>
    metadata["namespace"] === "default" && kind !== "Service";
  const objects = (await allObjects(cluster))
    // A kubelet may create its Lease only after its node is Ready.
    .filter((object) => !isOfWeb(object) && object.metadata["namespace"] !== "kube-node-lease")
    .map(({ kind, metadata, status }) => {
      const { namespace, name, labels, annotations, finalizers } = metadata;
      return JSON.stringify([
        kind,
        namespace,
        name,
        labels,
        annotations,
        finalizers,
        kind === "Service" && status,
      ]);
    });
  const script = `nft list tables; ip rule; ip -6 rule; ip -4 route show table all | grep -v cni0; ip -o address show eth0 | cut -d' ' -f2-8
    grep -r . /proc/sys/net/ipv4/conf/{all,eth?}/{rp_filter,arp_ignore,src_valid_mark}`;
  const nodes = cluster.nodeNames.map(async (node) =>
    (await cluster.lab.run(node, ["bash", "-c", script]))
      .split("\n")
      .map((line) => `${node}: ${line}`),
  );
  return [...objects, ...(await Promise.all(nodes)).flat()].sort();
}

export async function expectState(cluster: RealCluster, before: readonly string[]): Promise<void> {
  const difference = async (): Promise<string[]> => [
    ...new Set(await stateOf(cluster)).symmetricDifference(new Set(before)),
  ];
  await eventually(async () => assert.deepEqual(await difference(), []), undefined, {
    withinMs: 60_000,
  });
}
