/** Decides which interfaces of this node answer ARP or NDP (L2-81), and which can send requests. */
import { type IpAddress, type MacAddress, parseAddress, isLinkLocal } from "../ip/index.ts";

/** The properties of an interface, as reported by the kernel. */
export interface NetworkInterface {
  readonly index: number;
  readonly name: string;
  /** Absent if the link has no Ethernet addresses. */
  readonly mac?: MacAddress;
  /** IFF_UP. The administrator sets it, and it says nothing about the carrier (L2-82). */
  readonly isUp: boolean;
  readonly canBroadcast: boolean;
  readonly hasNoArp: boolean;
  /** The index of the bridge, bond, team or VRF device that has this interface as a port. */
  readonly masterIndex?: number;
  readonly operState: string;
  /**
   * Canonical texts without prefix lengths, in the kernel's order. Addresses that have not passed duplicate address
   * detection are left out, because nothing may be sent from them yet (RFC 4862 section 5.4).
   */
  readonly addresses: readonly string[];
  /** The subnets of these addresses as texts, each once. */
  readonly subnets?: readonly string[];
  /** Of the addresses that are not permanent. */
  readonly lifetimes?: Readonly<Record<string, AddressLifetime>>;
}

/**
 * `leased`: from DHCP or a router advertisement; `temporary`: of RFC 8981; `deprecated`: not to be used for anything new, and
 * about to expire; `deprecated-permanent`: the same without an end.
 */
export type AddressLifetime = "leased" | "temporary" | "deprecated" | "deprecated-permanent";

/** An interface on which ARP is answered. */
export type ArpInterface = NetworkInterface & { readonly mac: MacAddress };

/** An interface on which NDP is answered. It sends from its first link-local address (L2-110). */
export type NdpInterface = ArpInterface & { readonly linkLocal: IpAddress };

/** Made once for each change of the interfaces, and used by all parts of the speaker. */
export interface InterfacePlan {
  /** All interfaces, including those that do not take part. */
  readonly all: readonly NetworkInterface[];
  readonly arp: readonly ArpInterface[];
  readonly ndp: readonly NdpInterface[];
  /** The interfaces that can send requests. */
  readonly asking: readonly AskingInterface[];
  /** The names that an advertisement may list, including those of interfaces that are down. */
  readonly localNames: readonly string[];
}

/** Matches the names of the interfaces that the speaker does not use (L2-85). */
export interface InterfaceExclusion {
  test(name: string): boolean;
}

/** Applies the checks of L2-81 to every interface, in their order. */
export function planInterfaces(
  interfaces: readonly NetworkInterface[],
  exclusion?: InterfaceExclusion,
): InterfacePlan {
  const local = interfaces.filter(({ name }) => exclusion?.test(name) !== true);
  const fit = local.filter(isFit);
  const arp = fit.filter(({ canBroadcast }) => canBroadcast);
  const ndp = fit.flatMap((candidate) => {
    const linkLocal = firstLinkLocal(candidate.addresses);
    return linkLocal === undefined ? [] : [{ ...candidate, linkLocal }];
  });
  const localNames = local.map(({ name }) => name);
  return { all: interfaces, localNames, arp, ndp, asking: askingInterfaces({ arp, ndp }) };
}

/** Without a MAC address the interface cannot send frames of either protocol. */
function isFit(candidate: NetworkInterface): candidate is ArpInterface {
  const { isUp, masterIndex, hasNoArp, mac } = candidate;
  return isUp && masterIndex === undefined && !hasNoArp && mac !== undefined;
}

function firstLinkLocal(addresses: readonly string[]): IpAddress | undefined {
  return addresses.map(parseAddress).find((ip) => ip !== undefined && isLinkLocal(ip));
}

/** An interface on which this node can send ARP requests and neighbour solicitations of its own. */
export interface AskingInterface {
  readonly index: number;
  readonly name: string;
  readonly mac: MacAddress;
  /** The sender address of ARP requests. Absent: the interface cannot send any. */
  readonly ipv4?: IpAddress;
  /** The source address of solicitations. Absent: the interface cannot send any. */
  readonly linkLocal?: IpAddress;
}

/** Whether the interface can ask for addresses of this family. */
export function canAsk({ ipv4, linkLocal }: AskingInterface, family: IpAddress["family"]): boolean {
  return (family === 4 ? ipv4 : linkLocal) !== undefined;
}

/**
 * Selects the interfaces that answer ARP or NDP (L2-81) and have an address in a network of the node. The host side of
 * a pod's interface has only a link-local address, and reaches only that pod.
 */
function askingInterfaces({ arp, ndp }: Pick<InterfacePlan, "arp" | "ndp">): AskingInterface[] {
  const found = new Map<number, AskingInterface>();
  for (const { index, name, mac, addresses } of [...arp, ...ndp]) {
    const own = addresses.flatMap((text) => parseAddress(text) ?? []);
    if (own.every(isLinkLocal)) continue;
    const ipv4 = arp.some((nic) => nic.index === index)
      ? own.find(({ family }) => family === 4)
      : undefined;
    const linkLocal = ndp.find((nic) => nic.index === index)?.linkLocal;
    found.set(index, {
      index,
      name,
      mac,
      ...(ipv4 !== undefined && { ipv4 }),
      ...(linkLocal !== undefined && { linkLocal }),
    });
  }
  return [...found.values()];
}
