/**
 * Address conflicts: other machines that use addresses of this node (RFC 5227 section 2.4). Each machine is reported
 * once for each address and kind of use, and the conflict ends after a time of silence. The number of machines is
 * limited, as anyone can forge frames.
 */
import type { MacAddress } from "../../protocols/ip/index.ts";

/** How another machine uses the address. `instead`: it answers, and the owner does not. */
export type ForeignUseKind = "answers" | "instead" | "claims" | "uses" | "probes";

/** Another machine that uses an address, as it is reported. */
export interface Conflict {
  readonly ip: string;
  readonly mac: MacAddress;
  /** The interface of this node that received the frame. */
  readonly on: string;
  readonly kind: ForeignUseKind;
}

/** A frame or an answer by which another machine uses an address of this node. */
export interface ForeignUse extends Conflict {
  readonly nowMs: number;
  /**
   * `twice`: the wire check received several answers, so it is no handover. `anew`: the same, but after the conflict
   * had ended or with another kind of use, so it is reported again.
   */
  readonly confirmed: "no" | "twice" | "anew";
  /** The MAC address is that of a metallb-ts speaker, whose frames may arrive for a moment without a conflict. */
  readonly isMember: boolean;
}

export type ConflictChange =
  | { readonly kind: "reported"; readonly conflict: Conflict }
  /** No frame for minutes. */
  | { readonly kind: "over"; readonly conflict: Conflict };

interface Known {
  conflict: Conflict;
  /** Time of the first frame that no handover explains. */
  firstMs: number;
  lastMs: number;
  isMember: boolean;
  isReported: boolean;
}

/** Time in which frames of the previous or the next owner count as a handover. */
export const handoverMs = 3000;
/** A conflict ends after this silence, and not before the address was checked twice without that answer. */
const silentMs = 180_000;
const silentPeriods = 2.5;
/** Uses that were never reported are forgotten sooner. */
const doubtfulMs = 30_000;
const maxPerAddress = 8;
const maxMachines = 1000;

export class Conflicts {
  readonly #byIp = new Map<string, Map<MacAddress, Known>>();
  /** Address -> time since which this node announces it; absent: it does not. */
  readonly #ownedMs = new Map<string, number>();
  #size = 0;
  #overflow = 0;

  /** Uses that were not stored because of the limits, since the start. */
  get overflow(): number {
    return this.#overflow;
  }

  /** Called when this node begins to announce the address. */
  owned(ip: string, nowMs: number): void {
    if (!this.#ownedMs.has(ip)) this.#ownedMs.set(ip, nowMs);
  }

  /** Called when this node does not announce the address any more. */
  notOwned(ip: string): void {
    this.#ownedMs.delete(ip);
  }

  /** Forgets all uses of the address. */
  forget(ip: string): void {
    this.#size -= this.#byIp.get(ip)?.size ?? 0;
    this.#byIp.delete(ip);
  }

  /** Adds a use of an address. It takes constant time, and at most 8 machines are kept for an address. */
  addUse({ nowMs, confirmed, isMember, ...conflict }: ForeignUse): ConflictChange[] {
    const { ip, mac } = conflict;
    const ofAddress = this.#byIp.get(ip) ?? new Map<MacAddress, Known>();
    let known = ofAddress.get(mac);
    if (known === undefined) {
      if (ofAddress.size >= maxPerAddress || this.#size >= maxMachines) {
        this.#overflow++;
        return [];
      }
      known = { conflict, firstMs: nowMs, lastMs: nowMs, isMember, isReported: false };
      this.#byIp.set(ip, ofAddress.set(mac, known));
      this.#size++;
    }
    // Frames from a handover do not count as the beginning of a conflict.
    const ownedMs = this.#ownedMs.get(ip);
    if (ownedMs !== undefined && known.lastMs - ownedMs < handoverMs) known.firstMs = nowMs;
    known.lastMs = nowMs;
    known.isMember = isMember;
    if (confirmed === "no") return [];
    if (confirmed === "anew") Object.assign(known, { conflict, isReported: false });
    return this.#report(known);
  }

  /**
   * Returns conflicts that began or ended. To be called at least once a second while `isWaiting`. `periodMs`: time
   * between two checks of an address. A machine that only answers requests shows itself no more often.
   */
  tick(nowMs: number, periodMs: number): ConflictChange[] {
    const silenceLimitMs = Math.max(silentMs, silentPeriods * periodMs);
    const changes: ConflictChange[] = [];
    for (const ofAddress of this.#byIp.values()) {
      for (const known of ofAddress.values())
        changes.push(...this.#checkOne(known, nowMs, silenceLimitMs));
    }
    return changes;
  }

  /** Whether a later `tick` may return something. */
  get isWaiting(): boolean {
    return this.#size > 0;
  }

  /** Reported conflicts that are not over. */
  *reported(): IterableIterator<Conflict> {
    for (const ofAddress of this.#byIp.values()) {
      for (const { conflict, isReported } of ofAddress.values()) if (isReported) yield conflict;
    }
  }

  *reportedFor(ip: string): IterableIterator<Conflict> {
    for (const { conflict, isReported } of this.#byIp.get(ip)?.values() ?? []) {
      if (isReported) yield conflict;
    }
  }

  #checkOne(known: Known, nowMs: number, silenceLimitMs: number): ConflictChange[] {
    const { conflict, firstMs, lastMs, isReported } = known;
    const quietMs = nowMs - lastMs;
    if (quietMs >= (isReported ? silenceLimitMs : doubtfulMs)) {
      this.#remove(conflict);
      return isReported ? [{ kind: "over", conflict }] : [];
    }
    // The last frames before a withdrawal are those of the next owner, and the first ones after an announcement those
    // of the previous owner.
    const ownedMs = this.#ownedMs.get(conflict.ip);
    const isSettled = ownedMs !== undefined && lastMs - ownedMs >= handoverMs;
    // A metallb-ts speaker in a conflict goes on to send frames. Late gratuitous frames come once.
    const throughMs = known.isMember ? lastMs : nowMs;
    return !isReported && isSettled && throughMs - firstMs >= handoverMs ? this.#report(known) : [];
  }

  #report(known: Known): ConflictChange[] {
    if (known.isReported) return [];
    known.isReported = true;
    return [{ kind: "reported", conflict: known.conflict }];
  }

  #remove({ ip, mac }: Conflict): void {
    const ofAddress = this.#byIp.get(ip);
    if (ofAddress?.delete(mac) === true) this.#size--;
    if (ofAddress?.size === 0) this.#byIp.delete(ip);
  }
}
