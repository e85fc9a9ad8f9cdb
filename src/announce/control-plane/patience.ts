/** How long a better node waits before the owner loses the address to it (CP-12). */
import { harmOf, hasFault, type PodReport, rankOf, servesNobody } from "./pod-report.ts";

/** A slow etcd makes all API servers unready, but not at the same moment. */
const unreadyMs = 5000;
/** A node that `/readyz` refuses does not notice a slow etcd. */
const blindMs = 30_000;
const faultMs = 2000;
/** A server that answers is of some use even if it is not ready. But servers that crash in turn must not pass the address round. */
const allBadMs = 60_000;
/**
 * A good second of the owner makes up for this share of a bad one. The owner has all the load, so it may be slow now and then.
 * But a server that hangs still seems good for the second that a check waits.
 */
const forgiveness = 0.25;
/** A longer time between two calls is a pause of this process. */
const longestStepMs = 1500;

/** Undefined unless the other node is better. */
export function patienceMs(owner: PodReport, other: PodReport): number | undefined {
  if (owner.state === "ready") {
    const isBetter = other.state === "ready" && other.faults && harmOf(other) < harmOf(owner);
    return isBetter ? faultMs : undefined;
  }
  if (rankOf(other) <= rankOf(owner)) return undefined;
  if (owner.state === "cut-off") return 0;
  if (owner.state === "down") return other.state === "ready" ? 0 : allBadMs;
  return unreadyPatienceMs(owner, other);
}

function unreadyPatienceMs(owner: PodReport, other: PodReport): number | undefined {
  if (servesNobody(other) && harmOf(other) > harmOf(owner)) return undefined;
  // The pod of an earlier release is refused wherever a later one is.
  const ownerSees = owner.faults !== undefined && !hasFault(owner, "blind");
  return hasFault(other, "blind") && ownerSees ? blindMs : unreadyMs;
}

/** Adds up the time for which one node is better than the owner, so that a good moment of the owner does not start it anew. */
export class OwnerPatience {
  #subject = "";
  #sumMs = 0;
  #lastMs = 0;
  #wasBetter = false;
  /** The other node has been better ever since it recovered. An owner that only recovers later is forgiven all of that. */
  #isLate = false;

  /** By how much the time is over; negative if it is not. Another `subject`, or another state of `other`, starts it anew. */
  overdueMs(subject: string, owner: PodReport, other: PodReport, nowMs: number): number {
    const passedMs = Math.min(nowMs - this.#lastMs, longestStepMs);
    const limitMs = patienceMs(owner, other);
    const key = `${subject} ${other.state}`;
    const changeMs = this.#wasBetter ? passedMs : -forgiveness * passedMs;
    const isNew = key !== this.#subject;
    const isForgiven = this.#isLate && limitMs === undefined;
    this.#sumMs = isNew || isForgiven ? 0 : Math.max(0, this.#sumMs + changeMs);
    this.#isLate = limitMs !== undefined && (isNew || this.#isLate);
    [this.#subject, this.#lastMs, this.#wasBetter] = [key, nowMs, limitMs !== undefined];
    return limitMs === undefined ? -Infinity : this.#sumMs - limitMs;
  }

  reset(): void {
    this.#subject = "";
  }
}
