/** Judges each address of a Service that some node announces (L2-243). Elections and routes are about the Service as a whole. */
import { type Family, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import {
  type AnsweringAbility,
  canAnswerNow,
  isContainerInterface,
} from "../../protocols/layer2/index.ts";
import type { AnnounceableService } from "./known-service.ts";
import { type NodeAnswers, type Unannounced, whyUnannounced } from "./unannounced.ts";

export interface AddressFault extends Pick<Unannounced, "reason" | "message"> {
  readonly ip: string;
  /** It is announced, and leads to no pod. */
  readonly isAnnounced: boolean;
}

/** An interface on which a speaker answers now. */
export interface LinkFamilies {
  readonly name: string;
  readonly families: readonly Family[];
}

export interface Layer2Owner {
  readonly node: string;
  /** Those that the advertisements name. Undefined: all. */
  readonly interfaces: ReadonlySet<string> | undefined;
  /** Undefined: they are not known. */
  readonly links: readonly LinkFamilies[] | undefined;
}

export interface AddressFacts {
  /** The owner by layer 2, or each node that may be it. */
  readonly owners: readonly Layer2Owner[];
  /** What the nodes would advertise for a Service with only one of the addresses. */
  readonly bgp: (service: AnnounceableService) => ReturnType<NodeAnswers["bgp"]>;
  /** The endpoints are from EndpointSlices. An Endpoints object has only the first family. */
  readonly hasSlices: boolean;
}

export function judgeAddresses(service: AnnounceableService, facts: AddressFacts): AddressFault[] {
  return service.ips.flatMap((ip) => {
    const why = whyNotAnnounced(service, ip, facts);
    const message = why?.message ?? (facts.hasSlices ? whyNotServed(service, ip) : undefined);
    if (message === undefined) return [];
    const reason = why?.reason ?? "no_endpoints";
    return { ip: formatAddress(ip), isAnnounced: why === undefined, reason, message };
  });
}

/** The fault as a sentence. */
export function addressFaultText(fault: Omit<AddressFault, "reason">): string {
  const { ip, isAnnounced, message } = fault;
  return `${isAnnounced ? `${ip} leads to no pod` : `no node announces ${ip}`}: ${message}`;
}

/** Undefined if the report had no room for all interfaces. */
export function linksOf(ability: AnsweringAbility | undefined): Layer2Owner["links"] {
  return ability?.others === "none"
    ? [...ability.interfaces.values()].filter(canAnswerNow)
    : undefined;
}

/** Undefined if the owner answers for the family, if that is not known, or if it answers for none: other reports have that. */
export function whyUnanswered(
  { interfaces, links = [] }: Omit<Layer2Owner, "node">,
  family: Family,
): string | undefined {
  // No client is behind the interface of a pod.
  const used = links.filter(({ name }) => interfaces?.has(name) ?? !isContainerInterface(name));
  if (used.length === 0 || used.some(({ families }) => families.includes(family))) return undefined;
  const names = used.map(({ name }) => name).join(", ");
  return family === 6
    ? `it cannot answer NDP on ${names} without an IPv6 link-local address (see the sysctls disable_ipv6 and addr_gen_mode)`
    : `it cannot answer ARP on ${names} without broadcast (name another interface in the L2Advertisement)`;
}

function whyNotAnnounced(
  service: AnnounceableService,
  ip: IpAddress,
  { owners, bgp }: AddressFacts,
): Unannounced | undefined {
  // Then the routes of the Service are those of this address.
  if (owners.length === 0 && service.ips.length === 1) return undefined;
  const unable = owners.flatMap((owner) => {
    const reason = whyUnanswered(owner, ip.family);
    return reason === undefined ? [] : { node: owner.node, eligible: false, reason };
  });
  if (unable.length < owners.length) return undefined;
  const alone = { ...service, ips: [ip] };
  return whyUnannounced(alone, { layer2: () => unable, bgp: () => bgp(alone) });
}

/** kube-proxy sends a connection only to endpoints of its own family. */
export function whyNotServed(
  { ips, endpoints }: Pick<AnnounceableService, "ips" | "endpoints">,
  { family }: IpAddress,
): string | undefined {
  const serving = endpoints.filter(({ canServe }) => canServe);
  const isServed = serving.some(({ isIpv6 = false }) => isIpv6 === (family === 6));
  if (ips.length === 1 || serving.length === 0 || isServed) return undefined;
  return `no ready endpoint of the Service has an IPv${family} address; give its pods one, add an EndpointSlice of the addressType IPv${family}, or set ipFamilyPolicy: SingleStack`;
}
