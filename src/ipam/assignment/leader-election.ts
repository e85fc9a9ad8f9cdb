/**
 * Decides which of several controllers allocates, by a Lease (K8S-7, K8S-9 to K8S-12).
 *
 * Each write of the Lease lets its holder write other objects for two seconds, and another controller takes the Lease only
 * after three seconds without such a write. So a holder that has nothing to write need not renew, unless another controller
 * waits for its death. That one says so in an annotation. The holder then writes a longer duration into the Lease while it
 * rests, and renews that much later. No clocks of two machines are compared.
 */
import { createHash } from "node:crypto";
import { isOlderVersion, type KubeObject } from "../../model/kube/index.ts";

export interface Lease extends KubeObject {
  spec?: {
    holderIdentity?: string;
    leaseDurationSeconds?: number;
    acquireTime?: string;
    renewTime?: string;
    leaseTransitions?: number;
  };
}

/** `unguarded`: this controller may not use the Lease, and allocates as if it were the only one. */
export type ControllerRole = "undecided" | "leader" | "standby" | "unguarded";

export type LeaseRequest =
  | { readonly kind: "read" }
  /** `hold` takes or renews the Lease, and `standBy` asks its holder to keep renewing. Without a version it is created. */
  | { readonly kind: "hold" | "standBy"; readonly lease: Lease };

export type LeaseAnswer =
  /** The Lease as it is stored; undefined: there is none. */
  | { readonly kind: "stored"; readonly lease: Lease | undefined }
  /** Somebody else has changed it. */
  | { readonly kind: "conflict" }
  /** The API server would refuse the same request again, as for a missing permission. */
  | { readonly kind: "refused" }
  | { readonly kind: "failed" };

const standbyAnnotation = "metallb-ts/standby";

const minSeconds = 3;
const maxSeconds = 60;
/** Beside a standby, while there is nothing to write. It leaves three of the ten seconds of a takeover for the lists. */
const restingSeconds = 7;
/** The share of a Lease's duration, without its rest, in which its holder may begin writes. The last third is for them to arrive. */
const writingShare = 2 / 3;
const renewEveryMs = 1_000;
/** So often the holder removes the annotation, to find out whether anybody still stands by. */
const askAgainMs = 60_000;
const retryMs = 500;
const longestPauseMs = 60_000;
/** An API server that has just started refuses everything until it has read its roles. */
const passingRefusalMs = 10_000;

/** All times are monotonic milliseconds. One request is under way at a time. */
export class LeaderElection {
  readonly #name: string;
  readonly #identity: string;
  #role: ControllerRole = "undecided";
  #lease: Lease | undefined;
  #mustRead = true;
  #isWatched = true;
  /** From this time on the holder, if it is another controller, has stopped writing. */
  #freeAtMs = -Infinity;
  #mayWriteUntilMs = -Infinity;
  #renewedMs = -Infinity;
  /** The part of the last requested duration that only puts off the next renewal. It allows no writes. */
  #restMs = 0;
  #readMs = -Infinity;
  #isRenewalWanted = false;
  #askedMs = -Infinity;
  #pausedUntilMs = -Infinity;
  #lastRequestMs = 0;
  #hasWritten = false;
  #failuresInRow = 0;
  #refusedSinceMs: number | undefined;
  #wasReleased = true;

  constructor(name: string, identity: string) {
    this.#name = name;
    this.#identity = identity;
  }

  get role(): ControllerRole {
    return this.#role;
  }

  /** One failure is no news: a busy machine causes it too. */
  get isFailing(): boolean {
    return this.#failuresInRow >= 2;
  }

  /** False also for a holder that cannot renew, as none of its writes leaves. */
  get isAllocating(): boolean {
    return this.#role === "unguarded" || (this.#role === "leader" && !this.isFailing);
  }

  /** Empty if nobody holds the Lease. */
  get holder(): string {
    return this.#lease?.spec?.holderIdentity ?? "";
  }

  /** Whether the holder before did not release the Lease, so that writes of it may still be on their way (K8S-25). */
  get followsFailure(): boolean {
    return !this.#wasReleased;
  }

  /** How long to wait for the answer to a request. A connection to a dead API server must not hold up a takeover. */
  get timeoutMs(): number {
    return Math.min(Math.max(1_500, 2 * this.#lastRequestMs), 15_000);
  }

  /** Whether a write may be sent now. The request itself makes a holder at rest renew. */
  mayWrite(nowMs: number): boolean {
    if (this.#role === "unguarded") return true;
    this.#isRenewalWanted = true;
    return this.#role === "leader" && nowMs < this.#mayWriteUntilMs;
  }

  /** Takes a version from the watch; undefined: the Lease was deleted. */
  watched(lease: Lease | undefined, nowMs: number): void {
    if (lease === undefined || !isOlderVersion(lease, this.#lease)) this.#take(lease, nowMs);
  }

  /** A holder without a watch would miss the annotation, so it keeps renewing. A standby would see renewals late, so it reads. */
  watchWorks(isWatched: boolean): void {
    this.#isWatched = isWatched;
  }

  /** The request to send now, or the time at which to ask again. `timestamp` is the time of day, for readers of the Lease. */
  next(nowMs: number, timestamp: string): LeaseRequest | number {
    if (nowMs < this.#pausedUntilMs) return this.#pausedUntilMs;
    if (this.#mustRead) return { kind: "read" };
    const dueMs = this.#holdDueMs();
    if (nowMs >= dueMs) return this.#hold(nowMs, timestamp);
    const lease = this.#lease;
    if (this.#isHolder() || lease === undefined) return dueMs;
    if (!hasStandby(lease)) return { kind: "standBy", lease: withStandby(lease, this.#identity) };
    const readDueMs = this.#isWatched ? Infinity : this.#readMs + renewEveryMs;
    return nowMs >= readDueMs ? { kind: "read" } : Math.min(dueMs, readDueMs);
  }

  answered(request: LeaseRequest, answer: LeaseAnswer, sentMs: number, nowMs: number): void {
    if (request.kind === "read") this.#readMs = nowMs;
    // A rest counts from the last renewal that is known to have arrived.
    else if (request.kind === "hold" && answer.kind !== "stored") this.#restMs = 0;
    // A read that works says nothing about writes.
    if (request.kind !== "read" || answer.kind === "failed") {
      this.#lastRequestMs = nowMs - sentMs;
      this.#failuresInRow = answer.kind === "failed" ? this.#failuresInRow + 1 : 0;
    }
    this.#mustRead = answer.kind !== "stored";
    if (answer.kind === "failed") this.#pausedUntilMs = sentMs + retryMs;
    if (answer.kind === "refused") this.#onRefused(request, nowMs);
    if (answer.kind !== "stored") return;
    // A read counts even if its version is lower, as after a restore of etcd.
    if (request.kind === "read") return this.#take(answer.lease, nowMs);
    this.#onWritten(request, answer.lease, sentMs, nowMs);
  }

  #onWritten(
    request: Extract<LeaseRequest, { lease: Lease }>,
    stored: Lease | undefined,
    sentMs: number,
    nowMs: number,
  ): void {
    this.#hasWritten = true;
    this.#refusedSinceMs = undefined;
    this.watched(stored, nowMs);
    if (request.kind !== "hold" || !this.#isHolder()) return;
    this.#role = "leader";
    this.#renewedMs = sentMs;
    this.#mayWriteUntilMs = sentMs + this.#writingMsOf(request.lease);
  }

  #writingMsOf(requested: Lease): number {
    return (durationMsOf(requested) - this.#restMs) * writingShare;
  }

  /** Ends all writing. Returns the Lease without a holder, if this controller holds it. */
  resign(): Lease | undefined {
    this.#mayWriteUntilMs = -Infinity;
    const lease = this.#lease;
    if (lease === undefined || !this.#isHolder()) return undefined;
    return { ...lease, spec: { ...lease.spec, holderIdentity: "" } };
  }

  /** Ends all writing too. Returns the Lease without its rest, if this controller holds one that has a rest. */
  letExpire(timestamp: string): Lease | undefined {
    const lease = this.#lease;
    const seconds = this.#neededSeconds();
    if (!this.resign() || !lease || durationMsOf(lease) <= seconds * 1000) return undefined;
    return {
      ...lease,
      spec: { ...lease.spec, renewTime: timestamp, leaseDurationSeconds: seconds },
    };
  }

  /** With a slow API server a short Lease would have ended before its answer is here. */
  #neededSeconds(): number {
    return Math.min(Math.max(minSeconds, Math.ceil((4 * this.#lastRequestMs) / 1000)), maxSeconds);
  }

  #isHolder(): boolean {
    return this.holder === this.#identity;
  }

  #take(lease: Lease | undefined, nowMs: number): void {
    const known = this.#lease;
    const wasOthers = this.holder !== "" && !this.#isHolder();
    this.#lease = lease;
    if (this.#isHolder()) return;
    if (lease !== undefined) this.#wasReleased = this.holder === "";
    else if (this.#role === "leader") this.#wasReleased = false;
    if (lease === undefined) {
      // The holder of a deleted Lease may not know that yet.
      if (known !== undefined) this.#freeAtMs = nowMs + (wasOthers ? durationMsOf(known) : 0);
    } else if (this.holder === "") this.#freeAtMs = nowMs;
    else if (renewalOf(lease) !== renewalOf(known)) {
      this.#freeAtMs = nowMs + durationMsOf(lease);
      this.#refusedSinceMs = undefined;
    }
    if (this.#role === "leader" || nowMs < this.#freeAtMs) this.#role = "standby";
  }

  #holdDueMs(): number {
    const lease = this.#lease;
    if (lease === undefined || !this.#isHolder()) return this.#freeAtMs;
    // A write has arrived whose answer was lost.
    if (this.#role !== "leader") return -Infinity;
    const isLong = durationMsOf(lease) > minSeconds * 1000;
    const dueMs = this.#renewedMs + renewEveryMs;
    if (this.#isRenewalWanted) return dueMs;
    return hasStandby(lease) || !this.#isWatched || isLong ? dueMs + this.#restMs : Infinity;
  }

  #hold(nowMs: number, timestamp: string): LeaseRequest {
    const { metadata, spec } = this.#lease ?? { metadata: { name: this.#name } };
    const needed = this.#neededSeconds();
    const rests = this.#isHolder() && !this.#isRenewalWanted && hasStandby({ metadata });
    const seconds = rests ? Math.max(needed, restingSeconds) : needed;
    this.#restMs = (seconds - needed) * 1000;
    const taken = !this.#isHolder() && {
      holderIdentity: this.#identity,
      acquireTime: timestamp,
      leaseTransitions: (spec?.leaseTransitions ?? -1) + 1,
    };
    const lease = {
      metadata,
      spec: { ...spec, ...taken, renewTime: timestamp, leaseDurationSeconds: seconds },
    };
    // The new duration may be shorter, and counts for the others even if the answer is lost.
    const endMs = nowMs + this.#writingMsOf(lease);
    this.#mayWriteUntilMs = Math.min(this.#mayWriteUntilMs, endMs);
    this.#isRenewalWanted = false;
    if (!taken && nowMs < this.#askedMs + askAgainMs) return { kind: "hold", lease };
    this.#askedMs = nowMs;
    return { kind: "hold", lease: withStandby(lease, undefined) };
  }

  #onRefused(request: LeaseRequest, nowMs: number): void {
    this.#pausedUntilMs = nowMs + renewEveryMs;
    // Somebody holds the Lease, so the Services are looked after.
    if (request.kind === "standBy") return;
    this.#refusedSinceMs ??= nowMs;
    const lastedMs = nowMs - this.#refusedSinceMs;
    if ((this.#hasWritten || this.#role === "standby") && lastedMs < passingRefusalMs) return;
    this.#role = "unguarded";
    this.#pausedUntilMs += Math.min(lastedMs, longestPauseMs);
  }
}

/** A class may have characters that a name may not. */
export function leaderLeaseName(loadBalancerClass: string): string {
  if (loadBalancerClass === "") return "metallb-controller";
  const hash = createHash("sha256").update(loadBalancerClass).digest("hex");
  return `metallb-controller-${hash.slice(0, 8)}`;
}

/** What the HTTP status of a failed request means; 0: there was no answer. */
export function answerOfError(request: LeaseRequest, status: number): LeaseAnswer {
  if (status === 404 && request.kind === "read") return { kind: "stored", lease: undefined };
  const isUpdate = request.kind !== "read" && request.lease.metadata.resourceVersion !== undefined;
  if (status === 409 || (status === 404 && isUpdate)) return { kind: "conflict" };
  return { kind: [400, 403, 404, 405, 422].includes(status) ? "refused" : "failed" };
}

function durationMsOf({ spec }: Lease): number {
  return (spec?.leaseDurationSeconds ?? minSeconds) * 1000;
}

function renewalOf(lease: Lease | undefined): string {
  return `${lease?.spec?.holderIdentity} ${lease?.spec?.renewTime}`;
}

function hasStandby({ metadata }: Lease): boolean {
  return metadata.annotations?.[standbyAnnotation] !== undefined;
}

function withStandby(lease: Lease, identity: string | undefined): Lease {
  const { [standbyAnnotation]: _, ...others } = lease.metadata.annotations ?? {};
  const annotations =
    identity === undefined ? others : { ...others, [standbyAnnotation]: identity };
  return { ...lease, metadata: { ...lease.metadata, annotations } };
}
