/** A UDP flow keeps its first source for as long as it has packets, which for SIP is for ever. So stale ones are removed (EGR-6). */
import { isSameValue } from "../../base/index.ts";
import {
  formatAddress,
  type IpAddress,
  isSameAddress,
  type Prefix,
  prefixContains,
} from "../../protocols/ip/index.ts";
import {
  chosenUdpPorts,
  type EgressRules,
  type EgressSource,
} from "../../protocols/netfilter/index.ts";

interface Flow {
  readonly source: IpAddress;
  readonly destination: IpAddress;
  readonly port: number;
  readonly sourcePort: number;
  /** Where its replies go. */
  readonly shownAddress: IpAddress;
  readonly shownPort: number;
}

/** Chooses the flows that would have another source if they began now. */
export function staleFlows(
  before: Pick<EgressRules, "sources"> | undefined,
  after: EgressRules,
): (flow: Flow) => boolean {
  return (flow) => {
    const { sourcePort, shownAddress, shownPort } = flow;
    const wanted = sourceFor(flow, after);
    const isShown = ({ address }: EgressSource): boolean => isSameAddress(address, shownAddress);
    if (wanted === undefined)
      return before?.sources.some((source) => isShown(source) && hasPod(source, flow)) ?? false;
    if (wanted.isOnlyPod && sourcePort <= chosenUdpPorts[1] && shownPort !== sourcePort)
      return true;
    const spans = [wanted.sourcePorts.UDP, ...(wanted.keepsChosenPorts ? [chosenUdpPorts] : [])];
    return (
      !isShown(wanted) || spans.every(([first, last]) => shownPort < first || shownPort > last)
    );
  };
}

/** The pods whose flows a change can make stale, by their addresses as text. */
export function changedPods(
  before: EgressRules | undefined,
  after: EgressRules,
): Map<string, IpAddress> {
  const [old, now] = [rulesByPod(before), rulesByPod(after)];
  const isAll = !isSameValue({ ...before, sources: [] }, { ...after, sources: [] });
  const changed = [...old, ...now].filter(
    ([text]) => isAll || !isSameValue(old.get(text), now.get(text)),
  );
  return new Map(changed.map(([text, [first]]) => [text, first!.pod.ip]));
}

/** Whether flows get another source or other ports for a reason that is not a pod that came or went, as after a move. */
export function hasChangedSource(before: EgressRules | undefined, after: EgressRules): boolean {
  const withoutPods = (source: EgressSource) => ({ ...source, pods: [], isOnlyPod: false });
  return after.sources.some((source) => {
    const old = before?.sources.filter(({ address }) => isSameAddress(address, source.address));
    return !!old?.length && !old.some((one) => isSameValue(withoutPods(one), withoutPods(source)));
  });
}

function rulesByPod(rules: EgressRules | undefined) {
  const all = rules?.sources.flatMap(({ pods, ...rule }) => pods.map((pod) => ({ pod, rule })));
  return Map.groupBy(all ?? [], ({ pod }) => formatAddress(pod.ip));
}

function hasPod({ pods }: EgressSource, { source }: Flow): boolean {
  return pods.some(({ ip }) => isSameAddress(ip, source));
}

function sourceFor(
  flow: Flow,
  { sources, nodes, podRanges, addresses = [] }: EgressRules,
): EgressSource | undefined {
  const { destination, port } = flow;
  const isIn = (prefixes: readonly Prefix[]): boolean =>
    prefixes.some((prefix) => prefixContains(prefix, destination));
  const admits = ({ limits: { ports, only, except } }: EgressSource): boolean =>
    (only.length === 0 || isIn(only)) &&
    !isIn(except) &&
    (ports.length === 0 ||
      ports.some(
        ({ protocol, first, last }) => protocol === "UDP" && first <= port && port <= last,
      ));
  const found = sources.find((source) => hasPod(source, flow) && admits(source));
  return found &&
    !isIn(podRanges) &&
    ![...nodes, ...addresses].some((ip) => isSameAddress(ip, destination))
    ? found
    : undefined;
}
