/** The addresses in the status of Nodes and Services. */
import { type IpAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { Node, Service } from "./objects.ts";

/** Those by which nodes reach each other. */
export function internalAddresses(node: Node | undefined): IpAddress[] {
  return (node?.status?.addresses ?? []).flatMap(({ type, address }) =>
    type === "InternalIP" ? (parseAddress(address) ?? []) : [],
  );
}

/** Those that a load balancer has given. */
export function ingressAddresses({ status }: Service): IpAddress[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ ip = "" }) => parseAddress(ip) ?? []);
}
