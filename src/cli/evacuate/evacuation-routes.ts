/** Checks before an evacuation that the routers have the routes of the remaining nodes (EVAC-5). */
import type { EvacuatedAddress } from "../../inspect/plan/index.ts";
import type { RouteReport } from "../cluster/read-sessions.ts";

export interface CheckedAddress extends EvacuatedAddress {
  /** No speaker confirms a route: FRR or MetalLB has the sessions, or the user may not ask the speakers. */
  readonly isUnconfirmed?: boolean;
}

/** Leaves out the nodes whose speakers report that no router gets the route. */
export function withSentRoutes(
  addresses: readonly EvacuatedAddress[],
  reports: readonly RouteReport[],
): readonly CheckedAddress[] {
  const byRoute = Map.groupBy(reports, ({ node, prefix }) => `${node} ${prefix}`);
  return addresses.map((address) => {
    const [first] = address.to;
    if (address.protocol !== "bgp" || first === undefined) return address;
    const reportsOf = (node: string) => byRoute.get(`${node} ${address.address}`);
    const to = address.to.filter((node) => reportsOf(node)?.every(isMissing) !== true);
    if (to.length > 0) {
      return { ...address, to, isUnconfirmed: !to.some((node) => reportsOf(node)?.some(isThere)) };
    }
    return {
      ...address,
      to,
      reason: `${first}: ${reportsOf(first)?.[0]?.reason ?? "no router gets its route"}`,
    };
  });
}

function isThere({ session, isSent }: RouteReport): boolean {
  return session === "up" && isSent;
}

function isMissing(report: RouteReport): boolean {
  return report.session !== "unknown" && !isThere(report);
}
