/** The netfilter of `RigKernel`: the tables of nftables with their counters, and tracked connections. */
import { attributeIn, bodyOf } from "../../src/platform/linux/netfilter-socket.ts";
import { netlinkMessagesIn } from "../../src/platform/linux/netlink-messages.ts";
import {
  addressBytes,
  type Family,
  familyOfText,
  parseAddress,
} from "../../src/protocols/ip/index.ts";
import {
  attribute,
  joinAligned,
  machineNumber,
  nested,
} from "../../src/protocols/netfilter/index.ts";
import { numberAttribute } from "../../src/protocols/netfilter/attributes.ts";
import { FakeTable } from "./fake-nftables.ts";

export class KernelRefusal extends Error {
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

export function netlinkMessage(type: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const body = joinAligned(...parts);
  return joinAligned(...[16 + body.length, type, 0, 0].map(machineNumber), body);
}

const answer = (...attributes: readonly Uint8Array[]): Uint8Array =>
  netlinkMessage(10 << 8, new Uint8Array(4), ...attributes);
const textIn = (message: Buffer, type: number): string =>
  String(attributeIn(bodyOf(message), type)).slice(0, -1);
const wide = (type: number, value: number): Uint8Array =>
  attribute(type, joinAligned(machineNumber(0), machineNumber(value).reverse()));
const counter = (packets: number, bytes: number): Uint8Array =>
  nested(2, wide(1, bytes), wide(2, packets));

interface RigConnection {
  readonly source: string;
  readonly destination: string;
  /** Until it times out. */
  readonly secondsLeft: number;
  /** Of TCP. Default: established. */
  readonly state?: number;
  /** Both ports are 5060. */
  readonly isUdp?: boolean;
  /** Its source after NAT. */
  readonly shownAs?: readonly [address: string, port: number];
  /** NAT has led it to this server, which has not answered. */
  readonly awaits?: string;
}

function tuple(type: number, isUdp: boolean, [from, to]: readonly string[], toPort: number) {
  const first = familyOfText(from!) === 4 ? 1 : 3;
  const ends = [from, to].map((text, at) =>
    attribute(first + at, addressBytes(parseAddress(text!)!)),
  );
  const ports = [5060, toPort].map((port, at) => attribute(at + 2, Uint8Array.of(port >> 8, port)));
  return nested(
    type,
    nested(1, ...ends),
    nested(2, attribute(1, Uint8Array.of(isUdp ? 17 : 6)), ...ports),
  );
}

function connectionMessage(connection: RigConnection): Uint8Array {
  const {
    source,
    destination,
    secondsLeft,
    state = 3,
    isUdp = false,
    shownAs,
    awaits,
  } = connection;
  const [shown, shownPort] = shownAs ?? [source, 5060];
  const [seenReply, sourceNat, destinationNat] = [2, 0x10, 0x20];
  return netlinkMessage(
    1 << 8,
    machineNumber(familyOfText(source) === 4 ? 2 : 10),
    tuple(1, isUdp, [source, destination], 5060),
    tuple(2, isUdp, [awaits ?? destination, shown], shownPort),
    numberAttribute(3, (awaits ? destinationNat : seenReply) | (shownAs ? sourceNat : 0)),
    ...(isUdp ? [] : [nested(4, nested(1, attribute(1, Uint8Array.of(state))))]),
    numberAttribute(7, secondsLeft),
    numberAttribute(12, 0),
  );
}

const encoded = new WeakMap<RigConnection, Uint8Array>();

/** A large table repeats one object, which is encoded once. */
function messageOf(connection: RigConnection, id: number): Buffer {
  const message = Buffer.from(encoded.getOrInsertComputed(connection, connectionMessage));
  message.writeUInt32BE(id, message.length - 4);
  return message;
}

/** As Linux 6.1 applies a request's filters, which for an IPv6 address is the wrong way round. */
function passesFilters(request: Buffer, entry: Buffer): boolean {
  const [asked, found] = [bodyOf(request), bodyOf(entry)];
  const mask = attributeIn(asked, 26)?.readUInt32BE() ?? 0;
  const status = attributeIn(found, 3)!.readUInt32BE() & mask;
  if (status !== (attributeIn(asked, 3)?.readUInt32BE() ?? 0)) return false;
  const counted = attributeIn(asked, 25, 1)?.readUInt32LE() ?? 0;
  const isSame = (...path: number[]): boolean =>
    attributeIn(asked, 1, ...path)!.equals(attributeIn(found, 1, ...path)!);
  const hasEnd = (end: number): boolean =>
    (counted & end) === 0 || (request[16] === 2 ? isSame(1, end) : !isSame(1, end + 2));
  return hasEnd(1) && hasEnd(2) && ((counted & 8) === 0 || isSame(2, 1));
}

export class RigNetfilter {
  /** By chain: the packets that its first rule has counted. */
  readonly chainCounts = new Map<string, number>();
  /** What each element of a set with counters has counted. */
  elementCounts = { packets: 0, bytes: 0 };
  connections: readonly RigConnection[] = [];
  /** Linux 5.4 lists all connections of a family. */
  hasFilters = true;
  onPooledRead: () => void = () => {};
  /** For each list of them: how many it had. */
  readonly listed: number[] = [];
  /** The indexes of those that were deleted. */
  readonly deleted: number[] = [];
  /** The errno with which the kernel refuses a transaction or request, if it does. */
  refuses: (messages: Buffer) => string | undefined = () => undefined;
  transactions = 0;
  /** By family and name, such as `4 metallb-ts-ping`. */
  readonly #tables = new Map<string, FakeTable>();
  readonly #owners = new Map<FakeTable, object>();

  /** The names of the tables that exist, each after its family. */
  get tableNames(): string[] {
    return [...this.#tables].flatMap(([name, { handle }]) => (handle ? name : [])).sort();
  }

  /** By table: the keys of its sets that have any. */
  get elements(): Record<string, Record<string, string[]>> {
    const keysIn = ({ sets }: FakeTable) =>
      [...sets].flatMap(([name, { size }]) =>
        size > 0 ? [[name, [...sets.get(name)!.keys()].sort()]] : [],
      );
    return Object.fromEntries(
      this.tableNames.map((name) => [name, Object.fromEntries(keysIn(this.#tables.get(name)!))]),
    );
  }

  table(family: Family, name: string): FakeTable {
    return this.#tables.getOrInsertComputed(`${family} ${name}`, () => new FakeTable());
  }

  transact(socket: object, batch: Buffer): void {
    this.#check(batch);
    this.transactions++;
    for (const message of [...netlinkMessagesIn(batch)].slice(1, -1)) {
      const table = this.#tableOf(message);
      table.apply([message]);
      if (message[4] === 2) this.#owners.delete(table);
      const isOwned = message[4] === 0 && attributeIn(bodyOf(message), 2)?.at(-1) === 2;
      if (isOwned) this.#owners.set(table, socket);
    }
  }

  /** A table that belongs to a socket ends with it. */
  closed(socket: object): void {
    for (const [table, owner] of this.#owners) {
      if (owner !== socket) continue;
      table.remove();
      this.#owners.delete(table);
    }
  }

  request(message: Buffer): Uint8Array[] {
    this.#check(message);
    if (message[5] === 1) return this.#trackedConnections(message);
    if (message[4] === 16) return [answer()];
    const table = this.#tableOf(message);
    if (table.handle === undefined && message[4] === 1) throw new KernelRefusal("ENOENT");
    if (message[4] === 1) return [answer(wide(4, table.handle!))];
    const name = textIn(message, 2);
    if (message[4] === 7) {
      const counted = nested(1, counter(this.chainCounts.get(name) ?? 0, 0));
      return (table.chains.get(name) ?? []).map((rule) => answer(nested(4, rule, counted)));
    }
    const counted = nested(7, counter(this.elementCounts.packets, this.elementCounts.bytes));
    const elements = [...(table.sets.get(name)?.values() ?? [])];
    return [answer(nested(3, ...elements.map((element) => nested(1, element, counted))))];
  }

  #check(messages: Buffer): void {
    const code = this.refuses(messages);
    if (code !== undefined) throw new KernelRefusal(code);
  }

  #tableOf(message: Buffer): FakeTable {
    return this.table(message[16] === 2 ? 4 : 6, textIn(message, 1));
  }

  #trackedConnections(request: Buffer): Uint8Array[] {
    if (request[4] === 2) {
      for (const deletion of netlinkMessagesIn(request))
        this.deleted.push(attributeIn(bodyOf(deletion), 12)!.readUInt32BE());
      return [];
    }
    const passes = (connection: RigConnection): boolean => {
      const entry = messageOf(connection, 0);
      return entry[16] === request[16] && (!this.hasFilters || passesFilters(request, entry));
    };
    const passing = new Set([...new Set(this.connections)].filter(passes));
    const entries = this.connections.flatMap((connection, id) =>
      passing.has(connection) ? [messageOf(connection, id)] : [],
    );
    this.listed.push(entries.length);
    // A datagram has several.
    const datagrams = Map.groupBy(entries, (_, at) => Math.floor(at / 4));
    return [...datagrams.values()].map((some) => Buffer.concat(some));
  }
}
