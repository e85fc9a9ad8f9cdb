/**
 * Answers ARP requests and neighbour solicitations in the kernel, with the program of `src/protocols/bpf`. Packet sockets receive
 * only the frames that it does not answer. So both can run together, and no request is answered twice.
 */

import assert from "node:assert";
import {
  addressKey,
  addressValue,
  answersOf,
  dropsOf,
  heartbeatValue,
  interfaceSlots,
  interfaceKey,
  interfaceValue,
  type KernelDropReason,
  type KernelInterface,
  mapShapes,
  type MapUse,
  responderProgram,
} from "../../protocols/bpf/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { InterfaceSet } from "../../protocols/layer2/index.ts";
import { BpfMap, MapFullError } from "./bpf-map.ts";
import {
  attachToIngress,
  type BpfProgram,
  loadProgram,
  mustHaveTcx,
  type TcxLink,
} from "./bpf-program.ts";
import { monotonicNs } from "../process/index.ts";

/** The maximum validity of a heartbeat. */
export const defaultHeartbeatLimitMs = 3000;
const defaultMaxAddresses = 65_536;
/**
 * The number of clients whose MAC address is stored, which takes some 0.3 MB. A changed MAC address of further clients
 * is not noticed.
 */
const maxSenders = 4096;
const onlyElement = new Uint8Array(4);
const allBits = (1n << BigInt(interfaceSlots)) - 1n;

export interface KernelResponderOptions {
  /** The maximum validity of a heartbeat; default 3000 ms. */
  readonly heartbeatLimitMs?: number;
  /** The maximum number of announced addresses of each family; default 65,536. */
  readonly maxAddresses?: number;
}

/** An interface on which ARP is answered, and also solicitations if it has a link-local address. */
export type AnsweringLink = KernelInterface & { readonly name: string };

/** An interface on which the kernel cannot answer, so the process does. */
export interface InterfaceError {
  readonly name: string;
  readonly error: Error;
}

interface Attachment {
  on: AnsweringLink;
  /** The bit of this interface in the values of addresses. */
  readonly slot: number;
  /** Absent until the program is attached. */
  link?: TcxLink;
}

interface Announced {
  readonly ip: IpAddress;
  readonly text: string;
  interfaces: InterfaceSet;
  /** The interfaces in the kernel's maps. */
  bits: bigint;
}

type Maps = Readonly<Record<MapUse, BpfMap>>;

/**
 * Begins to answer as soon as there are interfaces and addresses. It ends when `beat` is not called any more, and with
 * the process. Every method throws `BpfError` if the kernel refuses a necessary call; the caller must then close the
 * responder.
 */
export class KernelResponder {
  readonly #maps: Maps;
  readonly #program: BpfProgram;
  /** By interface index. */
  readonly #attachments = new Map<number, Attachment>();
  /** By the key in the map, as text. */
  readonly #announced = new Map<string, Announced>();
  /** The numbers of answers from map entries that were removed, by the text of the address. */
  readonly #earlierAnswers = new Map<string, number>();

  readonly #heartbeatLimitMs: number;
  /** The slots and interfaces for which the addresses in the kernel were written; undefined if some have changed. */
  #slotsFollowed: string | undefined;

  private constructor(maps: Maps, program: BpfProgram, heartbeatLimitMs: number) {
    this.#maps = maps;
    this.#program = program;
    this.#heartbeatLimitMs = heartbeatLimitMs;
  }

  /** Throws `BpfError` if the kernel or the capabilities do not allow it. Then the process must answer alone. */
  static open(options: KernelResponderOptions = {}): KernelResponder {
    const maps = openMaps(options.maxAddresses ?? defaultMaxAddresses);
    const { heartbeatLimitMs = defaultHeartbeatLimitMs } = options;
    try {
      const program = openProgram(maps, heartbeatLimitMs);
      const responder = new KernelResponder(maps, program, heartbeatLimitMs);
      responder.beat();
      return responder;
    } catch (error) {
      closeMaps(maps);
      throw error;
    }
  }

  /**
   * Reports that the speaker is alive. The kernel answers for this time from now on, which is the limit by default and
   * at most.
   */
  beat(holdsMs: number = this.#heartbeatLimitMs): void {
    const missingMs = Math.max(0, this.#heartbeatLimitMs - holdsMs);
    // The program knows only the limit. A shorter validity is written as an earlier heartbeat.
    const beganNs = monotonicNs() - BigInt(Math.round(missingMs * 1e6));
    this.#maps.heartbeat.set(onlyElement, heartbeatValue(beganNs));
  }

  /**
   * Takes the current interfaces, and applies all differences: new, removed and renamed interfaces, and changed MAC
   * addresses. Returns the interfaces on which the process must answer until the next call.
   */
  setInterfaces(interfaces: readonly AnsweringLink[]): InterfaceError[] {
    const wanted = new Map(interfaces.map((on) => [on.index, on]));
    for (const [index, { link }] of this.#attachments) {
      if (!wanted.has(index) || link?.isAttached() !== true) this.#leave(index);
    }
    const withoutSlot = interfaces.filter((on) => !this.#takeSlot(on));
    this.#followSlots();
    const errors = interfaces.flatMap((on) => this.#attach(on) ?? []);
    return [...errors, ...withoutSlot.map(({ name }) => ({ name, error: noSlot() }))];
  }

  /**
   * Answers for the address on exactly these interfaces from now on. Throws `MapFullError` if there is no room for it;
   * then the process must answer for it.
   */
  announce(ip: IpAddress, interfaces: InterfaceSet): void {
    const bits = this.#bitsOf(interfaces);
    const known = this.#announced.get(keyText(addressKey(ip)));
    if (known?.bits === bits) {
      known.interfaces = interfaces;
      return;
    }
    this.withdraw(ip);
    const text = formatAddress(ip);
    const key = addressKey(ip);
    try {
      this.#mapOf(ip).set(key, addressValue(bits));
    } catch (error) {
      if (!(error instanceof MapFullError)) throw error;
      throw new MapFullError(`${text} is answered by user space only: ${error.message}`);
    }
    this.#announced.set(keyText(key), { ip, text, interfaces, bits });
  }

  /** Stops answering for the address at once. */
  withdraw(ip: IpAddress): void {
    const key = addressKey(ip);
    const known = this.#announced.get(keyText(key));
    if (known === undefined) return;
    this.#announced.delete(keyText(key));
    const value = this.#mapOf(ip).take(key);
    if (value !== undefined) addTo(this.#earlierAnswers, known.text, answersOf(value));
  }

  /** Forgets the answers for a withdrawn address, by its canonical text. */
  forgetAnswers(text: string): void {
    this.#earlierAnswers.delete(text);
  }

  /**
   * The number of answered requests by the canonical text of the address, also for addresses that were withdrawn
   * (L2-144). Each counts as a request received and a response sent, because the kernel does not report when the queue
   * of the link is full.
   */
  answers(): ReadonlyMap<string, number> {
    const answers = new Map(this.#earlierAnswers);
    for (const map of [this.#maps.ipv4, this.#maps.ipv6]) {
      map.visit((key, value) => {
        const known = this.#announced.get(keyText(key));
        if (known !== undefined) addTo(answers, known.text, answersOf(value));
      });
    }
    return answers;
  }

  /** The number of ARP requests and solicitations that were passed on, by reason, since the responder was opened. */
  drops(): Readonly<Record<KernelDropReason, number>> {
    const value = this.#maps.drops.get(onlyElement);
    assert(value !== undefined, "an array has all its elements");
    return dropsOf(value);
  }

  /** Detaches the program from all interfaces at once. */
  close(): void {
    for (const { link } of this.#attachments.values()) link?.close();
    this.#attachments.clear();
    this.#program.close();
    closeMaps(this.#maps);
  }

  /**
   * Before a slot gets another interface, all addresses that are announced on the former one must be changed. The
   * interfaces of pods do not matter here, although they change all the time. So thousands of addresses are checked
   * only if an interface in use has changed.
   */
  #followSlots(): void {
    const slots = [...this.#attachments.values()].map(({ slot, on }) => `${slot} ${on.name}`);
    const text = slots.sort().join("\n");
    if (text === this.#slotsFollowed) return;
    const announced = [...this.#announced.values()];
    for (const { ip, interfaces } of announced) this.announce(ip, interfaces);
    this.#slotsFollowed = text;
  }

  #leave(index: number): void {
    this.#attachments.get(index)?.link?.close();
    this.#attachments.delete(index);
    this.#slotsFollowed = undefined;
    this.#maps.interfaces.take(interfaceKey(index));
  }

  /** Gives the interface a bit, or keeps the one that it has. Returns false if no bit is free. */
  #takeSlot(on: AnsweringLink): boolean {
    const known = this.#attachments.get(on.index);
    if (known !== undefined) {
      known.on = on;
      return true;
    }
    const taken = new Set([...this.#attachments.values()].map(({ slot }) => slot));
    for (let slot = 0; slot < interfaceSlots; slot++) {
      if (taken.has(slot)) continue;
      this.#attachments.set(on.index, { on, slot });
      return true;
    }
    return false;
  }

  /** The entry is replaced atomically, so an answer contains the old or the new MAC address. */
  #attach(on: AnsweringLink): InterfaceError | undefined {
    const attachment = this.#attachments.get(on.index);
    if (attachment === undefined) return undefined;
    this.#maps.interfaces.set(interfaceKey(on.index), interfaceValue(on, attachment.slot));
    try {
      attachment.link ??= attachToIngress(this.#program, on);
      return undefined;
    } catch (error) {
      this.#leave(on.index);
      return { name: on.name, error: error as Error };
    }
  }

  #bitsOf(interfaces: InterfaceSet): bigint {
    if (interfaces === "all") return allBits;
    let bits = 0n;
    for (const { on, slot } of this.#attachments.values()) {
      if (interfaces.has(on.name)) bits |= 1n << BigInt(slot);
    }
    return bits;
  }

  #mapOf(ip: IpAddress): BpfMap {
    return ip.family === 4 ? this.#maps.ipv4 : this.#maps.ipv6;
  }
}

function openMaps(maxAddresses: number): Maps {
  const sizes: Record<MapUse, number> = {
    interfaces: interfaceSlots,
    ipv4: maxAddresses,
    ipv6: maxAddresses,
    senders: maxSenders,
    drops: 1,
    heartbeat: 1,
  };
  const maps: Partial<Record<MapUse, BpfMap>> = {};
  try {
    for (const use of Object.keys(sizes) as MapUse[]) {
      maps[use] = new BpfMap(mapShapes[use], sizes[use]);
    }
  } catch (error) {
    closeMaps(maps);
    throw error;
  }
  return maps as Maps;
}

function openProgram(maps: Maps, heartbeatLimitMs: number): BpfProgram {
  const fds = Object.entries(maps).map(([use, { fd }]) => [use, fd]);
  const instructions = responderProgram({
    maps: Object.fromEntries(fds) as Record<MapUse, number>,
    heartbeatLimitNs: BigInt(heartbeatLimitMs) * 1_000_000n,
  });
  const program = loadProgram(instructions, "l2_responder");
  try {
    mustHaveTcx(program);
  } catch (error) {
    program.close();
    throw error;
  }
  return program;
}

function closeMaps(maps: Partial<Maps>): void {
  for (const map of Object.values(maps)) map.close();
}

/** The families have different lengths, so no two addresses have the same text. */
function keyText(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1");
}

function addTo(counts: Map<string, number>, text: string, more: number): void {
  counts.set(text, (counts.get(text) ?? 0) + more);
}

function noSlot(): Error {
  return new Error(
    `the kernel answers on ${interfaceSlots} interfaces at most: exclude interfaces that lead to no ` +
      "client (announcedInterfacesToExclude), or leave the rest to user space",
  );
}
