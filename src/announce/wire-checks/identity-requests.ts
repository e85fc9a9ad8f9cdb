/**
 * Requests that identify a machine which uses an address of this node. They are for the nodes' own addresses, and for
 * some that no machine should have.
 */
import { TokenBucket } from "../../base/index.ts";
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";

/** Time in which answers are collected: a kernel with proxy ARP waits up to 0.8 s. */
export const identityWindowMs = 1500;
/** Time for which answers are valid; then the address is asked for again. */
export const identityFreshMs = 10_000;
/** Requests at once; then one every `refillMs`. So forged conflicts do not cause more. */
const maxRequests = 40;
const refillMs = 1000;
/** More machines answer for one address only if answers are forged. */
const maxMacs = 8;

interface Asked {
  readonly askedMs: number;
  readonly macs: Set<MacAddress>;
}

export class IdentityRequests {
  /** By address, the oldest request first. */
  readonly #asked = new Map<string, Asked>();
  readonly #budget = new TokenBucket(maxRequests, refillMs);

  /** Whether a request may be sent now. */
  canAsk(nowMs: number): boolean {
    return this.#budget.available(nowMs) >= 1;
  }

  /**
   * Returns the addresses for which a request is to be sent now: those without a request in the last `maxAgeMs`.
   */
  begin(ips: readonly IpAddress[], nowMs: number, maxAgeMs = identityFreshMs): IpAddress[] {
    this.#forgetOld(nowMs);
    if (!this.canAsk(nowMs)) return [];
    const isDue = (ip: IpAddress): boolean => {
      const { askedMs = -Infinity } = this.#asked.get(formatAddress(ip)) ?? {};
      return nowMs - askedMs >= maxAgeMs;
    };
    const going = ips.filter(isDue).slice(0, Math.floor(this.#budget.available(nowMs)));
    this.#budget.borrow(nowMs, going.length);
    for (const ip of going) {
      const text = formatAddress(ip);
      // Moves it to the end of the map.
      this.#asked.delete(text);
      this.#asked.set(text, { askedMs: nowMs, macs: new Set() });
    }
    return going;
  }

  /**
   * Takes an answer to an open request. Unsolicited messages do not count, since any machine could pretend to be
   * another with them.
   */
  addAnswer(ip: string, mac: MacAddress, nowMs: number): void {
    const asked = this.#asked.get(ip);
    if (asked === undefined || nowMs - asked.askedMs > identityWindowMs) return;
    if (asked.macs.size < maxMacs) asked.macs.add(mac);
  }

  /** Whether the machine answered for the address; undefined: no request was sent. */
  isAnsweredBy(ip: IpAddress, mac: MacAddress): boolean | undefined {
    return this.#asked.get(formatAddress(ip))?.macs.has(mac);
  }

  #forgetOld(nowMs: number): void {
    for (const [ip, { askedMs }] of this.#asked) {
      if (nowMs - askedMs < identityFreshMs) break;
      this.#asked.delete(ip);
    }
  }
}
