/** Services that share an address need one owner. So it may be a node without a pod only if all of them are balanced (BAL-3). */
import type { BalanceWish } from "../../model/config/index.ts";

/** Sharers have one pool, so this wish is granted only if each of theirs is. */
function combinedWish(wishes: Iterable<BalanceWish>): BalanceWish {
  const kinds = new Set(wishes);
  if (kinds.has(false)) return false;
  return kinds.has(undefined) ? undefined : true;
}

interface Sharer {
  /** Its first address, by which it is elected. */
  readonly address: string;
  readonly wish: BalanceWish;
}

export class SharerWishes {
  readonly #sharers = new Map<string, Sharer>();
  /** By address, then by wish. */
  readonly #services = new Map<string, Map<BalanceWish, Set<string>>>();

  /** The combined wish of the Service and those that share its address; undefined if it shares none. */
  of(service: string): { readonly wish: BalanceWish } | undefined {
    const address = this.#sharers.get(service)?.address;
    return address === undefined ? undefined : { wish: this.#wishAt(address) };
  }

  /** Undefined: the Service shares no address. Returns the other Services whose combined wish has changed. */
  set(service: string, sharer: Sharer | undefined): string[] {
    const former = this.#sharers.get(service);
    const addresses = new Set([former, sharer].flatMap((sharer) => sharer?.address ?? []));
    const before = [...addresses].map((address) => [address, this.#wishAt(address)] as const);
    if (former !== undefined) this.#remove(service, former);
    if (sharer !== undefined) this.#add(service, sharer);
    return before
      .filter(([address, wish]) => this.#wishAt(address) !== wish)
      .flatMap(([address]) => [...(this.#services.get(address)?.values() ?? [])])
      .flatMap((services) => [...services].filter((otherService) => otherService !== service));
  }

  #wishAt(address: string): BalanceWish {
    return combinedWish(this.#services.get(address)?.keys() ?? []);
  }

  #add(service: string, sharer: Sharer): void {
    const { address, wish } = sharer;
    const byWish = this.#services.get(address) ?? new Map<BalanceWish, Set<string>>();
    this.#services.set(address, byWish.set(wish, (byWish.get(wish) ?? new Set()).add(service)));
    this.#sharers.set(service, sharer);
  }

  #remove(service: string, { address, wish }: Sharer): void {
    const byWish = this.#services.get(address)!;
    const services = byWish.get(wish)!;
    services.delete(service);
    if (services.size === 0) byWish.delete(wish);
    if (byWish.size === 0) this.#services.delete(address);
    this.#sharers.delete(service);
  }
}
