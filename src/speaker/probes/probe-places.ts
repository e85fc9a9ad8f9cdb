/** Decides on which interfaces this node can probe an address. Has no effects. */

import { type Config, type Pool, poolContaining } from "../../model/config/index.ts";
import { type IpAddress, parsePrefix, prefixContains } from "../../protocols/ip/index.ts";
import {
  type AskingInterface,
  canAsk,
  hasCarrier,
  type InterfacePlan,
  type NetworkInterface,
} from "../../protocols/layer2/index.ts";

export interface ProbeContext {
  /** The accepted configuration; undefined: none yet. */
  readonly config: Config | undefined;
  readonly nodeName: string;
  readonly plan: InterfacePlan;
}

export type ProbePlace =
  | { readonly kind: "here"; readonly on: ReadonlySet<string> }
  /** The reason. It does not name the address, so that the same reason for a thousand addresses is one problem. */
  | { readonly kind: "elsewhere"; readonly why: string };

const noAddress: IpAddress = { family: 4, value: 0n };

/**
 * A node is on the segment of an address if it would announce it there: by an advertisement for this node, on an
 * interface that the advertisement names, or otherwise on one that has a subnet with the address. An interface without
 * a carrier is excluded: the kernel accepts frames for it, but no machine receives them.
 */
export function probePlace(ip: IpAddress, context: ProbeContext): ProbePlace {
  const { config, nodeName, plan } = context;
  if (config === undefined) return elsewhere("its speaker has no configuration yet");
  const pool = poolContaining(config, ip);
  if (pool === undefined) return elsewhere("its speaker knows no such pool yet");
  if (pool.l2Advertisements.length === 0) return elsewhere("no L2Advertisement selects the pool");
  const advertisements = pool.l2Advertisements.filter(({ nodes }) => nodes?.has(nodeName) ?? true);
  if (advertisements.length === 0) return elsewhere("no L2Advertisement of the pool is for it");
  const inSubnet = namesInSubnet(ip, plan.all);
  const names = probingInterfaces(plan, [pool])
    .filter((on) => canAsk(on, ip.family))
    .map(({ name }) => name)
    .filter((name) =>
      advertisements.some(({ interfaces }) => interfaces?.has(name) ?? inSubnet.has(name)),
    );
  const linked = names.filter((name) => isLinked(name, plan.all));
  if (linked.length > 0) return { kind: "here", on: new Set(linked) };
  if (names.length > 0) return elsewhere("its interface on the segment has no carrier");
  const named = namesIn(advertisements);
  if (named.size === 0)
    return elsewhere("no interface that announces is named or has a subnet with the address");
  return elsewhere(
    `no interface that the L2Advertisement names (${[...named].join(", ")}) can announce it: each is missing, down, excluded, a port of a bridge or bond, or without that IP family`,
  );
}

/**
 * The interfaces that can send requests, and those that an advertisement of these pools names. The latter need no address in
 * any network, as ARP probes and DHCP messages have no sender address.
 */
export function probingInterfaces(
  { asking, arp, ndp }: InterfacePlan,
  pools: Iterable<Pool>,
): readonly AskingInterface[] {
  const named = namesIn([...pools].flatMap(({ l2Advertisements }) => l2Advertisements));
  const found = new Map(asking.map((on) => [on.index, on]));
  for (const { index, name, mac } of arp.filter((on) => named.has(on.name)))
    found.set(index, { index, name, mac, ipv4: noAddress, ...found.get(index) });
  for (const { index, name, mac, linkLocal } of ndp.filter((on) => named.has(on.name)))
    found.set(index, { index, name, mac, linkLocal, ...found.get(index) });
  return [...found.values()];
}

function namesIn(advertisements: Pool["l2Advertisements"]): ReadonlySet<string> {
  return new Set(advertisements.flatMap(({ interfaces = [] }) => [...interfaces]));
}

/** The interface of this machine that has the address itself. This machine would not answer its own probe. */
export function ownInterface(
  text: string,
  interfaces: readonly NetworkInterface[],
): NetworkInterface | undefined {
  return interfaces.find(({ addresses }) => addresses.includes(text));
}

function isLinked(name: string, interfaces: readonly NetworkInterface[]): boolean {
  return interfaces.some((nic) => nic.name === name && hasCarrier(nic));
}

export function namesInSubnet(
  ip: IpAddress,
  interfaces: readonly NetworkInterface[],
): ReadonlySet<string> {
  const contains = (text: string): boolean => {
    const subnet = parsePrefix(text);
    return subnet !== undefined && prefixContains(subnet, ip);
  };
  const found = interfaces.filter(({ subnets = [] }) => subnets.some(contains));
  return new Set(found.map(({ name }) => name));
}

function elsewhere(why: string): ProbePlace {
  return { kind: "elsewhere", why };
}
