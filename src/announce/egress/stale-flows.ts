/** A UDP flow keeps its first source for as long as it has packets, which for SIP is for ever. So stale ones are removed (EGR-6). */
import {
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
  before: EgressRules | undefined,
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
