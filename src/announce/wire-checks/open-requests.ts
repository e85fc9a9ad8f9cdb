/** Requests whose answers are being collected, some of which are repeated meanwhile. */
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { AddressAnswer } from "./check-result.ts";

/** More machines answer for one address only if answers are forged. */
const maxAnswers = 8;
/**
 * Interval and number of repetitions after an unexpected result. With 10 % packet loss, six requests in a row are lost
 * twice a day.
 */
const againMs = 200;
const timesAgain = 4;

interface Open {
  readonly endMs: number;
  readonly answers: AddressAnswer[];
  /** The interfaces by which a request did not leave. */
  readonly unsent: string[];
  /** Addresses to ask for again; empty after the last repetition. */
  again: readonly IpAddress[];
  timesLeft: number;
  nextMs: number;
}

export class OpenRequests {
  readonly #windowMs: number;
  /** By address, the oldest request first. */
  readonly #open = new Map<string, Open>();

  /** `windowMs`: time in which answers are collected. */
  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** `again`: addresses to ask for again, at most four times. */
  add(ip: IpAddress, again: readonly IpAddress[], nowMs: number): void {
    this.#open.set(formatAddress(ip), {
      endMs: nowMs + this.#windowMs,
      answers: [],
      unsent: [],
      again,
      timesLeft: timesAgain,
      nextMs: nowMs + againMs,
    });
  }

  addAnswer(ip: string, { mac, on }: AddressAnswer): void {
    const answers = this.#open.get(ip)?.answers;
    if (answers === undefined || answers.length >= maxAnswers) return;
    if (answers.every((answer) => answer.mac !== mac || answer.on !== on))
      answers.push({ mac, on });
  }

  addUnsent(ip: string, names: readonly string[]): void {
    this.#open.get(ip)?.unsent.push(...names);
  }

  remove(ip: string): void {
    this.#open.delete(ip);
  }

  /** Removes and returns the requests whose time is over, with their answers. */
  takeClosed(nowMs: number): [ip: string, answers: readonly AddressAnswer[], unsent: string[]][] {
    const closed: [string, readonly AddressAnswer[], string[]][] = [];
    for (const [ip, { endMs, answers, unsent }] of this.#open) {
      if (endMs > nowMs) break;
      this.#open.delete(ip);
      closed.push([ip, answers, unsent]);
    }
    return closed;
  }

  /** The addresses to ask for again now, of requests for which `isWorthIt` is true. */
  takeAgain(
    nowMs: number,
    isWorthIt: (ip: string, answers: readonly AddressAnswer[]) => boolean,
  ): IpAddress[] {
    const asked: IpAddress[] = [];
    for (const [ip, open] of this.#open) {
      if (open.again.length === 0 || open.nextMs > nowMs) continue;
      if (isWorthIt(ip, open.answers)) asked.push(...open.again);
      if (--open.timesLeft === 0) open.again = [];
      open.nextMs = nowMs + againMs;
    }
    return asked;
  }

  /** When the next request ends or is repeated; Infinity: none is open. */
  nextMs(): number {
    const [first] = this.#open.values();
    let nextMs = first?.endMs ?? Number.POSITIVE_INFINITY;
    for (const open of this.#open.values()) {
      if (open.again.length > 0) nextMs = Math.min(nextMs, open.nextMs);
    }
    return nextMs;
  }
}
