/** Which families a BGP session carries, and with which next hop. */
import type { Peer } from "../../model/config/index.ts";
import {
  type Family,
  type IpAddress,
  prefixContains,
  isLoopback,
} from "../../protocols/ip/index.ts";
import { internalAddresses, type Node } from "../../model/kube/index.ts";

/**
 * Whether the session carries routes of the family. With FRR a session carries only its own family, unless it is
 * unnumbered or dual stack (FRR-8, FRR-10). A native session over IPv6 carries IPv4 too (BGP-48).
 */
export function carriesFamily(
  { address, dualStackAddressFamily }: Peer,
  family: Family,
  bgpType: string | undefined = "native",
): boolean {
  if (address === undefined || dualStackAddressFamily === true) return true;
  return address.family === family || (bgpType === "native" && family === 4);
}

/**
 * The next hop of the node's routes of a family: `sourceAddress` of the peer, or else the node's InternalIP, in the
 * subnet that the peer may name. On a node with several networks the kernel may choose another one. Undefined if only a
 * running session could tell.
 */
export function expectedNextHop(peer: Peer, node: Node, ofRoute: Family): IpAddress | undefined {
  const { address, source, sourceAddress, dualStackAddressFamily } = peer;
  // An unnumbered session runs over link-local addresses, which the API does not know.
  if (address === undefined) return undefined;
  // In a session of one family the next hop has that family.
  const family = dualStackAddressFamily === true ? ofRoute : address.family;
  if (sourceAddress?.family === family) return sourceAddress;
  // Nor does the API know the interfaces of a node, or its address towards a router on the node itself.
  if (source === undefined ? isLoopback(address) : "interface" in source) return undefined;
  const subnet = source && "subnet" in source && source.subnet.family === family && source.subnet;
  return internalAddresses(node).find(
    (address) => address.family === family && (!subnet || prefixContains(subnet, address)),
  );
}
