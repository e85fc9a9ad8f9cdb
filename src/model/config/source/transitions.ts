/** Finds addresses in use that a new configuration does not contain any more (LC-21, LC-29). */
import { formatAddress, type IpAddress } from "../../../protocols/ip/index.ts";
import { isAvoided, poolContaining, type Config } from "../config.ts";

/** An address in use. In the controller a Service holds it, in a speaker this node announces it. */
export interface HeldAddress {
  /** `namespace/name` */
  readonly service: string;
  readonly address: IpAddress;
  readonly pool: string;
}

export interface TransitionRefusal {
  readonly service: string;
  readonly address: string;
  readonly pool: string;
  /** One sentence with problem and fix. */
  readonly message: string;
  readonly problem: string;
  readonly fix: string;
}

/**
 * The first address in use that would lose its pool; undefined if there is none. With `ignoreAvoided` an address may be one
 * that `avoid-buggy-ips` now excludes, because a speaker goes on to announce such an address.
 */
export function findStrandedAddress(
  next: Config,
  held: Iterable<HeldAddress>,
  options: { readonly ignoreAvoided?: boolean } = {},
): TransitionRefusal | undefined {
  for (const { service, address, pool } of held) {
    const home = poolContaining(next, address);
    const isHeldBack = home !== undefined && !options.ignoreAvoided && isAvoided(home, address);
    if (home !== undefined && !isHeldBack) continue;
    const text = formatAddress(address);
    const why = isHeldBack
      ? `pool "${home.name}" now leaves it out (avoid-buggy-ips: true)`
      : "no pool contains it any more";
    const fix = `keep ${text} in a pool, or delete or change the service first`;
    const problem = `service "${service}" holds ${text} of pool "${pool}", but ${why}`;
    return { service, address: text, pool, message: `${problem}; ${fix}`, problem, fix };
  }
  return undefined;
}
