/** Addresses that no Service gets for now, with the reasons. */
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { Refusal } from "./refusal.ts";

interface Withheld {
  readonly address: IpAddress;
  readonly why: string;
}

export class WithheldAddresses {
  readonly #byText = new Map<string, Withheld>();

  [Symbol.iterator](): IterableIterator<Withheld> {
    return this.#byText.values();
  }

  set(address: IpAddress, why: string): void {
    this.#byText.set(formatAddress(address), { address, why });
  }

  delete(address: IpAddress): void {
    this.#byText.delete(formatAddress(address));
  }

  /** The refusal for the first of these addresses that is withheld; undefined if none is. */
  refuse(addresses: readonly IpAddress[]): Refusal | undefined {
    for (const address of addresses) {
      const text = formatAddress(address);
      const withheld = this.#byText.get(text);
      if (withheld === undefined) continue;
      const fix = "give that machine another address, or ask for another one here";
      return { reason: "address-withheld", problem: `"${text}" ${withheld.why}`, fix };
    }
    return undefined;
  }
}

/** Adds the number of withheld addresses to a refusal because no address is free. */
export function withheldNote(count: number): string {
  if (count === 0) return "";
  return count === 1 ? " (1 address is withheld)" : ` (${count} addresses are withheld)`;
}
