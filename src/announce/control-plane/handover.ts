/**
 * A move that an administrator asks for (CP-22). The owner offers the address to one member. That member passes on the segments
 * that it does not know, and then takes it. The former owner serves its open connections until they end.
 */
import { canServe, type PodMember, successorsAmong } from "./pod-report.ts";

export type MoveOutcome =
  | { readonly kind: "moved"; readonly owner: string; readonly keepsConnections: boolean }
  | { readonly kind: "not-moved"; readonly why: string };

const offerMs = 3000;
/** Clients need a moment to learn of the new owner. A kubelet keeps its connection for as long as the API server runs. */
const keepsMs = { least: 2000, most: 3_600_000 } as const;
/** As for an owner, a slow etcd ends nothing. */
const unservingMs = 5000;

export class Handover {
  offer: string | undefined;
  /** The term of the offer, and then of the connections that are kept. */
  keeps: number | undefined;
  #sinceMs = 0;
  #servedMs = 0;
  #lastKeeper: { readonly keeper: PodMember; readonly seenMs: number } | undefined;

  /** For the owner. Returns why it cannot move the address. */
  begin(
    self: PodMember,
    others: readonly PodMember[],
    to: string | undefined,
    nowMs: number,
  ): string | undefined {
    if (this.offer !== undefined) return `the address is being moved to node ${this.offer}`;
    const wanted = others.filter(({ name }) => name === (to ?? name));
    if (wanted.length === 0)
      return to === undefined
        ? "no other pod is in the ring: start one on another control plane node"
        : `no other member has the host name ${JSON.stringify(to)}: see the members in /status`;
    const serving = successorsAmong(wanted).filter(canServe);
    if (serving.length === 0)
      return `${to === undefined ? "no other node can" : `node ${to} cannot`} serve clients: correct the problem in its /status, and let other hosts reach its API port`;
    const target = serving.find(({ faults }) => faults);
    if (target === undefined)
      return `the pod of node ${serving[0]!.name} is of an earlier release: upgrade it first`;
    [this.offer, this.keeps, this.#sinceMs] = [target.name, self.term, nowMs];
    return undefined;
  }

  /** For the owner. */
  expire(nowMs: number): MoveOutcome | undefined {
    const { offer } = this;
    if (offer === undefined || nowMs - this.#sinceMs < offerMs) return undefined;
    this.end();
    return { kind: "not-moved", why: `node ${offer} has not taken the address: see its log` };
  }

  /** This node has lost the address, to `owner` if that is known. */
  released(self: PodMember, owner: PodMember | undefined, nowMs: number): MoveOutcome | undefined {
    if (this.offer === undefined) return undefined;
    const keepsConnections = owner?.passesTo === self.name;
    [this.offer, this.#sinceMs, this.#servedMs] = [undefined, nowMs, nowMs];
    if (!keepsConnections) this.end();
    if (owner === undefined) return { kind: "not-moved", why: "this node had to give it up" };
    return { kind: "moved", owner: owner.name, keepsConnections };
  }

  /** For a former owner. Returns why it stops keeping connections. A server that shuts down ends them itself, in good order. */
  review({ state }: PodMember, connections: number | undefined, nowMs: number): string | undefined {
    if (state === "ready" || state === "down") this.#servedMs = nowMs;
    const forMs = nowMs - this.#sinceMs;
    if (nowMs - this.#servedMs >= unservingMs) return `this node is ${state}`;
    if (forMs >= keepsMs.most) return "an hour is over";
    return connections === 0 && forMs >= keepsMs.least ? "the last one has ended" : undefined;
  }

  /** A keeper's pod that only stands still drops out of the ring, while its node goes on serving. */
  passesTo(self: PodMember, others: readonly PodMember[], nowMs: number): PodMember | undefined {
    const last = this.#lastKeeper;
    const isSilent = last && others.every(({ name }) => name !== last.keeper.name);
    const keeper = keeperFor(
      self,
      isSilent && nowMs - last.seenMs < unservingMs ? [...others, last.keeper] : others,
    );
    if (!isSilent || keeper !== last.keeper) this.#lastKeeper = keeper && { keeper, seenMs: nowMs };
    return keeper;
  }

  end(): void {
    this.offer = this.keeps = undefined;
  }
}

/** The member that may know a segment which this node does not. Each passes them on to an earlier term, so none goes round. */
export function keeperFor(self: PodMember, others: readonly PodMember[]): PodMember | undefined {
  const isOffered = others.some(({ offer }) => offer === self.name);
  const limit = isOffered ? Infinity : (self.keeps ?? (self.term === undefined ? 0 : Infinity));
  return others
    .filter(({ keeps }) => keeps !== undefined && keeps < limit)
    .sort((a, b) => b.keeps! - a.keeps!)[0];
}
