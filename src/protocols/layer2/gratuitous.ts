/**
 * When gratuitous ARP and unsolicited neighbour advertisements are sent. Each address is repeated for 5 s
 * (L2-130..L2-134), and thousands of addresses take turns (L2-139).
 */
import { TokenBucket } from "../../base/index.ts";
import type { Family, IpAddress } from "../ip/index.ts";
import type { AnnouncedAddresses } from "./announced-addresses.ts";

const durationMs = 5000;
export const repeatIntervalMs = 1100;
export const paceIntervalMs = 5;

export type GratuitousEvent =
  | { readonly kind: "announced"; readonly ip: IpAddress; readonly nowMs: number }
  /** Another node takes the address over. One more frame would bring its clients back, and break their connections again. */
  | { readonly kind: "handed-over"; readonly ip: IpAddress; readonly nowMs: number }
  /**
   * The interface can answer for this family from now on, its carrier is back, or its MAC address or name has changed.
   * So all its addresses are announced again.
   */
  | {
      readonly kind: "interface-came-up";
      readonly name: string;
      readonly family: Family;
      readonly nowMs: number;
    }
  /** One more round for each of these addresses, at the pace of repetitions (L2-244). */
  | { readonly kind: "refresh"; readonly ips: Iterable<IpAddress>; readonly nowMs: number }
  | { readonly kind: "repeat-timer" | "pace-timer"; readonly nowMs: number };

export type GratuitousCommand =
  /** Send the frames for the address on one interface, or on all if `on` is undefined. */
  | { readonly kind: "send"; readonly ip: IpAddress; readonly on: string | undefined }
  /** Fire "repeat-timer" once, after `repeatIntervalMs`. */
  | { readonly kind: "set-repeat-timer" }
  /** The limit is reached, and more addresses wait. Fire "pace-timer" once, after `paceIntervalMs`. */
  | { readonly kind: "set-pace-timer" };

/** An address, and the interface to send on. Undefined: all interfaces. */
interface Announcement {
  readonly ip: IpAddress;
  readonly on: string | undefined;
}

interface Repetition extends Announcement {
  endMs: number;
}

/**
 * All addresses that are announced by such frames now. One timer serves them all, and stops when there are none
 * (L2-132).
 */
export class GratuitousSchedule {
  readonly #addresses: AnnouncedAddresses;
  readonly #repeating = new Map<string, Repetition>();
  /** The waiting announcements, each address once. All first ones are sent before any repetition. */
  readonly #first = new Map<string, Announcement>();
  readonly #repetitions = new Map<string, Announcement>();
  /** The interfaces that have repetitions of their own. */
  readonly #interfaces = new Set<string>();
  readonly #budget = new TokenBucket(burstSize, 1 / tokensPerMs);
  #isPaceTimerSet = false;

  constructor(addresses: AnnouncedAddresses) {
    this.#addresses = addresses;
  }

  step(event: GratuitousEvent): GratuitousCommand[] {
    const { nowMs } = event;
    const timer = this.#take(event);
    return [...this.#sendQueued(nowMs), ...timer];
  }

  #take(event: GratuitousEvent): GratuitousCommand[] {
    switch (event.kind) {
      case "announced": {
        const { ip, nowMs } = event;
        if (!this.#isRepeating(ip, undefined)) this.#queueFirst({ ip, on: undefined });
        return this.#extend(ip, undefined, nowMs);
      }
      case "handed-over":
        this.#end(event.ip);
        return [];
      case "interface-came-up":
        return this.#interfaceCameUp(event);
      case "refresh":
        for (const ip of event.ips) this.#queueRefresh(ip);
        return [];
      case "repeat-timer":
        return this.#queueRepetitions(event.nowMs);
      default:
        this.#isPaceTimerSet = false;
        return [];
    }
  }

  /** Announces all addresses again, but only on this interface (L2-87). */
  #interfaceCameUp(
    event: Extract<GratuitousEvent, { kind: "interface-came-up" }>,
  ): GratuitousCommand[] {
    const { name, family, nowMs } = event;
    const commands: GratuitousCommand[] = [];
    for (const ip of this.#addresses.addresses(family)) {
      if (!this.#addresses.lookup(ip, name).found) continue;
      this.#queueFirst({ ip, on: name });
      const on = this.#isRepeating(ip, undefined) ? undefined : name;
      commands.push(...this.#extend(ip, on, nowMs));
    }
    return commands;
  }

  #end(ip: IpAddress): void {
    for (const on of [undefined, ...this.#interfaces]) {
      const key = keyOf(ip, on);
      for (const waiting of [this.#first, this.#repetitions]) waiting.delete(key);
      // The entry stays until the timer that it has started removes it.
      const repetition = this.#repeating.get(key);
      if (repetition !== undefined) repetition.endMs = Number.NEGATIVE_INFINITY;
    }
  }

  #queueFirst(announcement: Announcement): void {
    const key = keyOf(announcement.ip, announcement.on);
    this.#repetitions.delete(key);
    this.#first.set(key, announcement);
    if (announcement.on !== undefined) this.#interfaces.add(announcement.on);
  }

  /** An address that still waits keeps its place, so that none starves if a round takes longer than the interval. */
  #queueRefresh(ip: IpAddress): void {
    if (!this.#isRepeating(ip, undefined))
      this.#repetitions.set(keyOf(ip, undefined), { ip, on: undefined });
  }

  /** Repeats the address for another 5 s. The timer starts with the first address. */
  #extend(ip: IpAddress, on: string | undefined, nowMs: number): GratuitousCommand[] {
    const isIdle = this.#repeating.size === 0;
    this.#repeating.set(keyOf(ip, on), { ip, on, endMs: nowMs + durationMs });
    return isIdle ? [{ kind: "set-repeat-timer" }] : [];
  }

  #queueRepetitions(nowMs: number): GratuitousCommand[] {
    for (const [key, repetition] of this.#repeating) {
      if (nowMs > repetition.endMs) this.#repeating.delete(key);
      else if (!this.#first.has(key)) this.#repetitions.set(key, repetition);
    }
    if (this.#repeating.size + this.#first.size === 0) this.#interfaces.clear();
    return this.#repeating.size > 0 ? [{ kind: "set-repeat-timer" }] : [];
  }

  #sendQueued(nowMs: number): GratuitousCommand[] {
    const commands = [
      ...this.#sendSome(this.#first, 1, nowMs),
      ...(this.#first.size === 0 ? this.#sendSome(this.#repetitions, repetitionCost, nowMs) : []),
    ];
    const isWaiting = this.#first.size + this.#repetitions.size > 0;
    if (!isWaiting || this.#isPaceTimerSet) return commands;
    this.#isPaceTimerSet = true;
    return [...commands, { kind: "set-pace-timer" }];
  }

  /** Addresses that have lost their last user meanwhile are skipped (L2-134). */
  #sendSome(waiting: Map<string, Announcement>, cost: number, nowMs: number): GratuitousCommand[] {
    const commands: GratuitousCommand[] = [];
    for (const [key, { ip, on }] of waiting) {
      const isInUse = this.#addresses.userCount(ip) > 0;
      if (isInUse && !this.#budget.spend(nowMs, cost)) break;
      waiting.delete(key);
      if (isInUse) commands.push({ kind: "send", ip, on });
    }
    return commands;
  }

  #isRepeating(ip: IpAddress, on: string | undefined): boolean {
    const endMs = this.#repeating.get(keyOf(ip, on))?.endMs ?? Number.NEGATIVE_INFINITY;
    return endMs > Number.NEGATIVE_INFINITY;
  }
}

function keyOf(ip: IpAddress, on: string | undefined): string {
  return `${ip.family} ${ip.value} ${on ?? "*"}`;
}

/** This many are sent without delay, so that a few addresses are always in time. */
const burstSize = 128;
/**
 * The first frames of an address move its clients to this node. 10,000 addresses a second are 20,000 ARP or 10,000 NDP
 * frames on each interface, or some 13 Mbit/s.
 */
const tokensPerMs = 10;
/**
 * The tokens that a repetition takes. Repetitions are for clients that missed the first frames. At 2,000 a second, 2,000
 * addresses take one interval of 1100 ms.
 */
const repetitionCost = 5;
