/** Opens the two parts of `--node-failover`: one marks the pods of dead nodes, the other makes detours meanwhile. */
import { counted } from "../../base/index.ts";
import { nodeReference, shortened } from "../../model/kube/index.ts";
import type { MetricsOf } from "../../platform/metrics/index.ts";
import type { ClusterServices } from "../core/cluster-view.ts";
import { type DeadNodeOptions, DeadNodeMarker } from "./dead-node-marker.ts";
import { DetourTables } from "./detour-tables.ts";
import type { failoverMetrics } from "./metrics.ts";

export interface NodeFailover {
  readonly deadNodes: DeadNodeMarker;
  readonly detours: DetourTables;
}

interface NodeFailoverParts extends Omit<
  DeadNodeOptions,
  "found" | "onChecked" | "unservedSlicesOn"
> {
  readonly metrics: MetricsOf<typeof failoverMetrics>;
  readonly services: ClusterServices;
}

export function openNodeFailover({ metrics, services, ...parts }: NodeFailoverParts): NodeFailover {
  const { nodeName, logger, ownEvents } = parts;
  const detours = new DetourTables({
    services,
    detoured: metrics.detoured,
    // The event is about this node, which may be the one that is cut off (NODE-3).
    onDetours: (silent, count) => {
      const what = counted(count, "Service");
      const message = `it gets no answer from ${shortened(silent.toSorted().join(", "))}, and sends new connections of ${what} only to pods on other nodes`;
      logger.warn({ op: "detour", nodes: silent, services: count, msg: message });
      const object = nodeReference(nodeName);
      ownEvents.record({ object, type: "Warning", reason: "Detour", message });
    },
    onFailure: ({ problem, fix }) => {
      const msg = `no detours around the pods of silent nodes, as ${problem}`;
      logger.warn({ op: "detour", msg, fix });
    },
  });
  const deadNodes = new DeadNodeMarker({
    ...parts,
    found: metrics.found,
    unservedSlicesOn: (node) =>
      [...services.keys()]
        .flatMap((service) => services.slicesOf(service))
        .filter(({ endpoints }) => endpoints.some((one) => !one.canServe && one.nodeName === node))
        .map(({ key }) => key),
    onChecked: (node, isSilent) => detours.setSilent(node, isSilent),
  });
  return { deadNodes, detours };
}
