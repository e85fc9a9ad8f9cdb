/** Decides among which nodes the packets for each port of a balanced Service are shared (BAL-2). */
import type { KnownService } from "../announcing/index.ts";
import { podsByNode, weightsOf } from "../balancing/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import { type Choice, protocolNumbers, type ServedPort } from "../../protocols/netfilter/index.ts";
import { isStaying, type KnownSlice, servingNodes } from "../election/index.ts";

export interface PortChoices extends ServedPort {
  readonly first: Choice;
  /** Where a connection may be that this node does not know. Absent if this node or no other one has a pod. */
  readonly second: Choice | undefined;
  /** This node has no pod for new connections. */
  readonly isWithoutPod: boolean;
  /** One node has all pods, so no flow is at a second choice. */
  readonly isSole: boolean;
}

export interface PodPlaces {
  readonly family: Family;
  readonly self: string;
  /** This node, and the others of its subnet. */
  readonly near: ReadonlySet<string>;
  /** The pods of a node that is evacuated, or whose kube-proxy is down, count as terminating. */
  readonly isLeaving: (node: string) => boolean;
  /** Nodes whose first pod has just become ready. Their kube-proxy may still drop its packets. */
  readonly starting: ReadonlySet<string>;
  /** Nodes whose speaker is absent. */
  readonly absent?: ReadonlySet<string>;
  /** kube-proxy is in IPVS mode. */
  readonly hasIpvs?: boolean;
  /** False: a router or an election decides when a node gets its first connection, so none waits as `starting`. */
  readonly isBalanced?: boolean;
}

/** Ports without a pod in the subnet are left to kube-proxy. */
export function portChoices(
  { view, ips = [] }: KnownService,
  slices: readonly KnownSlice[],
  { family, self, near, isLeaving, starting, absent, hasIpvs, isBalanced = true }: PodPlaces,
): PortChoices[] {
  const ip = ips.find((ip) => ip.family === family);
  if (ip === undefined) return [];
  const choice = (kind: Choice["kind"], weights: Choice["weights"]): Choice => ({
    family,
    kind,
    weights,
    hasAffinity: view.hasAffinity,
  });
  // FWD-12
  const passesUnservedOn = !hasIpvs && view.sourceRanges.length === 0;
  return view.ports.flatMap(({ port, name = "", protocol = "TCP" }) => {
    const serving = slices
      .filter(({ addressType }) => addressType === `IPv${family}`)
      .filter(({ ports }) => ports.some((port) => (port.name ?? "") === name))
      .flatMap(({ endpoints }) => endpoints)
      .filter(({ canServe, nodeName = "" }) => canServe && near.has(nodeName))
      .map((endpoint) =>
        isLeaving(endpoint.nodeName!) ? { ...endpoint, isReady: false } : endpoint,
      );
    if (serving.length === 0 || !Object.hasOwn(protocolNumbers, protocol)) return [];
    const earlier = serving.filter(({ nodeName = "" }) => !isBalanced || !starting.has(nodeName));
    // Terminating pods may exit at any moment. So a ready one does not wait, if they get what its kube-proxy would drop, or if
    // the wait is for an absent speaker.
    const isNeeded = ({ nodeName = "", isReady }: (typeof serving)[number]): boolean =>
      isReady &&
      (passesUnservedOn || absent?.has(nodeName) === true) &&
      !earlier.some((pod) => pod.isReady);
    const settled = [...earlier, ...serving.filter(isNeeded)];
    const others = podsByNode(settled);
    others.delete(self);
    const mayBePicked = serving.some(({ nodeName }) => nodeName === self);
    return {
      ip,
      port,
      protocol: protocol as ServedPort["protocol"],
      first: choice("first", weightsOf(settled.length > 0 ? settled : serving)),
      second: mayBePicked && others.size > 0 ? choice("second", others) : undefined,
      isWithoutPod: !weightsOf(serving).has(self),
      isSole: podsByNode(serving).size === 1,
    };
  });
}

/**
 * Whether the pods of this node terminate while another node has a ready one, or may do so in a moment. A roll-out ends the old
 * pod as soon as the new one is ready, and the pod hears of that as early as the speakers do.
 */
export function arePodsReplaced(
  slices: readonly KnownSlice[],
  { self, near, starting }: Pick<PodPlaces, "self" | "near" | "starting">,
): boolean {
  const serving = slices.flatMap(({ endpoints }) => endpoints.filter(({ canServe }) => canServe));
  const ready = servingNodes(serving.filter(isStaying)).intersection(near);
  if (!servingNodes(serving).has(self)) return false;
  return [...ready].some((node) => node !== self && (!ready.has(self) || starting.has(node)));
}

/** kube-proxy writes its rules at most once a second by default. */
export const kubeProxyDelayMs = 2000;

/** Remembers since when each node serves a Service. */
export class StartingNodes {
  readonly #sinceMs = new Map<string, ReadonlyMap<string, number>>();

  /**
   * The nodes that have begun to serve within `kubeProxyDelayMs`, which are none in the first call for a Service. A node that
   * begins while its speaker is absent counts from the speaker's return, as its rules may not know the Service.
   */
  of(
    service: string,
    slices: readonly KnownSlice[],
    nowMs: number,
    absent: ReadonlySet<string> = new Set(),
  ): ReadonlySet<string> {
    const before = this.#sinceMs.get(service);
    const serving = slices.flatMap(({ endpoints }) => endpoints.filter(({ canServe }) => canServe));
    const sinceMs = (node: string): number => {
      const known = before?.get(node);
      if (absent.has(node)) return known ?? Infinity;
      return before === undefined ? -Infinity : Math.min(known ?? nowMs, nowMs);
    };
    const times = [...podsByNode(serving).keys()].map((node) => [node, sinceMs(node)] as const);
    this.#sinceMs.set(service, new Map(times));
    return new Set(times.flatMap(([node, ms]) => (nowMs - ms < kubeProxyDelayMs ? node : [])));
  }

  forget(service: string): void {
    this.#sinceMs.delete(service);
  }
}
