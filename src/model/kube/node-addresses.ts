/** The addresses by which nodes reach each other. */
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { Node } from "./objects.ts";

export function internalAddresses(node: Node | undefined): IpAddress[] {
  return (node?.status?.addresses ?? []).flatMap(({ type, address }) =>
    type === "InternalIP" ? (parseAddress(address) ?? []) : [],
  );
}
