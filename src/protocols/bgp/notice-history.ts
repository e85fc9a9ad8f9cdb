/** What a router's NOTIFICATIONs since the last session mean together (BGP-49). */
import type { Notice } from "./message.ts";

/** FRR's hold time. It stands for ours where that is 0. */
const usualHoldSeconds = 180;
const maxRemembered = 8;

export function isCease({ code, subcode }: Notice, ...subcodes: readonly number[]): boolean {
  return code === 6 && subcodes.includes(subcode);
}

export class NoticeHistory {
  readonly #texts = new Set<string>();
  /** Since when the router answers every attempt with a collision. */
  #collidesSinceMs: number | undefined;

  /** Returns whether the text is new. A router that goes on refusing repeats it every few seconds. */
  add(received: Notice, text: string, nowMs: number): boolean {
    this.#collidesSinceMs = isCease(received, 7) ? (this.#collidesSinceMs ?? nowMs) : undefined;
    const isNew = !this.#texts.has(text);
    if (this.#texts.size < maxRemembered) this.#texts.add(text);
    return isNew;
  }

  /** After a power cut the router keeps this node's last session, for the hold time at most. */
  showsOtherSpeaker(holdSeconds: number, nowMs: number): boolean {
    return nowMs - (this.#collidesSinceMs ?? nowMs) > 1000 * (holdSeconds || usualHoldSeconds);
  }

  /** There is a session, or the router is away. */
  clear(): void {
    this.#texts.clear();
    this.#collidesSinceMs = undefined;
  }
}
