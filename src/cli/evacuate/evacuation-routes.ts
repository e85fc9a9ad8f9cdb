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
  return addresses.map((one) => {
    const [first] = one.to;
    if (one.protocol !== "bgp" || first === undefined) return one;
    const reportsOf = (node: string) => byRoute.get(`${node} ${one.address}`);
    const to = one.to.filter((node) => reportsOf(node)?.every(isMissing) !== true);
    if (to.length > 0) {
      return { ...one, to, isUnconfirmed: !to.some((node) => reportsOf(node)?.some(isThere)) };
    }
    return {
      ...one,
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
