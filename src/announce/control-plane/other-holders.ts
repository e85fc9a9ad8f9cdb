/** Remembers which machines answer ARP or NDP for the address, and which members have left the ring as its owner (CP-13, CP-19). */
import type { MacAddress } from "../../protocols/ip/index.ts";
import { hasFault, type PodMember } from "./pod-report.ts";

/** How long a node keeps the address without its pod. Without a successor it waits even for a slow pull of an image. */
export const lifetimesMs = { usual: 60_000, withoutSuccessor: 600_000 } as const;

export type FormerOwner = PodMember & { readonly leftMs: number };

/** Anybody on the link can send answers. */
const maxMacs = 64;

export class OtherHolders {
  /** The pods that are heard and are no members. */
  strangers: readonly PodMember[] = [];
  /** The last answer of each MAC address. */
  readonly #answeredMs = new Map<MacAddress, number>();
  /** Those that answer for this node's own address too. They stand for all machines, as a router with proxy ARP does. */
  readonly #proxies = new Set<MacAddress>();
  /** The latest last. */
  #formerOwners: readonly FormerOwner[] = [];
  #members: readonly PodMember[] = [];

  /** The one that may still have the address without its pod. */
  get lastOwner(): FormerOwner | undefined {
    return this.#formerOwners.at(-1);
  }

  /** All living members, with this one. */
  setMembers(members: readonly PodMember[], nowMs: number): void {
    const isGone = ({ name }: PodMember): boolean => members.every((other) => other.name !== name);
    const left = this.#members.filter((member) => member.term !== undefined && isGone(member));
    this.#formerOwners = [
      ...this.#formerOwners.filter(
        (former) => isGone(former) && nowMs - former.leftMs < lifetimesMs.withoutSuccessor,
      ),
      ...left.map((member) => ({ ...member, leftMs: nowMs })),
    ];
    this.#members = members;
    for (const member of members)
      if (!hasFault(member, "foreign")) for (const mac of member.macs) this.#answeredMs.delete(mac);
  }

  /** Returns whether a machine has answered that is not known to. */
  sighted(mac: MacAddress, isForOwnAddress: boolean, nowMs: number): boolean {
    const member = this.#members.find(({ macs }) => macs.includes(mac));
    if (member && !hasFault(member, "foreign")) return false;
    if (isForOwnAddress && this.#proxies.size < maxMacs) this.#proxies.add(mac);
    if (this.#proxies.has(mac)) {
      this.#answeredMs.delete(mac);
      return false;
    }
    const wasKnown = this.#answeredMs.delete(mac);
    this.#answeredMs.set(mac, nowMs);
    if (this.#answeredMs.size > maxMacs)
      this.#answeredMs.delete(this.#answeredMs.keys().next().value!);
    return !wasKnown;
  }

  /** The machines that have answered after this time. */
  answeredAfter(sinceMs: number): MacAddress[] {
    return [...this.#answeredMs].flatMap(([mac, atMs]) => (atMs > sinceMs ? mac : []));
  }

  /**
   * The same without former owners, for which TCP decides: virtual switches and EVPN answer ARP for machines that are off.
   * The pod of an earlier release does not tell its MAC address, so any answer may be for its node.
   */
  unknownAfter(sinceMs: number): MacAddress[] {
    const { lastOwner } = this;
    if (lastOwner?.macs.length === 0 && sinceMs - lastOwner.leftMs < lifetimesMs.usual) return [];
    // A former owner may be back as the owner of another ring.
    const isRival = (mac: MacAddress): boolean =>
      this.strangers.some(({ term, macs }) => term !== undefined && macs.includes(mac));
    return this.answeredAfter(sinceMs).filter((mac) => isRival(mac) || !this.formerOwnerWith(mac));
  }

  formerOwnerWith(mac: MacAddress): FormerOwner | undefined {
    return this.#formerOwners.find(({ macs }) => macs.includes(mac));
  }
}
