/**
 * A table of nftables that runs its rules on a packet, for tests without root. The numbers are those of
 * linux/netfilter/nf_tables.h. It knows only the steps that the speaker uses, and throws where a kernel would refuse.
 */
import assert from "node:assert/strict";
import { attributeIn, bodyOf } from "../../src/platform/linux/netfilter-socket.ts";
import { attributesIn, netlinkMessagesIn } from "../../src/platform/linux/netlink-messages.ts";
import {
  addressBytes,
  addressFromBytes,
  formatAddress,
  internetChecksum,
  parseAddress,
} from "../../src/protocols/ip/index.ts";
import { FakeTable } from "./fake-nftables.ts";

const hooks = ["prerouting", "input", "forward", "output", "postrouting"] as const;
export type TableHook = (typeof hooks)[number];
const protocols = { TCP: 6, UDP: 17, SCTP: 132, GRE: 47 } as const;
const tcpFlagBits = { FIN: 1, SYN: 2, RST: 4, ACK: 16 } as const;
const stateBits = { invalid: 1, established: 2, related: 4, new: 8, untracked: 64 } as const;
const [confirmedBit, dnatBit] = [1 << 3, 1 << 5];
const [dropCode, acceptCode, jumpCode, goToCode, returnCode] = [0, 1, -3, -4, -5];
const maxSteps = 128;
const maxJumps = 16;

/** Unless it says otherwise, it is a client's SYN from port 40000 to port 80, which arrives on eth0 with a TTL of 60. */
export interface TestPacket {
  readonly source: string;
  readonly destination: string;
  /** `ICMP` is that of the addresses' family. */
  readonly protocol?: keyof typeof protocols | "ICMP";
  readonly sourcePort?: number;
  readonly destinationPort?: number;
  readonly flags?: readonly (keyof typeof tcpFlagBits)[];
  readonly seq?: number;
  readonly ack?: number;
  /** All bytes behind the IP header, in place of ports, flags and numbers. */
  readonly transport?: Uint8Array;
  readonly ttl?: number;
  readonly from?: string;
  readonly to?: string;
  readonly mark?: number;
  readonly state?: keyof typeof stateBits;
  /** The node has an entry for the connection. By default that is so in the state `established` only. */
  readonly isConfirmed?: boolean;
  readonly isReply?: boolean;
  readonly isTranslated?: boolean;
  readonly connectionMark?: number;
  /** What a rule draws, before the remainder is taken. */
  readonly random?: number;
}

/** It has only what happened. Of a dropped packet it has no changes. */
export interface PacketOutcome {
  verdict: "accept" | "drop";
  /** The neighbour that gets a copy, and the TTL with which that arrives. */
  copy?: { to: string; ttl: number };
  earlierCopies?: { to: string; ttl: number }[];
  dnat?: { address: string; port: number };
  /** The flags of NAT. */
  masquerade?: number;
  /** The chains and sets whose counters saw the packet. */
  counted?: string[];
  source?: string;
  destination?: string;
  ttl?: number;
  /** In hexadecimal. */
  transport?: string;
  mark?: number;
  connectionMark?: number;
}

export interface KernelSet {
  readonly flags: number;
  readonly keyType: number;
  readonly keyBytes: number;
  readonly valueType?: number;
  readonly valueBytes?: number;
  readonly statement?: string;
  readonly timeoutMs?: number;
}

interface Verdict {
  readonly code: number;
  readonly chain?: string;
}

const textIn = (bytes: Buffer, ...types: number[]): string =>
  String(required(bytes, ...types)).slice(0, -1);
const numberIn = (bytes: Buffer, ...types: number[]): number =>
  required(bytes, ...types).readUInt32BE();
const has = (bytes: Buffer, type: number): boolean => attributeIn(bytes, type) !== undefined;
const bytesOf = (address: string): Buffer => Buffer.from(addressBytes(parseAddress(address)!));
const addressIn = (bytes: Uint8Array): string => formatAddress(addressFromBytes(bytes)!);

function required(bytes: Buffer, ...types: number[]): Buffer {
  return attributeIn(bytes, ...types) ?? assert.fail(`EINVAL: no attribute ${types.join(".")}`);
}

function word(value: number): Buffer {
  return Buffer.from(Uint32Array.of(value).buffer);
}

function verdictIn(data: Buffer): Verdict {
  const code = numberIn(data, 2, 1) | 0;
  assert.ok([dropCode, acceptCode, jumpCode, goToCode, returnCode].includes(code), "EINVAL");
  return code === jumpCode || code === goToCode ? { code, chain: textIn(data, 2, 2) } : { code };
}

const parsedRules = new WeakMap<Buffer, [name: string, data: Buffer][]>();

function stepsIn(rule: Buffer): [name: string, data: Buffer][] {
  const steps =
    parsedRules.get(rule) ??
    [...attributesIn(rule)].map(([, step]): [string, Buffer] => [
      textIn(step, 1),
      required(step, 2),
    ]);
  parsedRules.set(rule, steps);
  return steps;
}

function transportOf(packet: TestPacket): Buffer {
  if (packet.transport) return Buffer.from(packet.transport);
  const { sourcePort = 40_000, destinationPort = 80, seq = 0, ack = 0, flags = ["SYN"] } = packet;
  const bytes = Buffer.alloc(20);
  bytes.writeUInt16BE(sourcePort, 0);
  bytes.writeUInt16BE(destinationPort, 2);
  bytes.writeUInt32BE(seq, 4);
  bytes.writeUInt32BE(ack, 8);
  bytes[13] = flags.reduce((sum, flag) => sum | tcpFlagBits[flag], 0);
  return bytes;
}

/** Stands in for the kernel's jhash: it spreads as well, but its values are others. */
function hashOf(bytes: Buffer, seed: number): number {
  let hash = seed;
  for (const byte of [...bytes, 0, 0]) {
    hash = Math.imul(hash ^ byte, 0x9e37_79b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 0;
}

/** One packet on its way through the chains of a hook. */
class Passage {
  readonly effects: Omit<PacketOutcome, "verdict"> = {};
  readonly #table: RunningTable;
  readonly #hook: TableHook;
  readonly #packet: TestPacket;
  readonly #isIpv4: boolean;
  readonly #network: Buffer;
  readonly #transport: Buffer;
  readonly #registers = Buffer.alloc(64);
  /** For each byte of the registers: whether the current rule has written it. */
  readonly #written = Buffer.alloc(64);
  #rule: Buffer | undefined;
  #mark: number;
  #connectionMark: number;

  constructor(table: RunningTable, hook: TableHook, packet: TestPacket) {
    [this.#table, this.#hook, this.#packet] = [table, hook, packet];
    const addresses = Buffer.concat([bytesOf(packet.source), bytesOf(packet.destination)]);
    this.#isIpv4 = addresses.length === 8;
    assert.equal(table.family, this.#isIpv4 ? 2 : 10, "the packet is of another family");
    this.#network = Buffer.concat([Buffer.alloc(this.#isIpv4 ? 12 : 8), addresses]);
    this.#network[this.#isIpv4 ? 8 : 7] = packet.ttl ?? 60;
    this.#transport = transportOf(packet);
    this.#mark = packet.mark ?? 0;
    this.#connectionMark = packet.connectionMark ?? 0;
  }

  /** What rules can change. */
  get fields() {
    const size = this.#isIpv4 ? 4 : 16;
    return {
      source: addressIn(this.#network.subarray(-2 * size, -size)),
      destination: addressIn(this.#network.subarray(-size)),
      ttl: this.#network[this.#isIpv4 ? 8 : 7]!,
      transport: this.#transport.toString("hex"),
      mark: this.#mark,
      connectionMark: this.#connectionMark,
    };
  }

  /** The code of the verdict. */
  through(chain: string, jumps = 0): number {
    assert.ok(jumps < maxJumps, "EMLINK");
    for (const rule of this.#table.chains.get(chain) ?? assert.fail(`ENOENT: ${chain}`)) {
      const verdict = this.#runRule(chain, rule);
      if (verdict === undefined) continue;
      if (verdict.chain === undefined) return verdict.code;
      const code = this.through(verdict.chain, jumps + 1);
      if (code !== returnCode || verdict.code === goToCode) return code;
    }
    return returnCode;
  }

  #runRule(chain: string, rule: Buffer): Verdict | undefined {
    this.#written.fill(0);
    this.#rule = rule;
    for (const [name, data] of stepsIn(rule)) {
      const result = name === "counter" ? this.#count(chain) : this.#steps[name]!(data);
      if (result !== true) return result || undefined;
    }
    return undefined;
  }

  /** True: the rule goes on. False: it ends. */
  readonly #steps: Record<string, (data: Buffer) => Verdict | boolean> = {
    immediate: (data) =>
      numberIn(data, 1) === 0
        ? verdictIn(required(data, 2))
        : this.#store(numberIn(data, 1), required(data, 2, 1)),
    payload: (data) => this.#payload(data),
    meta: (data) => this.#meta(data),
    ct: (data) => this.#conntrack(data),
    lookup: (data) => this.#lookUp(data),
    dynset: (data) => {
      const name = textIn(data, 1);
      const { flags, keyBytes, timeoutMs: usualMs } = this.#table.setLayouts.get(name)!;
      assert.equal(flags & 0x20, 0x20, "NFT_SET_EVAL");
      const timeoutMs = numberIn(data, 3) === 2 ? 0 : usualMs!;
      return this.#table.learn(name, this.#load(numberIn(data, 4), keyBytes), timeoutMs);
    },
    limit: (data) => {
      const perSecond = Number(required(data, 1).readBigUInt64BE());
      return this.#table.takeToken(this.#rule!, perSecond) === (numberIn(data, 5) === 0);
    },
    numgen: (data) => {
      assert.equal(numberIn(data, 3), 1, "NFT_NG_RANDOM");
      const drawn = (this.#packet.random ?? 0) % numberIn(data, 2);
      return this.#store(numberIn(data, 1), word(drawn + numberIn(data, 4)));
    },
    hash: (data) => {
      const hash = hashOf(this.#load(numberIn(data, 1), numberIn(data, 3)), numberIn(data, 5));
      return this.#store(numberIn(data, 2), word(hash % numberIn(data, 4)));
    },
    byteorder: (data) => {
      assert.equal(numberIn(data, 5), 4);
      const bytes = this.#load(numberIn(data, 1), numberIn(data, 4));
      return this.#store(numberIn(data, 2), bytes.swap32());
    },
    bitwise: (data) => {
      const [mask, flipped] = [required(data, 4, 1), required(data, 5, 1)];
      const bytes = this.#load(numberIn(data, 1), numberIn(data, 3));
      assert.deepEqual([mask.length, flipped.length], [bytes.length, bytes.length], "EINVAL");
      const result = bytes.map((byte, at) => (byte & mask[at]!) ^ flipped[at]!);
      return this.#store(numberIn(data, 2), result);
    },
    cmp: (data) => {
      const order = this.#compare(numberIn(data, 1), required(data, 3, 1));
      const results = [order === 0, order !== 0, order < 0, order <= 0, order > 0, order >= 0];
      return results[numberIn(data, 2)]!;
    },
    range: (data) => {
      const orderTo = (type: number) => this.#compare(numberIn(data, 1), required(data, type, 1));
      return (orderTo(3) >= 0 && orderTo(4) <= 0) === (numberIn(data, 2) === 0);
    },
    dup: (data) => {
      if (this.effects.copy) (this.effects.earlierCopies ??= []).push(this.effects.copy);
      const isLowered = this.#hook === "prerouting" || this.#hook === "input";
      const ttl = this.fields.ttl - (isLowered ? 1 : 0);
      this.effects.copy = { to: this.#addressAt(numberIn(data, 1)), ttl };
      return true;
    },
    nat: (data) => {
      assert.deepEqual([numberIn(data, 1), numberIn(data, 2)], [1, this.#table.family], "DNAT");
      const port = this.#load(numberIn(data, 5), 2).readUInt16BE();
      this.effects.dnat = { address: this.#addressAt(numberIn(data, 3)), port };
      return { code: acceptCode };
    },
    masq: (data) => {
      this.effects.masquerade = numberIn(data, 1);
      return { code: acceptCode };
    },
  };

  #payload(data: Buffer): boolean {
    const header = [undefined, this.#network, this.#transport][numberIn(data, 2)]!;
    const [offset, length] = [numberIn(data, 3), numberIn(data, 4)];
    if (offset + length > header.length) return false;
    const field = header.subarray(offset, offset + length);
    if (has(data, 1)) return this.#store(numberIn(data, 1), field);
    const value = this.#load(numberIn(data, 5), length);
    if (has(data, 6) && numberIn(data, 6) === 1) {
      const at = numberIn(data, 7);
      const others = (~header.readUInt16BE(at) & 0xffff) + internetChecksum(field);
      header.writeUInt16BE(internetChecksum(value, others), at);
    }
    field.set(value);
    return true;
  }

  #meta(data: Buffer): boolean {
    const key = numberIn(data, 2);
    if (has(data, 3)) {
      assert.equal(key, 3, "NFT_META_MARK");
      this.#mark = this.#load(numberIn(data, 3), 4).readUInt32LE();
      return true;
    }
    const { from = "eth0", to = "eth0", protocol = "TCP" } = this.#packet;
    const icmp = this.#isIpv4 ? 1 : 58;
    const values: Record<number, Uint8Array> = {
      3: word(this.#mark),
      6: Buffer.from(from.padEnd(16, "\0")),
      7: Buffer.from(to.padEnd(16, "\0")),
      16: Uint8Array.of(protocol === "ICMP" ? icmp : protocols[protocol]),
    };
    return this.#store(numberIn(data, 1), values[key]!);
  }

  #conntrack(data: Buffer): boolean {
    const { state = "new", isConfirmed = state === "established" } = this.#packet;
    const key = numberIn(data, 2);
    if (key === 0) return this.#store(numberIn(data, 1), word(stateBits[state]));
    if (state === "invalid" || state === "untracked") return false;
    if (has(data, 4)) {
      assert.equal(key, 3, "NFT_CT_MARK");
      this.#connectionMark = this.#load(numberIn(data, 4), 4).readUInt32LE();
      return true;
    }
    const values: Record<number, Uint8Array> = {
      1: Uint8Array.of(Number(this.#packet.isReply === true)),
      2: word(Number(isConfirmed) * confirmedBit + (this.#packet.isTranslated ? dnatBit : 0)),
      3: word(this.#connectionMark),
    };
    return this.#store(numberIn(data, 1), values[key]!);
  }

  #lookUp(data: Buffer): Verdict | boolean {
    const name = textIn(data, 1);
    const set = this.#table.setLayouts.get(name)!;
    const element = this.#table.elementOf(name, this.#load(numberIn(data, 2), set.keyBytes));
    if (has(data, 5) && numberIn(data, 5) === 1) return element === undefined;
    if (element === undefined) return false;
    if (set.statement === "counter") this.#count(name);
    if (!has(data, 3)) return true;
    if (numberIn(data, 3) === 0) return verdictIn(required(element, 2));
    return this.#store(numberIn(data, 3), required(element, 2, 1));
  }

  #count(name: string): true {
    (this.effects.counted ??= []).push(name);
    return true;
  }

  #addressAt(register: number): string {
    return addressIn(this.#load(register, this.#isIpv4 ? 4 : 16));
  }

  #compare(register: number, bytes: Buffer): number {
    return this.#load(register, bytes.length).compare(bytes);
  }

  /** NFT_REG_1 to NFT_REG_4 have 16 bytes each. The 16 from NFT_REG32_00 on are the same memory in pieces of 4. */
  #offsetOf(register: number, length: number): number {
    assert.ok(Number.isInteger(register) && (register <= 4 || register >= 8), "ERANGE");
    const offset = register <= 4 ? (register - 1) * 16 : (register - 8) * 4;
    assert.ok(length > 0 && offset >= 0 && offset + length <= 64, "ERANGE");
    return offset;
  }

  #load(register: number, length: number): Buffer {
    const offset = this.#offsetOf(register, length);
    assert.ok(!this.#written.subarray(offset, offset + length).includes(0), "ENODATA");
    return Buffer.from(this.#registers.subarray(offset, offset + length));
  }

  #store(register: number, bytes: Uint8Array): true {
    const offset = this.#offsetOf(register, bytes.length);
    const end = offset + Math.ceil(bytes.length / 4) * 4;
    this.#registers.fill(0, offset, end).set(bytes, offset);
    this.#written.fill(1, offset, end);
    return true;
  }
}

export class RunningTable extends FakeTable {
  name = "";
  /** NFPROTO_IPV4 is 2, and NFPROTO_IPV6 is 10. */
  family = 0;
  /** The table ends with the socket that made it. */
  isOwned = false;
  readonly setLayouts = new Map<string, KernelSet>();
  /** The chains that have a hook. */
  readonly hooks = new Map<string, { type: string; hook: TableHook; priority: number }>();
  #nowMs = 0;
  /** By set and key. */
  readonly #expiries = new Map<string, number>();
  /** By rule. */
  readonly #buckets = new WeakMap<Buffer, { tokens: number; atMs: number }>();
  /** The most elements that rules can add to a set. */
  maxLearned = 65_535;

  override apply(messages: readonly Uint8Array[]): void {
    for (const message of netlinkMessagesIn(Buffer.concat(messages))) {
      const [type, body] = [message[4]!, bodyOf(message)];
      assert.equal(message[5], 10, "NFNL_SUBSYS_NFTABLES");
      if (type === 0) [this.name, this.family] = [textIn(body, 1), message[16]!];
      assert.deepEqual([textIn(body, 1), message[16]], [this.name, this.family], "ENOENT");
      if (type === 6) assert.equal(message.readUInt16LE(6), 0xc01, "a rule is appended");
      super.apply([message]);
      this.#record(type, body);
    }
  }

  override remove(): void {
    super.remove();
    this.setLayouts.clear();
    this.hooks.clear();
    this.#expiries.clear();
  }

  /** Lets the time of elements with a timeout pass. */
  advance(ms: number): void {
    this.#nowMs += ms;
  }

  elementOf(set: string, key: Uint8Array): Buffer | undefined {
    const hex = Buffer.from(key).toString("hex");
    const expiry = this.#expiries.get(`${set} ${hex}`) ?? Infinity;
    return this.#nowMs < expiry ? this.sets.get(set)!.get(hex) : undefined;
  }

  /** False: the set is full. A timeout of 0 removes the key. */
  learn(name: string, key: Buffer, timeoutMs: number): boolean {
    const [set, hex] = [this.sets.get(name)!, key.toString("hex")];
    if (timeoutMs === 0) return (set.delete(hex), true);
    if (set.size >= this.maxLearned)
      for (const old of set.keys())
        if (this.#expiries.get(`${name} ${old}`)! <= this.#nowMs) set.delete(old);
    if (!set.has(hex) && set.size >= this.maxLearned) return false;
    set.set(hex, key);
    this.#expiries.set(`${name} ${hex}`, this.#nowMs + timeoutMs);
    return true;
  }

  takeToken(rule: Buffer, perSecond: number): boolean {
    const { tokens = perSecond, atMs = this.#nowMs } = this.#buckets.get(rule) ?? {};
    const now = Math.min(perSecond, tokens + ((this.#nowMs - atMs) * perSecond) / 1000);
    this.#buckets.set(rule, { tokens: now >= 1 ? now - 1 : now, atMs: this.#nowMs });
    return now >= 1;
  }

  /** Runs the chains of a hook by priority, or only the one that is named. */
  run(hook: TableHook, packet: TestPacket, onlyChain?: string): PacketOutcome {
    if (this.handle === undefined) return { verdict: "accept" };
    const passage = new Passage(this, hook, packet);
    const before: Record<string, unknown> = passage.fields;
    const chains = [...this.hooks]
      .filter(([, place]) => place.hook === hook)
      .sort(([, left], [, right]) => left.priority - right.priority)
      .map(([chain]) => chain);
    for (const chain of onlyChain === undefined ? chains : [onlyChain])
      if (passage.through(chain) === dropCode) return { verdict: "drop", ...passage.effects };
    const changes = Object.entries(passage.fields).filter(([key, now]) => now !== before[key]);
    return { verdict: "accept", ...passage.effects, ...Object.fromEntries(changes) };
  }

  #record(type: number, body: Buffer): void {
    if (type === 0) this.isOwned = has(body, 2) && numberIn(body, 2) === 2;
    if (type === 3 && has(body, 4)) {
      const place = { hook: hooks[numberIn(body, 4, 1)]!, priority: numberIn(body, 4, 2) | 0 };
      this.hooks.set(textIn(body, 3), { type: textIn(body, 7), ...place });
    }
    if (type === 6) this.#checkRule(required(body, 4));
    if (type === 9) this.#addSet(body);
    if (type === 12)
      for (const [, element] of attributesIn(required(body, 3)))
        this.#addElement(textIn(body, 2), element);
  }

  #checkRule(rule: Buffer): void {
    const steps = stepsIn(rule);
    assert.ok(steps.length > 0 && steps.length <= maxSteps, "EINVAL");
    for (const [name, data] of steps) {
      if (name === "immediate" && numberIn(data, 1) === 0) this.#checkVerdict(required(data, 2));
      if (name !== "lookup") continue;
      const set = this.setLayouts.get(textIn(data, 1)) ?? assert.fail(`ENOENT: ${textIn(data, 1)}`);
      assert.ok(!has(data, 3) || (set.flags & 8) !== 0, "EINVAL: the set is no map");
    }
  }

  #checkVerdict(data: Buffer): void {
    const { chain } = verdictIn(data);
    assert.ok(chain === undefined || this.chains.has(chain), `ENOENT: ${chain}`);
  }

  #addSet(body: Buffer): void {
    assert.notEqual(textIn(body, 2), "", "EINVAL");
    assert.ok(has(body, 10), "EINVAL: a set needs an id");
    this.setLayouts.set(textIn(body, 2), {
      flags: numberIn(body, 3),
      keyType: numberIn(body, 4),
      keyBytes: numberIn(body, 5),
      ...(has(body, 6) && { valueType: numberIn(body, 6) }),
      ...(has(body, 7) && { valueBytes: numberIn(body, 7) }),
      ...(has(body, 11) && { timeoutMs: Number(required(body, 11).readBigUInt64BE()) }),
      ...(has(body, 17) && { statement: textIn(body, 17, 1) }),
    });
  }

  #addElement(name: string, element: Buffer): void {
    const set = this.setLayouts.get(name)!;
    const key = required(element, 1, 1);
    assert.equal(key.length, set.keyBytes, `EINVAL: a key of ${name}`);
    assert.equal(has(element, 2), (set.flags & 8) !== 0, `EINVAL: a value of ${name}`);
    if (set.valueType === 0xffff_ff00) this.#checkVerdict(required(element, 2));
    else assert.equal(attributeIn(element, 2, 1)?.length, set.valueBytes, `EINVAL: ${name}`);
    const timeout = attributeIn(element, 4)?.readBigUInt64BE();
    assert.ok(timeout === undefined || (set.flags & 0x10) !== 0, `EINVAL: a timeout in ${name}`);
    this.#expiries.set(`${name} ${key.toString("hex")}`, this.#nowMs + Number(timeout ?? Infinity));
  }
}
