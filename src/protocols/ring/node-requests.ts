/**
 * Asks the node of a speaker whether it lives. Its kernel answers whatever has become of the speaker.
 * Keeps the last answer of each node, and the requests since.
 */

import type { Member } from "../memberlist/index.ts";

/** Ask the node once. The event `node-answered` follows if it answers. */
export interface AskNodeCommand {
  readonly kind: "ask-node";
  readonly member: AskedMember;
}

export type AskedMember = Pick<Member, "name" | "address" | "port" | "meta">;

interface Requests {
  answeredMs: number;
  /** The requests without an answer: how many, and when the first and the last one were sent. */
  open: number;
  firstMs: number;
  lastMs: number;
}

/** While a node does not answer. */
export const requestIntervalMs = 15;
/** A single lost packet must not decide. The answer to the last request may still be unread. */
const minOpenRequests = 5;
/** Requests that are further apart do not show that the node was silent in between. */
const seriesGapMs = 5000;
/** An answer that is older says nothing about the node now. */
const validForMs = 1000;

export class NodeRequests {
  readonly #nodes = new Map<string, Requests>();

  /** Nothing is sent if the node was asked a moment ago. */
  ask(member: AskedMember, nowMs: number): AskNodeCommand[] {
    const known = this.#of(member.name);
    if (nowMs - known.lastMs < requestIntervalMs - 1) return [];
    if (nowMs - known.lastMs > seriesGapMs) known.open = 0;
    if (known.open++ === 0) known.firstMs = nowMs;
    known.lastMs = nowMs;
    return [{ kind: "ask-node", member }];
  }

  answered(name: string, nowMs: number): void {
    const known = this.#nodes.get(name);
    if (known === undefined) return;
    known.answeredMs = nowMs;
    known.open = 0;
  }

  /** Whether the node answered a moment ago, and has not fallen silent since. */
  answers(name: string, nowMs: number): boolean {
    const known = this.#nodes.get(name);
    return known !== undefined && known.open < 3 && nowMs - known.answeredMs < validForMs;
  }

  /** When the first request without an answer was sent; undefined if all were answered. */
  unansweredSinceMs(name: string): number | undefined {
    const known = this.#nodes.get(name);
    return known === undefined || known.open === 0 ? undefined : known.firstMs;
  }

  /** Whether several requests in at least `ms` had no answer. */
  isSilentFor(name: string, ms: number, nowMs: number): boolean {
    const known = this.#nodes.get(name);
    if (known === undefined || nowMs - known.lastMs > seriesGapMs) return false;
    return known.open >= minOpenRequests && nowMs - known.firstMs >= ms;
  }

  /** Also for requests that say nothing about the node, because they or their answers may not have arrived. */
  forget(name: string): void {
    this.#nodes.delete(name);
  }

  forgetAll(): void {
    this.#nodes.clear();
  }

  #of(name: string): Requests {
    const never = Number.NEGATIVE_INFINITY;
    const known = this.#nodes.get(name) ?? {
      answeredMs: never,
      open: 0,
      firstMs: never,
      lastMs: never,
    };
    this.#nodes.set(name, known);
    return known;
  }
}
