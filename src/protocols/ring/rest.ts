/** When a speaker is at rest. It then sends short heartbeats, and a full one and a probe only once in each round (ML-201). */
import type { PacketMessage } from "../memberlist/index.ts";
import type { DetectorMessage } from "./detector/detector-messages.ts";

/** Longer than gossip needs to spread a message, so that the checksums of full heartbeats find those who missed it. */
const firstDelayMs = 5000;
const maxDelayMs = 3_600_000;
export const roundMs = 15_000;
const claimsPerExchange = 200;
const fewestPerExchange = 8;

/**
 * A speaker at rest makes one of so many periodic exchanges of tables (ML-205), as the checksums of each round find a
 * difference too. Each costs two speakers a connection, and has all claims.
 */
export function exchangesOneOf(claims: number): number {
  return Math.max(fewestPerExchange, claims / claimsPerExchange);
}

export class Rest {
  readonly #failoverMs: number;
  #delayMs = firstDelayMs;
  #fromMs = Number.POSITIVE_INFINITY;
  /** When the last rest began that no watcher has complained about yet. */
  #beganMs: number | undefined;
  #nextRoundMs = 0;
  #claimsChecksum = 0;

  constructor(failoverMs = 0) {
    this.#failoverMs = failoverMs;
  }

  isResting(nowMs: number): boolean {
    return nowMs >= this.#fromMs;
  }

  isRoundDue(nowMs: number): boolean {
    return nowMs >= this.#nextRoundMs;
  }

  /** Whether a round begins with the full heartbeat that is sent now. */
  beginsRound(nowMs: number): boolean {
    if (!this.isRoundDue(nowMs)) return false;
    this.#nextRoundMs = nowMs + roundMs;
    return true;
  }

  disturb(nowMs: number): void {
    if (this.isResting(nowMs)) this.#beganMs = this.#fromMs;
    this.#fromMs = nowMs + this.#delayMs;
  }

  onClaims(checksum: number, nowMs: number): void {
    if (checksum !== this.#claimsChecksum) this.disturb(nowMs);
    this.#claimsChecksum = checksum;
  }

  onPacket(messages: readonly PacketMessage[], nowMs: number): void {
    if (messages.some(({ kind }) => kind !== "ping" && kind !== "ack" && kind !== "user"))
      this.disturb(nowMs);
  }

  onMessage(message: DetectorMessage, nowMs: number): void {
    if (message.kind === "heartbeat" && !message.isLast && !message.isReconnect && !message.isDeaf)
      return;
    this.disturb(nowMs);
    if (message.kind === "missed") this.#onMissed(nowMs);
  }

  /** A watcher that misses heartbeats as soon as they are short may never get those, so they are tried ever more rarely. */
  #onMissed(nowMs: number): void {
    if (this.#beganMs === undefined) return;
    const isAtOnce = nowMs - this.#beganMs < this.#failoverMs + firstDelayMs;
    this.#beganMs = undefined;
    this.#delayMs = isAtOnce ? Math.min(4 * this.#delayMs, maxDelayMs) : firstDelayMs;
    this.disturb(nowMs);
  }
}
