/** The MAC addresses that answer for each node's own addresses, by interface. An owner is recognised by them. */
import type { MacAddress } from "../../protocols/ip/index.ts";
import type { AddressAnswer } from "./check-result.ts";

/** Time for which an answer is valid; then the node is asked again. */
const freshMs = 60_000;
/** Shortest pause before the node is asked again after an unexpected answer, as it may own many addresses. */
const againMs = 1000;
/** More machines answer for one address only if answers are forged. */
const maxMacs = 8;

type ByInterface = Map<string, Set<MacAddress>>;

interface Known {
  readonly askedMs: number;
  readonly current: ByInterface;
  /** The last answers to earlier requests, on each interface. */
  readonly before: ByInterface;
  /** Interfaces on which the node has ever answered. */
  readonly seenOn: Set<string>;
}

const none: ReadonlySet<MacAddress> = new Set();

export class NodeMacs {
  readonly #windowMs: number;
  readonly #known = new Map<string, Known>();

  /** `windowMs`: time in which answers are accepted. */
  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Whether the node is to be asked before its addresses are judged. `isDoubted`: the last answer was unexpected. */
  isDue(node: string, nowMs: number, isDoubted: boolean): boolean {
    const askedMs = this.#known.get(node)?.askedMs ?? Number.NEGATIVE_INFINITY;
    return nowMs - askedMs >= (isDoubted ? againMs : freshMs);
  }

  asked(node: string, nowMs: number): void {
    const known = this.#known.get(node);
    const before: ByInterface = new Map([...(known?.before ?? []), ...(known?.current ?? [])]);
    const seenOn = known?.seenOn ?? new Set();
    this.#known.set(node, { askedMs: nowMs, current: new Map(), before, seenOn });
  }

  /**
   * Takes an answer to an open request. Unsolicited messages do not count, since any machine could pretend to be the
   * node with them.
   */
  addAnswer(node: string, { on, mac }: AddressAnswer, nowMs: number): void {
    const known = this.#known.get(node);
    if (known === undefined || nowMs - known.askedMs > this.#windowMs) return;
    const macs = known.current.get(on) ?? new Set();
    if (macs.size < maxMacs) macs.add(mac);
    known.current.set(on, macs);
    known.seenOn.add(on);
  }

  /** Whether the node has answered on this interface since it has its current addresses. */
  wasSeenOn(node: string, on: string): boolean {
    return this.#known.get(node)?.seenOn.has(on) ?? false;
  }

  /** The MAC addresses that answer now. While answers are accepted, those to the previous request count too. */
  of(node: string, on: string, nowMs: number): ReadonlySet<MacAddress> {
    const known = this.#known.get(node);
    if (known === undefined) return none;
    const current = known.current.get(on) ?? none;
    if (nowMs - known.askedMs >= this.#windowMs) return current;
    return new Set([...current, ...(known.before.get(on) ?? none)]);
  }

  /** The same. If the node does not answer now, the MAC addresses from its last answers. */
  known(node: string, on: string, nowMs: number): ReadonlySet<MacAddress> {
    const now = this.of(node, on, nowMs);
    return now.size > 0 ? now : (this.#known.get(node)?.before.get(on) ?? none);
  }

  /** The node with the MAC address; undefined: not known. */
  nodeWith(mac: MacAddress): string | undefined {
    for (const [node, { current, before }] of this.#known) {
      for (const macs of [...current.values(), ...before.values()]) {
        if (macs.has(mac)) return node;
      }
    }
    return undefined;
  }

  forget(node: string): void {
    this.#known.delete(node);
  }
}
