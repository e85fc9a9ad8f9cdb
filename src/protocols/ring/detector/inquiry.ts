/**
 * An inquiry finds out whether a silent member is dead, or only this speaker does not reach it. Other members are asked
 * to ping it, and their answers decide.
 */

export interface Inquiry {
  readonly about: string;
  readonly id: number;
  readonly startedMs: number;
  /** How long the answer to a request may take. */
  readonly answerTimeoutMs: number;
  /** When members that have not answered are asked again. */
  askAgainMs: number;
  /** When MetalLB speakers are asked again for an indirect ping. */
  relayAgainMs: number;
  /** The inquiry does not end before, to wait for a second heartbeat: the first one alone proves nothing. */
  notBeforeMs: number;
  /** Nor does it end before the failover time is over. */
  readonly earliestMs?: number;
  /** The members that were asked. If there are none, this speaker's own pings decide. */
  readonly asked: ReadonlySet<string>;
  /**
   * Some of them are MetalLB speakers. Their answers show that this speaker is not cut off, and nothing about the
   * member.
   */
  readonly hasRelays: boolean;
  /** The members that do not reach the silent one either. */
  readonly unreachableFrom: ReadonlySet<string>;
  /** The member's node does not answer either, and the gateway of its network does (NODE-8). */
  isNodeGone?: boolean;
}

export type InquiryResult =
  /** No member reaches the silent one. */
  | "dead"
  /** The members that were asked are silent too. This speaker may be cut off, so it declares no member dead. */
  | "isolated";

/** The silent member has at least this time to answer a ping. */
const minPingMs = 50;
const minAnswerTimeoutMs = 100;
const maxAnswerTimeoutMs = 1000;
/** How often a member that does not answer is asked: on a lossy network one missing answer means little. */
const maxRounds = 3;
/** With so many answers no member is asked again. */
const enoughAnswers = 2;
/** Limits the rounds on a slow network, so that a takeover is not delayed if two members died together. */
const allRoundsMs = 600;
/** The accepted probability that all pings of an inquiry without other members are lost by chance. */
const falseDeathRate = 1e-6;
/** Losses come in bursts, so pings that are closer together count as one in that calculation. */
const independentPingsMs = 25;
/**
 * The interval of this speaker's own pings during an inquiry. At 30 % loss all five pings of the shortest inquiry get
 * no answer once in 29 times (0.51^5). The member that has to confirm the failure loses its pings as well, which makes
 * both together as rare as once in 800 times.
 */
export const pingIntervalMs = 10;
/** An indirect ping costs other members as much as this speaker, so these are rarer. */
export const relayIntervalMs = 50;

/** `ackMs` is the longest measured time of an answer to a ping. */
export function answerTimeoutMs(ackMs: number): number {
  return Math.min(maxAnswerTimeoutMs, Math.max(minAnswerTimeoutMs, 3 * ackMs));
}

/**
 * The length of an inquiry if there is no other member to ask: enough pings that all are lost by chance only once in a
 * million times. `loss` is the share of packets that are lost in one direction.
 */
export function pingsAloneMs(ackMs: number, loss: number): number {
  const lostRoundTrips = 1 - (1 - Math.min(loss, 0.9)) ** 2;
  const pings =
    lostRoundTrips > 0 ? Math.ceil(Math.log(falseDeathRate) / Math.log(lostRoundTrips)) : 0;
  return Math.max(answerTimeoutMs(ackMs), Math.min(allRoundsMs, pings * independentPingsMs));
}

/** How long a member that is asked waits for an answer to its ping, so that its own answer comes in time. */
export function helperPingMs(ackMs: number): number {
  return Math.min(maxAnswerTimeoutMs / 3, Math.max(minPingMs, ackMs));
}

export function withUnreachable(inquiry: Inquiry, from: string): Inquiry {
  if (!inquiry.asked.has(from)) return inquiry;
  return { ...inquiry, unreachableFrom: new Set([...inquiry.unreachableFrom, from]) };
}

export function unanswered({ asked, unreachableFrom }: Inquiry): string[] {
  return [...asked].filter((name) => !unreachableFrom.has(name));
}

/** When the inquiry ends. */
export function endMs(inquiry: Inquiry): number {
  const { notBeforeMs, earliestMs = 0, startedMs } = inquiry;
  return Math.max(notBeforeMs, earliestMs, startedMs + durationMs(inquiry));
}

function durationMs(inquiry: Inquiry): number {
  const { asked, answerTimeoutMs: timeoutMs } = inquiry;
  if (asked.size === 0) return timeoutMs;
  if (unanswered(inquiry).length === 0) {
    // An indirect ping by a MetalLB speaker takes two round trips, and nothing comes back if it fails.
    return inquiry.hasRelays ? timeoutMs : Math.min(timeoutMs, minPingMs);
  }
  // The last member may have died together with the silent one, and a ring of four has no more than two answers either.
  if (!inquiry.hasRelays && inquiry.unreachableFrom.size >= enoughAnswers) return timeoutMs;
  return Math.max(timeoutMs, Math.min(allRoundsMs, maxRounds * timeoutMs));
}

export function resultOfInquiry({ asked, unreachableFrom, isNodeGone }: Inquiry): InquiryResult {
  return asked.size === 0 || unreachableFrom.size > 0 || isNodeGone === true ? "dead" : "isolated";
}
