/** Finds the interface for the address of the control plane, and the address by which the other pods reach this one (CP-10). */
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import {
  formatAddress,
  formatPrefix,
  type IpAddress,
  isLinkLocal,
  isSameAddress,
  type MacAddress,
  parseAddress,
  parsePrefix,
  type Prefix,
  prefixContains,
  prefixLast,
  prefixSize,
} from "../../protocols/ip/index.ts";
import { isContainerInterface, type NetworkInterface } from "../../protocols/layer2/index.ts";

interface Request {
  readonly addresses: readonly IpAddress[];
  readonly nodes: readonly IpAddress[];
  readonly interface?: string | undefined;
  /** With BGP: for each router the index of the interface towards it, or undefined without a route. */
  readonly routerInterfaces?: readonly (number | undefined)[];
}

export interface Placement {
  /** By which clients arrive. */
  readonly link: NetworkInterface;
  /** Its address in the ring. */
  readonly own: IpAddress;
  /** Its addresses on that interface, at most one for each of the control plane's. */
  readonly neighbors: readonly IpAddress[];
}

/** A report must fit into the metadata of gossip. */
const maxMacs = 8;

/** kube-proxy puts the addresses of Services on an interface of its own. */
const isOfNode = ({ name }: NetworkInterface): boolean =>
  name === "lo" || !isContainerInterface(name);

/** Ours is deprecated and expires. kube-vip's is deprecated too. */
export function isOursOn(link: NetworkInterface, ip: IpAddress): boolean {
  return isOfNode(link) && link.lifetimes?.[formatAddress(ip)] === "deprecated";
}

export function isForeignOn(link: NetworkInterface, ip: IpAddress): boolean {
  return isOfNode(link) && link.addresses.includes(formatAddress(ip)) && !isOursOn(link, ip);
}

/** The problem, if another program has put one of the addresses on this node. */
export function foreignAddress(
  addresses: readonly IpAddress[],
  interfaces: readonly NetworkInterface[],
): ControlPlaneProblem | undefined {
  for (const ip of addresses) {
    const link = interfaces.find((candidate) => isForeignOn(candidate, ip));
    if (link)
      return {
        code: "address-in-use",
        message: `${formatAddress(ip)} is an address of ${link.name} already`,
        fix: "stop the program that has put it there, or choose a free address",
      };
  }
  return undefined;
}

/** A problem says why the node cannot take part now. */
export function placeAddresses(
  request: Request,
  interfaces: readonly NetworkInterface[],
): Placement | ControlPlaneProblem {
  const placed = reservedAddress(request.addresses, interfaces) ?? place(request, interfaces);
  // The address may be the one that the node lacks for the ring.
  return "code" in placed ? (foreignAddress(request.addresses, interfaces) ?? placed) : placed;
}

const unplaced = (message: string, fix: string): ControlPlaneProblem => ({
  code: "no-interface",
  message,
  fix,
});

/** The first address of an IPv6 subnet is that of its routers. Subnets of two addresses reserve none. */
function reservedAddress(
  addresses: readonly IpAddress[],
  interfaces: readonly NetworkInterface[],
): ControlPlaneProblem | undefined {
  const subnets = interfaces.flatMap(subnetsOf).filter((subnet) => prefixSize(subnet) > 2n);
  for (const ip of addresses) {
    const isLast = (subnet: Prefix): boolean => ip.family === 4 && ip.value === prefixLast(subnet);
    const subnet = subnets.find(
      (known) => prefixContains(known, ip) && (ip.value === known.first || isLast(known)),
    );
    if (subnet === undefined) continue;
    const role = isLast(subnet) ? "broadcast" : "network";
    return {
      code: "reserved-address",
      message: `${formatAddress(ip)} is the ${role} address of ${formatPrefix(subnet)}`,
      fix: "choose another --address",
    };
  }
  return undefined;
}

function place(
  request: Request,
  interfaces: readonly NetworkInterface[],
): Placement | ControlPlaneProblem {
  const [first] = request.addresses as [IpAddress];
  const { routerInterfaces = [] } = request;
  const routerInterface = routerInterfaces.find((index) => index !== undefined);
  if (routerInterfaces.length > 0 && routerInterface === undefined)
    return unplaced("the node has no route to a router", "correct --bgp-peer");
  const link = interfaces.find((candidate) => {
    if (request.interface !== undefined) return candidate.name === request.interface;
    if (routerInterface !== undefined) return candidate.index === routerInterface;
    return neighborOf(first, candidate) !== undefined;
  });
  if (link === undefined && request.interface !== undefined)
    return unplaced(`the node has no interface ${request.interface}`, "correct --interface");
  if (link === undefined)
    return unplaced(
      `no interface is in the subnet of ${formatAddress(first)}`,
      "choose an address in the nodes' subnet, or give --interface",
    );
  const listed = interfaces
    .flatMap(stableAddresses)
    .find((ip) => request.nodes.some((node) => isSameAddress(node, ip)));
  const usable = stableAddresses(link)
    .filter((ip) => !request.addresses.some((address) => isSameAddress(address, ip)))
    .sort((a, b) => a.family - b.family);
  const own = listed ?? neighborOf(first, link) ?? usable[0];
  if (own === undefined)
    return unplaced(`interface ${link.name} has no address`, "wait for it, or give --nodes");
  const neighbors = request.addresses.flatMap(
    (ip) => neighborOf(ip, link) ?? usable.find(({ family }) => family === ip.family) ?? [],
  );
  return { link, own, neighbors };
}

/** Linux answers ARP on any interface for the addresses of all. */
export function macsOf(
  link: NetworkInterface,
  interfaces: readonly NetworkInterface[],
): MacAddress[] {
  const others = interfaces.filter(({ name, isUp }) => isUp && !isContainerInterface(name));
  const macs = [link, ...others].flatMap(({ mac }) => mac ?? []);
  return [...new Set(macs)].slice(0, maxMacs);
}

function subnetsOf({ name, subnets = [] }: NetworkInterface): Prefix[] {
  return name === "lo" ? [] : subnets.flatMap((text) => parsePrefix(text) ?? []);
}

function stableAddresses({ addresses, lifetimes = {} }: NetworkInterface): IpAddress[] {
  return addresses
    .filter((text) => (lifetimes[text] ?? "leased") === "leased")
    .flatMap((text) => parseAddress(text) ?? [])
    .filter((ip) => !isLinkLocal(ip));
}

/** The interface's own address in the same subnet. */
export function neighborOf(address: IpAddress, link: NetworkInterface): IpAddress | undefined {
  const subnets = subnetsOf(link).filter((subnet) => prefixContains(subnet, address));
  return stableAddresses(link).find(
    (ip) => !isSameAddress(ip, address) && subnets.some((subnet) => prefixContains(subnet, ip)),
  );
}
