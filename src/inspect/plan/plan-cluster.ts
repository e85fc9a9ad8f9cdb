/** Converts an outlook to the stable form that is printed and compared. */
import { formatAddress } from "../../protocols/ip/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Assigned } from "./assign-addresses.ts";
import { lookAhead, reasonIn, type Outlook, type PlanOptions } from "./outlook.ts";
import type { Plan, ServicePlan } from "./plan.ts";
import { poolPlans } from "./pool-plans.ts";

/** Computes the address of each Service of type LoadBalancer, and the nodes that would announce it. Never throws. */
export function planCluster(view: ClusterView, options: PlanOptions): Plan {
  const outlook = lookAhead(view, options);
  const assigned = [...outlook.assigned].sort(([a], [b]) => (a < b ? -1 : 1));
  const services = assigned.map(([key, one]) => [key, planService(outlook, key, one)] as const);
  const plan = { services: Object.fromEntries(services), findings: outlook.findings };
  const { speakers } = outlook.configuration;
  if (view.nodes.size > 0 || speakers.kind !== "accepted") return plan;
  return { ...plan, pools: poolPlans(speakers.config, outlook.bgpType) };
}

function planService(outlook: Outlook, key: string, assigned: Assigned): ServicePlan {
  const { ips, pool = null } = assigned;
  return {
    ips: ips.map(formatAddress),
    pool,
    reason: reasonIn(outlook, assigned),
    ...outlook.announcements.of(key),
  };
}
