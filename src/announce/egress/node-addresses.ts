/**
 * The addresses of nodes that no Node object lists, such as the control plane's. Each speaker publishes its own in the gossip. A
 * node cannot answer an address that it announces itself, so connections to nodes are not translated (EGR-12).
 */
import type { Node } from "../../model/kube/index.ts";
import {
  addressBytes,
  addressFromBytes,
  compareAddresses,
  type IpAddress,
  isLinkLocal,
  isLoopback,
  isSameAddress,
  parseAddress,
} from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { clientInterfaces, forwardingNode } from "../forwarding/index.ts";

export const addressesField = "ips";
/** Of the 512 bytes of a member's metadata: 28 addresses of IPv4, or 8 of IPv6. */
const maxChars = 200;

/** Of all types, as a Node lists them. */
export function listedAddresses(node: Node | undefined): IpAddress[] {
  return (node?.status?.addresses ?? []).flatMap(({ address }) => parseAddress(address) ?? []);
}

/** The value of the field, and the addresses for which it has no room. */
export function addressesText(
  interfaces: readonly NetworkInterface[],
  node: Node | undefined,
): { readonly text: string; readonly leftOut: readonly IpAddress[] } {
  const names = clientInterfaces(interfaces, node && forwardingNode(node));
  const listed = listedAddresses(node);
  const further = interfaces
    .filter(({ name }) => names.includes(name) || /^(?:lo$|dummy)/.test(name))
    .flatMap(({ addresses, lifetimes }) =>
      addresses.filter((ip) => lifetimes?.[ip] !== "temporary"),
    )
    .flatMap((text) => parseAddress(text) ?? [])
    .filter(
      (ip) => !isLoopback(ip) && !isLinkLocal(ip) && !listed.some((own) => isSameAddress(own, ip)),
    )
    .sort(compareAddresses);
  const items = further.map((ip) => Buffer.from(addressBytes(ip)).toString("base64url"));
  while (items.join().length > maxChars) items.pop();
  return { text: items.join(), leftOut: further.slice(items.length) };
}

/** Invalid items are ignored. */
export function publishedAddresses(text: string): IpAddress[] {
  return text.split(",").flatMap((item) => addressFromBytes(Buffer.from(item, "base64url")) ?? []);
}
