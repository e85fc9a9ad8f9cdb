/** Which addresses a node answers ping for, and to whom (PING-1, PING-3, PING-8). */
import type { EchoAddress } from "../../protocols/echo/index.ts";
import {
  familyOfText,
  formatAddress,
  type IpAddress,
  parsePrefix,
} from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";

/** A Service that this node announces. */
export interface PingedService {
  readonly ips: readonly IpAddress[];
  readonly hasReadyEndpoint: boolean;
  readonly sourceRanges: readonly string[];
}

const ipvsInterface = "kube-ipvs0";

/** `hasRules`: the node keeps the requests from its kernel. */
export function pingAddresses(
  services: Iterable<PingedService>,
  interfaces: readonly NetworkInterface[],
  hasRules: boolean,
): EchoAddress[] {
  const leftToKernel = new Set(
    interfaces.flatMap(({ name, addresses }) =>
      hasRules && name === ipvsInterface ? [] : addresses,
    ),
  );
  const found = new Map<string, EchoAddress>();
  for (const { ips, hasReadyEndpoint, sourceRanges } of services) {
    for (const ip of hasReadyEndpoint ? ips : []) {
      const text = formatAddress(ip);
      if (leftToKernel.has(text)) continue;
      const own = sourcesOf(sourceRanges, ip);
      const { sources: ofSharers } = found.get(text) ?? { sources: [] };
      found.set(text, { ip, sources: own && ofSharers && [...ofSharers, ...own] });
    }
  }
  return [...found.values()];
}

/** kube-proxy applies only the ranges of the address's family. */
function sourcesOf(ranges: readonly string[], { family }: IpAddress): EchoAddress["sources"] {
  const own = ranges.filter((range) => familyOfText(range) === family);
  return own.length === 0 ? undefined : own.flatMap((range) => parsePrefix(range.trim()) ?? []);
}
