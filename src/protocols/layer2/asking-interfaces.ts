/** The interfaces on which this node can send ARP requests and neighbour solicitations of its own. */
import { type IpAddress, type MacAddress, parseAddress, isLinkLocal } from "../ip/index.ts";
import type { InterfacePlan } from "./interface-plan.ts";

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
export function askingInterfaces({
  arp,
  ndp,
}: Pick<InterfacePlan, "arp" | "ndp">): AskingInterface[] {
  const found = new Map<number, AskingInterface>();
  for (const { index, name, mac, addresses } of [...arp, ...ndp]) {
    const own = addresses.flatMap((text) => parseAddress(text) ?? []);
    if (own.every(isLinkLocal)) continue;
    const ipv4 = arp.some((one) => one.index === index)
      ? own.find(({ family }) => family === 4)
      : undefined;
    const linkLocal = ndp.find((one) => one.index === index)?.linkLocal;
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
