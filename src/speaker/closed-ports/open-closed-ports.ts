/** Connects the plan of closed ports to the speaker and the kernel. */
import { ClosedPortPlan } from "../../announce/closed-ports/index.ts";
import { defaultRouteOf, type NetfilterProblem } from "../../platform/linux/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import type { OpenFeature, SpeakerContext } from "../core/feature.ts";
import { clusterServices, tableName } from "../core/speaker-view.ts";
import { FamilyTables } from "../lan/family-tables.ts";

/** A takeover announces many Services at once, and no client of theirs waits for this feature. */
const gatherMs = 200;

export function openClosedPorts({ cluster, flags, logger, nodeName }: SpeakerContext): OpenFeature {
  const name = tableName("closed-ports", clusterServices(flags["lb-class"], cluster));
  const plan = new ClosedPortPlan(cluster, name, {
    name: nodeName,
    defaultInterfaceIndex: (family) => defaultRouteOf(family)?.interfaceIndex,
  });
  let problem: NetfilterProblem | undefined;
  const tables: FamilyTables = new FamilyTables({
    name,
    wanted: (family, isAnew) => plan.table(family, isAnew),
    onWritten() {
      const before = problem;
      problem = tables.failureOf(4) ?? tables.failureOf(6);
      if (problem === undefined || before !== undefined) return;
      const msg = "cannot refuse connections to closed ports";
      logger.warn({ op: "closedPorts", error: problem.problem, fix: problem.fix, msg });
    },
  });
  const timers = new NamedTimers<"write">(() => tables.write());
  return {
    status: () => ({ closedPorts: { problem } }),
    on(change) {
      const hasChanged =
        change.kind === "announced" ||
        change.kind === "config-changed" ||
        (change.kind === "service" && plan.serviceChanged(change.key)) ||
        (change.kind === "interfaces" && plan.setInterfaces(change.plan.all));
      if (hasChanged) timers.setOnce("write", gatherMs);
    },
    close() {
      timers.cancelAll();
      tables.close("remove");
    },
  };
}
