/** Converts an outlook to the stable form that is printed and compared. */
import { carriesFamily } from "../../announce/routes/index.ts";
import type { Config, Pool } from "../../model/config/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { ClusterView } from "./cluster-view.ts";
import type { Assigned } from "./assign-addresses.ts";
import { lookAhead, reasonIn, type Outlook, type PlanOptions } from "./outlook.ts";
import type { Plan, ServicePlan, PoolPlan } from "./plan.ts";

type ServiceAddresses = Pick<ServicePlan, "ips" | "pool" | "reason" | "dhcp">;

export interface AddressPlan extends Pick<Plan, "findings"> {
  readonly services: Readonly<Record<string, ServiceAddresses>>;
}

/** A plan without the announcements, whose cost is the number of Services times that of the nodes. */
export function planAddresses(view: ClusterView, options: PlanOptions): AddressPlan {
  const outlook = lookAhead(view, options);
  const services = inKeyOrder(outlook).map(([key, it]) => [key, addressesOf(outlook, it)] as const);
  return { services: Object.fromEntries(services), findings: outlook.findings };
}

/** Computes the address of each Service of type LoadBalancer, and the nodes that would announce it. Never throws. */
export function planCluster(view: ClusterView, options: PlanOptions): Plan {
  const outlook = lookAhead(view, options);
  const services = inKeyOrder(outlook).map(
    ([key, it]) =>
      [key, { ...addressesOf(outlook, it), ...outlook.announcements.of(key) }] as const,
  );
  const plan = { services: Object.fromEntries(services), findings: outlook.findings };
  const { speakers } = outlook.configuration;
  if (view.nodes.size > 0 || speakers.kind !== "accepted") return plan;
  return { ...plan, pools: poolPlans(speakers.config, outlook.bgpType) };
}

function inKeyOrder({ assigned }: Outlook): [string, Assigned][] {
  return [...assigned].sort(([a], [b]) => (a < b ? -1 : 1));
}

function addressesOf(outlook: Outlook, assigned: Assigned): ServiceAddresses {
  const { ips, pool = null, fix, fields } = assigned;
  return {
    ips: ips.map(formatAddress),
    pool,
    reason: reasonIn(outlook, assigned),
    ...(outlook.withFixes && fix !== undefined && { fix }),
    ...fields,
  };
}

/** How each pool would be announced. A repository often has no Services, as charts make them. */
function poolPlans(config: Config, bgpType: string): Record<string, PoolPlan> {
  const peersOf = ({ prefixes, bgpAdvertisements }: Pool): string[] =>
    config.peers
      .filter((peer) => bgpAdvertisements.some(({ peers }) => peers?.has(peer.name) ?? true))
      .filter((peer) => prefixes.some(({ family }) => carriesFamily(peer, family, bgpType)))
      .map(({ name }) => name);
  return Object.fromEntries(
    [...config.pools].map(([name, pool]) => [
      name,
      { layer2: pool.l2Advertisements.length > 0, peers: peersOf(pool) },
    ]),
  );
}
