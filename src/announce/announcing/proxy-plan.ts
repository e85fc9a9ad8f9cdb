/**
 * Which speaker answers ARP and NDP for a node whose speaker is absent, and with which MAC address (L2-231). One speaker
 * does it for each interface of that node. All speakers choose the same one from the metadata of the members.
 */
import { comparePrefixes, type MacAddress } from "../../protocols/ip/index.ts";
import {
  type AnsweringAbility,
  canAnswerNow,
  type InterfaceAbility,
} from "../../protocols/layer2/index.ts";
import { watchersOf } from "../../protocols/ring/index.ts";

export interface AbsentNode {
  readonly name: string;
  readonly ability: AnsweringAbility;
  /** By name of the interface. */
  readonly macs: ReadonlyMap<string, MacAddress>;
}

/** This speaker answers on its interface `on` what the absent one answered on `theirs`. */
export interface ProxiedInterface {
  readonly on: string;
  readonly theirs: InterfaceAbility;
  readonly mac: MacAddress;
}

type Match = (own: InterfaceAbility, other: InterfaceAbility) => boolean;

/** Interfaces without a common subnet, such as VLANs without an address, have the same name on all nodes as a rule. */
const matches: readonly Match[] = [
  (own, other) => own.subnets.some((a) => other.subnets.some((b) => comparePrefixes(a, b) === 0)),
  (own, other) => own.name === other.name,
];

/** `speakers`: what the interfaces of the living speakers can answer, including those of `self`. */
export function proxiedInterfaces(
  absent: AbsentNode,
  speakers: ReadonlyMap<string, AnsweringAbility>,
  self: string,
): ProxiedInterface[] {
  return [...absent.ability.interfaces.values()].flatMap((theirs) => {
    const mac = absent.macs.get(theirs.name);
    if (mac === undefined || !canAnswerNow(theirs)) return [];
    const able = matches.map((match) => ableBeside(theirs, speakers, match));
    const candidates = able.find(({ size }) => size > 0) ?? new Map<string, string>();
    const [proxy] = watchersOf(absent.name, candidates.keys());
    const on = proxy === self ? candidates.get(self) : undefined;
    return on === undefined ? [] : { on, theirs, mac };
  });
}

/** Node -> the name of its interface that matches. */
function ableBeside(
  theirs: InterfaceAbility,
  speakers: ReadonlyMap<string, AnsweringAbility>,
  match: Match,
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  for (const [node, { interfaces }] of speakers) {
    const on = interfaces.values().find((nic) => canAnswerNow(nic) && match(nic, theirs));
    if (on !== undefined) found.set(node, on.name);
  }
  return found;
}
