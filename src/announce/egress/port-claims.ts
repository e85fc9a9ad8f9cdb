/**
 * Decides which block of source ports this node claims, and when it gives the block back (EGR-13). A claim is a Lease with the
 * block's number in its name, so the API server lets only one node have it.
 */
import { compareText } from "../../base/index.ts";
import type { Node } from "../../model/kube/index.ts";
import { portBlockCount } from "../../protocols/netfilter/index.ts";

export interface PortClaim {
  readonly node: string;
  readonly uid: string;
}

export type PortRequest =
  | { readonly kind: "claim"; readonly block: number }
  /** To be answered by `takeCheck`: whether the kernel still tracks a connection with a port of the block. */
  | { readonly kind: "check"; readonly block: number }
  | { readonly kind: "release"; readonly block: number; readonly uid: string };

/** A pod that is replaced on its node gets the same block again. */
const idleMs = 600_000;
/** A request whose result the watch has not shown is repeated after this time. */
const retryMs = 1000;

export class PortClaims {
  readonly #self: string;
  readonly #claims = new Map<number, PortClaim>();
  /** Claims of this node whose deletion was requested. It may take effect at any time, so they are never used again. */
  readonly #released = new Set<string>();
  /** The block that this node has used last. Its connections may still be open. */
  #last: number | undefined;
  /** The block whose Lease somebody else has deleted. The node goes on using it while it claims it again. */
  #lost: number | undefined;
  #neededMs: number;
  #isNeeded = false;
  #requested: { readonly block: number; readonly atMs: number } | undefined;

  constructor(self: string, nowMs: number, last?: number) {
    this.#self = self;
    this.#neededMs = nowMs;
    this.#last = last;
  }

  /** The block from which this node may take ports now. */
  get own(): number | undefined {
    if (this.#lost !== undefined) return this.#lost;
    const usable = this.#held().filter(({ uid }) => !this.#released.has(uid));
    return (usable.find(({ block }) => block === this.#last) ?? usable[0])?.block;
  }

  get nodes(): ReadonlyMap<number, string> {
    return new Map([...this.#claims].map(([block, { node }]) => [block, node]));
  }

  get isExhausted(): boolean {
    return this.own === undefined && this.#claims.size === portBlockCount;
  }

  /** From the watch. */
  setClaim(block: number, claim: PortClaim | undefined): void {
    const before = this.#claims.get(block);
    if (claim === undefined && this.own === block) this.#lost = block;
    else if (claim !== undefined && this.#lost === block) this.#lost = undefined;
    if (before !== undefined && before.uid !== claim?.uid) this.#released.delete(before.uid);
    if (claim === undefined) this.#claims.delete(block);
    else this.#claims.set(block, claim);
    if (this.#requested?.block === block) this.#requested = undefined;
    this.#last = this.own ?? this.#last;
  }

  /** Whether a pod with egress is on this node. */
  setNeeded(isNeeded: boolean, nowMs: number): void {
    if (isNeeded || this.#isNeeded) this.#neededMs = nowMs;
    this.#isNeeded = isNeeded;
  }

  takeCheck(block: number, hasConnections: boolean, nowMs: number): void {
    const claim = this.#claims.get(block);
    this.#requested = undefined;
    if (hasConnections) this.#neededMs = nowMs;
    else if (claim?.node === this.#self && this.#isIdle(nowMs)) this.#released.add(claim.uid);
  }

  /** To be called once all claims are known, after each change, and at `dueMs`. */
  next(nowMs: number): PortRequest | undefined {
    if (nowMs < (this.#requested?.atMs ?? -Infinity) + retryMs) return undefined;
    const request = this.#wanted(nowMs);
    this.#requested = request && { block: request.block, atMs: nowMs };
    return request;
  }

  get dueMs(): number | undefined {
    if (this.#requested !== undefined) return this.#requested.atMs + retryMs;
    return !this.#isNeeded && this.own !== undefined ? this.#neededMs + idleMs : undefined;
  }

  #wanted(nowMs: number): PortRequest | undefined {
    const { own } = this;
    if (this.#lost !== undefined) return { kind: "claim", block: this.#lost };
    if (this.#isNeeded && own === undefined) {
      const all = [this.#last ?? 0, ...Array(portBlockCount).keys()];
      const block = all.find((number) => !this.#claims.has(number));
      if (block !== undefined) return { kind: "claim", block };
    }
    const released = this.#held().find(({ uid }) => this.#released.has(uid));
    if (released !== undefined) return { kind: "release", ...released };
    return own !== undefined && this.#isIdle(nowMs) ? { kind: "check", block: own } : undefined;
  }

  #isIdle(nowMs: number): boolean {
    return !this.#isNeeded && nowMs - this.#neededMs >= idleMs;
  }

  #held(): { readonly block: number; readonly uid: string }[] {
    return [...this.#claims]
      .flatMap(([block, { node, uid }]) => (node === this.#self ? { block, uid } : []))
      .sort((a, b) => a.block - b.block);
  }
}

/**
 * For speakers that may not read Leases: the blocks of the nodes, by their age. So a new node changes nothing, but the deletion of
 * one shifts the younger ones.
 */
export function blocksByAge(nodes: ReadonlyMap<string, Node>): ReadonlyMap<string, number> {
  const keyOf = (name: string): string => `${nodes.get(name)!.metadata.creationTimestamp} ${name}`;
  const names = [...nodes.keys()].sort((a, b) => compareText(keyOf(a), keyOf(b)));
  return new Map(names.map((name, rank) => [name, rank % portBlockCount]));
}
