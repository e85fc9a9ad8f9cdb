/** The netlink messages that create and change a table of nftables. The kernel applies a transaction whole or not at all. */
import type { Family } from "../ip/index.ts";
import {
  joinAligned,
  machineNumber,
  nested,
  numberAttribute,
  textAttribute,
  valueAttribute,
} from "./attributes.ts";
import { addressLengths, netfilterFamilies, type NftRule } from "./expressions.ts";

/** The kernel needs only the length of a field. The type lets `nft list` print it. */
type FieldType = "address" | "protocol" | "port" | "number";

export interface TableLayout {
  readonly family: Family;
  readonly name: string;
  /** A set with values is a map. */
  readonly sets: Readonly<
    Record<string, { readonly key: readonly FieldType[]; readonly value?: readonly FieldType[] }>
  >;
  /** Other chains jump to a chain without a hook. Hooks with a lower priority see a packet first. */
  readonly chains: Readonly<Record<string, ChainHook | undefined>>;
}

interface ChainHook {
  readonly type: "filter" | "nat";
  readonly hook: keyof typeof hooks;
  readonly priority: number;
}

export interface SetElement {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
}

const hooks = { prerouting: 0, postrouting: 4 } as const;
const subsystem = 10;
const types = {
  newTable: 0,
  newChain: 3,
  newRule: 6,
  getRules: 7,
  deleteRules: 8,
  newSet: 9,
  newElements: 12,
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
const mapFlag = 8;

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
  { family, name }: TableLayout,
  [type, more]: readonly [type: keyof typeof types, flags?: number],
  ...attributes: readonly Uint8Array[]
): Uint8Array {
  const head = { type: (subsystem << 8) | types[type], family: netfilterFamilies[family] };
  return message({ ...head, flags: more ?? 0 }, textAttribute(1, name), ...attributes);
}

export function transaction(messages: readonly Uint8Array[]): Uint8Array {
  const [begin, end] = [16, 17].map((type) => message({ type, resource: subsystem }));
  return joinAligned(begin!, ...messages, end!);
}

/** Creates the table with empty sets and chains. */
export function tableMessages(table: TableLayout): Uint8Array[] {
  const sets = Object.entries(table.sets).map(([name, { key, value }], id) =>
    about(
      table,
      ["newSet", flags.create],
      textAttribute(2, name),
      numberAttribute(3, value === undefined ? 0 : mapFlag),
      ...typeAttributes(4, key, table.family),
      ...(value === undefined ? [] : typeAttributes(6, value, table.family)),
      numberAttribute(10, id),
    ),
  );
  const chains = Object.entries(table.chains).map(([name, hook]) =>
    about(table, ["newChain", flags.create], textAttribute(3, name), ...hookAttributes(hook)),
  );
  const create = flags.create | flags.exclusive;
  return [about(table, ["newTable", create], numberAttribute(2, ownedFlag)), ...sets, ...chains];
}

/** The type of several fields has six bits for each. Its length is the next attribute. */
function typeAttributes(type: number, fields: readonly FieldType[], family: Family): Uint8Array[] {
  const numbers = { address: family === 4 ? 7 : 8, protocol: 12, port: 13, number: 19 };
  const lengthOf = (field: FieldType): number => (field === "address" ? addressLengths[family] : 4);
  const number = fields.reduce((sum, field) => (sum << 6) | numbers[field], 0);
  const length = fields.reduce((sum, field) => sum + lengthOf(field), 0);
  return [numberAttribute(type, number), numberAttribute(type + 1, length)];
}

function hookAttributes(chain: ChainHook | undefined): Uint8Array[] {
  if (chain === undefined) return [];
  const place = [numberAttribute(1, hooks[chain.hook]), numberAttribute(2, chain.priority)];
  return [nested(4, ...place), textAttribute(7, chain.type)];
}

/** Replaces all rules of a chain. */
export function ruleMessages(
  table: TableLayout,
  chain: string,
  rules: readonly NftRule[],
): Uint8Array[] {
  const name = textAttribute(2, chain);
  const added = rules.map((steps) =>
    about(table, ["newRule", flags.create | flags.append], name, nested(4, ...steps)),
  );
  return [about(table, ["deleteRules"], name), ...added];
}

/** The request to list the rules of a chain, with their counters. */
export function rulesRequest(table: TableLayout, chain: string): Uint8Array {
  return about(table, ["getRules", flags.dump], textAttribute(2, chain));
}

/** The length of an attribute has 16 bits, and so many of our longest elements fit into one. */
export const maxElements = 500;

/** To change the value of a key, the same transaction deletes it first. */
export function elementMessages(
  table: TableLayout,
  set: string,
  changes: { readonly deleted: readonly SetElement[]; readonly added: readonly SetElement[] },
): Uint8Array[] {
  const listOf = (type: "newElements" | "deleteElements", list: readonly SetElement[]) => {
    const elements = list.map(({ key, value }) =>
      value === undefined || type === "deleteElements"
        ? nested(1, valueAttribute(1, key))
        : nested(1, valueAttribute(1, key), valueAttribute(2, value)),
    );
    if (elements.length === 0) return [];
    return [about(table, [type], textAttribute(2, set), nested(3, ...elements))];
  };
  return [...listOf("deleteElements", changes.deleted), ...listOf("newElements", changes.added)];
}

/** A request that changes nothing, and that the kernel refuses like any other without the capability NET_ADMIN. */
export function generationRequest(): Uint8Array {
  return message({ type: (subsystem << 8) | types.getGeneration });
}

/** The request to list all connections that the kernel tracks: IPCTNL_MSG_CT_GET of the subsystem 1. */
export function conntrackRequest(): Uint8Array {
  return message({ type: (1 << 8) | 1, flags: flags.dump });
}
