/** Determines from one connection where it ended, and words the result with its fix. */
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { type WireCondition, wireConditions } from "../wire-checks/index.ts";
import type { ConnectionOutcome } from "./check-connection.ts";
import type { PortTrace } from "./port-trace.ts";
import type { AnnouncedPort, NoPath } from "./service-ports.ts";

export type PortReason = keyof typeof wireConditions.Reached;

export interface PortResult {
  readonly reason: PortReason;
  /** What happens, and for a problem what to do. */
  readonly text: string;
}

export interface PortEvidence {
  readonly outcome: ConnectionOutcome;
  /** The address from which the connection was made. */
  readonly source: IpAddress;
  /** Undefined: the owner was not asked, or did not report. */
  readonly trace: PortTrace | undefined;
  /** Whether a ready endpoint has this port; undefined: not known. */
  readonly hasEndpoint: boolean | undefined;
}

const answered: PortResult = { reason: "PodAnswers", text: "a pod answers" };

export const resultsWithoutPath: Readonly<Record<NoPath, PortResult | undefined>> = {
  OptedOut: { reason: "OptedOut", text: "unknown, the Service opted out of port checks" },
  NotTcp: { reason: "NotTcp", text: "unknown, only TCP is checked" },
  NotChecked: { reason: "NotChecked", text: "unknown, no other speaker can connect to the owner" },
  Pending: undefined,
  NoReadyPod: {
    reason: "NoEndpoint",
    text: "no pod is ready, and the address is announced only for their egress; see why they are not Ready",
  },
};

export function statusOfPort({ reason }: Pick<PortResult, "reason">): WireCondition["status"] {
  return wireConditions.Reached[reason][0];
}

export function diagnosePort(port: AnnouncedPort, evidence: PortEvidence): PortResult {
  const { outcome, trace, hasEndpoint } = evidence;
  if (outcome === "answered") return answered;
  const node = `node "${port.owner}"`;
  const client = formatAddress(evidence.source);
  if (hasEndpoint === false) {
    const text = `${outcome === "silent" ? "silent" : "refused"}: no ready IPv${port.ip.family} endpoint has this port; compare targetPort ${port.targetPort} with the ports of the pods`;
    return { reason: "NoEndpoint", text };
  }
  if (outcome === "reset") {
    const text = `refused: the pod does not listen on targetPort ${port.targetPort}, or only on localhost; correct targetPort, or give a pod that starts slowly a readinessProbe`;
    return { reason: "Refused", text };
  }
  if (outcome !== "silent") {
    const by =
      outcome === "prohibited"
        ? "a firewall"
        : "a firewall, or a kube-proxy without the endpoints,";
    const text = `refused: ${by} rejects the connection by ICMP; look at the rules of ${node} (nft list ruleset)`;
    return { reason: "RejectedOnNode", text };
  }
  if (port.isOutsideRanges) {
    const text = `silent, as spec.loadBalancerSourceRanges exclude ${client}; add the nodes' network there if it is to reach the port`;
    return { reason: "SourceRanges", text };
  }
  if (trace !== undefined) return whereItEnds(trace, node, client);
  const text = `silent, and the speaker of ${node} does not report where it ends; run there: tcpdump -ni any host ${client} and port ${port.port}`;
  return { reason: "Silent", text };
}

/** Network plugins drop or reject what a policy forbids, before or after the packet has left for the pod. */
export function mayBePolicy({ reason }: PortResult): boolean {
  return ["RejectedOnNode", "DroppedOnNode", "PodSilent", "Silent"].includes(reason);
}

export function restrictedBy(policy: string, source: IpAddress): PortResult {
  const text = `unknown, as NetworkPolicy "${policy}" does not admit ${formatAddress(source)}; add the nodes' network there if the port is to be checked`;
  return { reason: "NetworkPolicy", text };
}

/** For a speaker that is not allowed to read them. */
export function withUnreadPolicies({ reason, text }: PortResult): PortResult {
  const doubt =
    "a NetworkPolicy that admits only your clients looks the same, unless the speakers may list networkpolicies";
  return { reason, text: `${text}; ${doubt}` };
}

/** The last place where the owner saw a packet decides. */
function whereItEnds(trace: PortTrace, node: string, client: string): PortResult {
  const { arrivedOn, forwardedTo, answeredOn, leftBy } = trace;
  if (arrivedOn === undefined) {
    const text = `silent: packets from ${client} do not arrive at ${node}; look at the filters of the switch or the hypervisor`;
    return { reason: "DroppedBeforeNode", text };
  }
  if (leftBy !== undefined && leftBy !== arrivedOn) {
    const text = `silent: the connection arrives on ${arrivedOn} of ${node}, and the answer leaves by ${leftBy} and is lost; give the node a route to ${client} by ${arrivedOn}`;
    return { reason: "OtherInterface", text };
  }
  if (leftBy !== undefined || answeredOn !== undefined) {
    const where =
      leftBy === undefined
        ? `${node} does not send the answer on; look at its firewall and its route to ${client}`
        : `the answer is lost after ${leftBy} of ${node}; let the switch or the hypervisor accept this source address`;
    return { reason: "DroppedOnReturn", text: `silent: a pod answers, but ${where}` };
  }
  if (forwardedTo !== undefined) {
    const text = `silent: ${node} forwards the connection to ${forwardedTo}, which does not answer; look at NetworkPolicies and at the pod network between the nodes`;
    return { reason: "PodSilent", text };
  }
  return whyNotForwarded({ ...trace, arrivedOn }, node, client);
}

function whyNotForwarded(
  { arrivedOn, routeBack, rpFilter = "0" }: PortTrace & { readonly arrivedOn: string },
  node: string,
  client: string,
): PortResult {
  const filter = `silent: rp_filter of ${node} drops the connection on ${arrivedOn}`;
  const fix = `give the node a route to ${client} by ${arrivedOn}`;
  if (rpFilter !== "0" && routeBack === undefined) {
    return { reason: "ReversePathFilter", text: `${filter}, as there is no route back; ${fix}` };
  }
  if (rpFilter === "1" && routeBack !== arrivedOn) {
    // With slashes the name of the setting may contain the dot of a VLAN interface.
    const text = `${filter}, as the route back uses ${routeBack}; ${fix}, or run there: sysctl -w net/ipv4/conf/${arrivedOn}/rp_filter=2`;
    return { reason: "ReversePathFilter", text };
  }
  const text = `silent: the connection arrives on ${arrivedOn} of ${node} and is not forwarded to a pod; look at kube-proxy, the firewall and IP forwarding there`;
  return { reason: "DroppedOnNode", text };
}

/** A Service may have hundreds of ports. The message names the worst. */
const maxInMessage = 10;

/** The condition Reached. Undefined while a port has no result yet and no other one has a problem. */
export function reachedCondition(
  ports: readonly { readonly port: AnnouncedPort; readonly result: PortResult | undefined }[],
): WireCondition | undefined {
  const known = ports
    .flatMap(({ port, result }) => (result === undefined ? [] : { title: port.title, ...result }))
    .sort((a, b) => severityOrder(a) - severityOrder(b));
  const [worst] = known;
  if (worst === undefined) return undefined;
  const status = statusOfPort(worst);
  if (known.length < ports.length && status !== "False") return undefined;
  const lines = known.slice(0, maxInMessage).map(({ title, text }) => `${title}: ${text}`);
  if (known.length > maxInMessage) lines.push(`${known.length - maxInMessage} more ports`);
  return { type: "Reached", status, reason: worst.reason, message: lines.join("; ") };
}

/** Problems come first. UDP comes last, so that a DNS Service whose TCP port answers counts as reached. */
export function severityOrder(result: Pick<PortResult, "reason">): number {
  return result.reason === "NotTcp"
    ? 3
    : ["False", "Unknown", "True"].indexOf(statusOfPort(result));
}
