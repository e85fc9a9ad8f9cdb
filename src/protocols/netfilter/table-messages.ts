/** The netlink messages that create and change a table of nftables. The kernel applies a transaction whole or not at all. */
import { addressBytes, type Family, type IpAddress } from "../ip/index.ts";
import {
  attribute,
  joinAligned,
  longAttribute,
  machineNumber,
  nested,
  numberAttribute,
  textAttribute,
  valueAttribute,
} from "./attributes.ts";
import { copyGuard } from "./copy-guard.ts";
import { addressLengths, netfilterFamilies, type NftRule, verdictData } from "./expressions.ts";

/** The kernel needs only the length of a field. The type lets `nft list` print it. */
type FieldType = "address" | "protocol" | "port" | "number";

export interface TableName {
  readonly family: Family;
  readonly name: string;
  /** The table sees ARP in place of IPv4. */
  readonly isOfArp?: boolean;
}

export interface TableLayout extends TableName {
  /** It stays when the process ends. Otherwise it belongs to the process, and no other program can change it. */
  readonly isLasting?: boolean;
  /** It takes the place of a table of its name. Otherwise the kernel refuses it if there is one. */
  readonly replaces?: boolean;
  readonly sets: Readonly<Record<string, SetLayout>>;
  /** The chains with a hook. Those with a lower priority see a packet first. */
  readonly chains: Readonly<Record<string, ChainHook>>;
}

interface SetLayout {
  readonly key: readonly FieldType[];
  /** A set with values is a map. */
  readonly value?: readonly FieldType[] | "verdict";
  readonly hasTimeouts?: boolean;
  /** Each element counts the packets that match it. */
  readonly hasCounters?: boolean;
  /** Rules fill it, with elements that last for so long. The kernel allows 65,535 of them. */
  readonly learnsForMs?: number;
}

interface ChainHook {
  readonly type: "filter" | "nat" | "route";
  readonly hook: keyof typeof hooks;
  readonly priority: number;
}

export interface SetElement {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  /** In a map of verdicts: the chain to jump to. */
  readonly chain?: string;
  readonly timeoutMs?: number;
}

const ipHooks = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4 } as const;
const hooks = { ...ipHooks, "arp-input": 0, "arp-output": 1 } as const;
const subsystem = 10;
const types = {
  newTable: 0,
  getTable: 1,
  deleteTable: 2,
  newChain: 3,
  deleteChain: 5,
  newRule: 6,
  getRules: 7,
  deleteRules: 8,
  newSet: 9,
  newElements: 12,
  getElements: 13,
  deleteElements: 14,
  getGeneration: 16,
} as const;
const flags = {
  request: 0x1,
  dump: 0x300,
  exclusive: 0x200,
  create: 0x400,
  append: 0x800,
} as const;
/** NFT_TABLE_F_OWNER, since Linux 5.12: no other program can change the table, and it ends with its socket. */
const ownedFlag = 2;
const setFlags = { map: 8, timeouts: 0x10, dynamic: 0x20 } as const;
const verdictType = 0xffff_ff00;

interface MessageHead {
  readonly type: number;
  readonly flags?: number;
  readonly family?: number;
  readonly resource?: number;
}

function message(head: MessageHead, ...attributes: readonly Uint8Array[]): Uint8Array {
  const body = joinAligned(
    Uint8Array.of(head.family ?? 0, 0, 0, head.resource ?? 0),
    ...attributes,
  );
  const typeAndFlags = head.type + 0x1_0000 * (flags.request | (head.flags ?? 0));
  return joinAligned(...[16 + body.length, typeAndFlags, 0, 0].map(machineNumber), body);
}

/** All messages about a table have its name as their first attribute. */
function about(
  { family, name, isOfArp }: TableName,
  [type, more]: readonly [type: keyof typeof types, flags?: number],
  ...attributes: readonly Uint8Array[]
): Uint8Array {
  const head = {
    type: (subsystem << 8) | types[type],
    family: netfilterFamilies[isOfArp ? "arp" : family],
  };
  return message({ ...head, flags: more ?? 0 }, textAttribute(1, name), ...attributes);
}

/** The messages to send at once, in their order. */
export function transaction(messages: readonly Uint8Array[]): Uint8Array[] {
  return [
    message({ type: 16, resource: subsystem }),
    ...messages,
    message({ type: 17, resource: subsystem }),
  ];
}

/** Removes the table if there is one. */
export function removalMessages(table: TableName): Uint8Array[] {
  return [about(table, ["newTable", flags.create]), about(table, ["deleteTable"])];
}

/** Creates the table with empty sets and chains, and with its guard. */
export function tableMessages(table: TableLayout): Uint8Array[] {
  const sets = Object.entries({ ...table.sets, ...copyGuard.sets }).map(([name, set], id) =>
    about(
      table,
      ["newSet", flags.create],
      textAttribute(2, name),
      ...setAttributes(set, table.family),
      numberAttribute(10, id),
    ),
  );
  const chains = Object.entries(table.chains).map(([name, { type, hook, priority }]) => {
    const place = nested(4, numberAttribute(1, hooks[hook]), numberAttribute(2, priority));
    return chainMessage(table, name, place, textAttribute(7, type));
  });
  const create = flags.create | flags.exclusive;
  const owner = numberAttribute(2, table.isLasting ? 0 : ownedFlag);
  const guard = [
    chainMessage(table, copyGuard.chain),
    ruleMessage(table, copyGuard.chain, copyGuard.rule, commentAttribute(copyGuard.comment)),
  ];
  return [about(table, ["newTable", create], owner), ...sets, ...chains, ...guard];
}

function setAttributes(set: SetLayout, family: Family): Uint8Array[] {
  const { key, value = [], hasTimeouts, hasCounters, learnsForMs } = set;
  return [
    numberAttribute(
      3,
      (value.length > 0 ? setFlags.map : 0) |
        (hasTimeouts ? setFlags.timeouts : 0) |
        (learnsForMs ? setFlags.dynamic | setFlags.timeouts : 0),
    ),
    ...(learnsForMs ? [longAttribute(11, learnsForMs)] : []),
    ...typeAttributes(4, key, family),
    ...(value === "verdict" ? [numberAttribute(6, verdictType)] : typeAttributes(6, value, family)),
    ...(hasCounters ? [nested(17, textAttribute(1, "counter"))] : []),
  ];
}

/** The type of several fields has six bits for each, and each is filled up to four bytes. Its length is the next attribute. */
function typeAttributes(type: number, fields: readonly FieldType[], family: Family): Uint8Array[] {
  if (fields.length === 0) return [];
  const numbers = { address: family === 4 ? 7 : 8, protocol: 12, port: 13, number: 19 };
  const lengths = { address: addressLengths[family], protocol: 1, port: 2, number: 4 };
  const shortest = fields.length === 1 ? 1 : 4;
  const number = fields.reduce((sum, field) => (sum << 6) | numbers[field], 0);
  const length = fields.reduce((sum, field) => sum + Math.max(lengths[field], shortest), 0);
  return [numberAttribute(type, number), numberAttribute(type + 1, length)];
}

/** Creates a chain. Other chains jump to one without a hook. */
export function chainMessage(
  table: TableName,
  chain: string,
  ...hook: readonly Uint8Array[]
): Uint8Array {
  return about(table, ["newChain", flags.create], textAttribute(3, chain), ...hook);
}

export function chainRemovalMessage(table: TableName, chain: string): Uint8Array {
  return about(table, ["deleteChain"], textAttribute(3, chain));
}

/** Replaces all rules of a chain. In a chain with a hook the jump to the guard comes first. */
export function ruleMessages(
  table: TableLayout,
  chain: string,
  rules: readonly NftRule[],
): Uint8Array[] {
  const guard = chain in table.chains && rules.length > 0 ? [copyGuard.jump] : [];
  const added = [...guard, ...rules].map((steps) => ruleMessage(table, chain, steps));
  return [about(table, ["deleteRules"], textAttribute(2, chain)), ...added];
}

function ruleMessage(
  table: TableName,
  chain: string,
  steps: NftRule,
  ...more: readonly Uint8Array[]
): Uint8Array {
  const name = textAttribute(2, chain);
  return about(table, ["newRule", flags.create | flags.append], name, nested(4, ...steps), ...more);
}

/** NFTA_RULE_USERDATA, in which `nft` keeps a comment as type 0, length and text. */
function commentAttribute(comment: string): Uint8Array {
  const text = new TextEncoder().encode(`${comment}\0`);
  return attribute(7, Uint8Array.of(0, text.length, ...text));
}

export function tableRequest(table: TableName): Uint8Array {
  return about(table, ["getTable"]);
}

/** The request to list the elements of a set, with their counters. */
export function elementsRequest(table: TableName, set: string): Uint8Array {
  return about(table, ["getElements", flags.dump], textAttribute(2, set));
}

/** The request to list the rules of a chain, with their counters. */
export function rulesRequest(table: TableName, chain: string): Uint8Array {
  return about(table, ["getRules", flags.dump], textAttribute(2, chain));
}

/** The length of an attribute has 16 bits, and so many of our longest elements fit into one. */
const maxElements = 200;

/** To change the value of a key, the same transaction deletes it first. */
export function elementMessages(
  table: TableName,
  set: string,
  changes: { readonly deleted: readonly SetElement[]; readonly added: readonly SetElement[] },
): Uint8Array[] {
  const messagesOf = (type: "newElements" | "deleteElements", all: readonly SetElement[]) =>
    Array.from({ length: Math.ceil(all.length / maxElements) }, (_, part) => {
      const some = all.slice(part * maxElements, (part + 1) * maxElements);
      return about(table, [type], textAttribute(2, set), nested(3, ...some.map(elementAttribute)));
    });
  const keys = changes.deleted.map(({ key }) => ({ key }));
  return [...messagesOf("deleteElements", keys), ...messagesOf("newElements", changes.added)];
}

function elementAttribute({ key, value, chain, timeoutMs }: SetElement): Uint8Array {
  return nested(
    1,
    valueAttribute(1, key),
    ...(value === undefined ? [] : [valueAttribute(2, value)]),
    ...(chain === undefined ? [] : [verdictData("jump", chain)]),
    ...(timeoutMs === undefined ? [] : [longAttribute(4, timeoutMs)]),
  );
}

/** Deletes all elements of a set. */
export function flushMessage(table: TableName, set: string): Uint8Array {
  return about(table, ["deleteElements"], textAttribute(2, set));
}

/** A request that changes nothing, and that the kernel refuses like any other without the capability NET_ADMIN. */
export function generationRequest(): Uint8Array {
  return message({ type: (subsystem << 8) | types.getGeneration });
}

/** Linux knows the addresses and the protocol since 5.8, and the status since 5.15. Before that it ignores them. */
export interface ConntrackFilter {
  readonly family: Family;
  readonly protocol?: number;
  /** Of IPv4, and before any NAT. */
  readonly source?: IpAddress;
  readonly destination?: IpAddress;
  /** Connections whose status has these of the bits of the mask. */
  readonly status?: { readonly bits: number; readonly mask: number };
}

/** The request to list the connections that the kernel tracks: IPCTNL_MSG_CT_GET of the subsystem 1. */
export function conntrackRequest(filter: ConntrackFilter): Uint8Array {
  const { family, protocol, source, destination, status } = filter;
  const ends = [source, destination].flatMap((ip, at) =>
    ip ? [attribute(at + 1, addressBytes(ip))] : [],
  );
  // CTA_TUPLE_ORIG has the values, and CTA_FILTER says which of them count.
  const tuple = [
    ...(ends.length > 0 ? [nested(1, ...ends)] : []),
    ...(protocol ? [nested(2, attribute(1, Uint8Array.of(protocol)))] : []),
  ];
  const counted = machineNumber((source ? 1 : 0) | (destination ? 2 : 0) | (protocol ? 8 : 0));
  return message(
    { type: (1 << 8) | 1, flags: flags.dump, family: netfilterFamilies[family] },
    ...(tuple.length > 0 ? [nested(1, ...tuple), nested(25, attribute(1, counted))] : []),
    // CTA_STATUS and CTA_STATUS_MASK
    ...(status ? [numberAttribute(3, status.bits), numberAttribute(26, status.mask)] : []),
  );
}
