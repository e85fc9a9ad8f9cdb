/** The table of forwarding on one node, with rules that run on single packets. */
import { RunningTable, type TestPacket } from "./running-table.ts";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { machineNumber } from "../../src/protocols/netfilter/attributes.ts";
import { portKey } from "../../src/protocols/netfilter/detour-rules.ts";
import {
  addressElement,
  choiceMaps,
  type ChoiceUse,
  forwardingRules,
  type ForwardingSetup,
  forwardingTable,
  neighborRules,
  probeRules,
} from "../../src/protocols/netfilter/forwarding-rules.ts";
import { type Choice, rendezvousRules } from "../../src/protocols/netfilter/rendezvous-rules.ts";
import { type BlockNode, replyRules } from "../../src/protocols/netfilter/reply-rules.ts";
import { roundLimitRules } from "../../src/protocols/netfilter/round-limits.ts";
import { WantedTable } from "../../src/protocols/netfilter/wanted-table.ts";

export const ip = (text: string) => parseAddress(text)!;
export const accepted = { verdict: "accept" };
export const dropped = { verdict: "drop" };
export const families = [
  { family: 4, net: "192.0.2.", prober: "198.51.100.253", flipped: "63.255.253.155" },
  {
    family: 6,
    net: "2001:db8::",
    prober: "2001:db8:ffff::fd",
    flipped: "dffe:f247:ffff:ffff:ffff:ffff:ffff:feff",
  },
] as const;

export function tableRig({ family, net }: (typeof families)[number]) {
  const [service, other, client] = [`${net}100`, `${net}101`, `${net}200`];
  const nodes = { next: `${net}2`, first: `${net}3`, picked: `${net}4`, second: `${net}5` };
  type Node = keyof typeof nodes;
  const sentTo = (node: Node, ttl: number) => ({ verdict: "drop", copy: { to: nodes[node], ttl } });
  const keyOf = (protocol: "TCP" | "UDP") => portKey({ ip: ip(service), protocol, port: 80 });
  const path = { first: "first", next: ip(nodes.next), others: 4 };
  const segment = { flags: ["ACK"] } as const;
  const datagram = { protocol: "UDP" } as const;

  /** The address has just moved here. */
  function open(changes: Partial<ForwardingSetup> = {}, blocks?: readonly BlockNode[]) {
    const defaults = { isLasting: false, hasIpvs: false, isLoose: true, isBalancing: false };
    const setup = { family, path, interfaces: ["eth0", "eth1"], ...defaults, ...changes };
    const wanted = new WantedTable(forwardingTable({ family, name: "forwarding" }, setup));
    const kernel = new RunningTable();
    const lead = (node: Node, { isProved = true, isAbsent = false, following = 3 } = {}) =>
      wanted.setRules(
        neighborRules(
          node,
          { address: ip(nodes[node]), following },
          { family, isProved, isAbsent },
        ),
      );
    const choose = (use: ChoiceUse, weights: object, more: Partial<Choice> = {}) => {
      const kind = use.startsWith("second") ? "second" : "first";
      const choice = { family, kind, hasAffinity: false, ...more } as const;
      const byNode = new Map(Object.entries(weights));
      wanted.setRules({ [use]: rendezvousRules({ ...choice, weights: byNode }, "self") });
      const [{ ports, chains }, value] = [choiceMaps(use), machineNumber(7)];
      for (const key of [keyOf("TCP"), keyOf("UDP")]) wanted.setElement(ports, { key, value });
      wanted.setElement(chains, { key: value, chain: use });
    };
    const run = (hook: "prerouting" | "forward" | "output", chain?: string) => {
      return (packet: Partial<TestPacket> = {}) => {
        kernel.write(wanted);
        return kernel.run(hook, { source: client, destination: service, ...packet }, chain);
      };
    };
    for (const node of Object.keys(nodes)) lead(node as Node);
    wanted.setRules(forwardingRules(setup));
    wanted.setRules({ ...roundLimitRules(setup), ...replyRules(setup, blocks) });
    wanted.setElement("moved", addressElement(ip(service)));
    wanted.setRules({ probe: probeRules(family, [[0x0102_0304, ip(nodes.next)]]) });
    wanted.setElement("addresses", addressElement(ip(service)));
    kernel.write(wanted);
    return { wanted, kernel, lead, choose, run, arrive: run("prerouting"), route: run("forward") };
  }

  return { service, other, client, nodes, sentTo, keyOf, path, segment, datagram, open };
}
