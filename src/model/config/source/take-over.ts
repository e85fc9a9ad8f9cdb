/** Refuses a new configuration that would leave an address in use without a pool or an advertisement. */
import { formatAddress } from "../../../protocols/ip/index.ts";
import { poolContaining, type Config } from "../config.ts";
import type { Finding } from "../finding.ts";
import type { CompileScope } from "../resources/from-resources.ts";
import { findStrandedAddress, type HeldAddress } from "./transitions.ts";

interface CheckContext {
  readonly scope: CompileScope;
  /** The object of the findings, such as `ConfigMap metallb-system/config`; absent: the Service. */
  readonly object?: string;
  /** The code of the findings. */
  readonly code: string;
}

/** Reports the first address in use that would be in no pool; empty if there is none (LC-21, LC-29, CFG-53). */
export function refuseStranding(
  config: Config,
  held: Iterable<HeldAddress>,
  context: CheckContext,
): Finding[] {
  const ignoreAvoided = typeof context.scope === "object";
  const stranded = findStrandedAddress(config, held, { ignoreAvoided });
  if (stranded === undefined) return [];
  const { address: value, problem: message, fix } = stranded;
  const { object = `Service ${stranded.service}`, code } = context;
  return [{ code, severity: "error", object, path: "", value, message, fix }];
}

/**
 * Reports what prevents the change from a ConfigMap to custom resources. Every address in use must be in a pool and, if this
 * program reads advertisements, be selected by one.
 */
export function refuseTakeOver(
  config: Config,
  held: Iterable<HeldAddress>,
  context: CheckContext,
): Finding[] {
  const addresses = [...held];
  const stranded = refuseStranding(config, addresses, context);
  if (stranded.length > 0 || context.scope === "controller") return stranded;
  for (const { service, address } of addresses) {
    const pool = poolContaining(config, address);
    if (pool === undefined || pool.l2Advertisements.length + pool.bgpAdvertisements.length > 0) {
      continue;
    }
    const value = formatAddress(address);
    const message = `service "${service}" has ${value}, but no advertisement selects its pool "${pool.name}"`;
    const fix = `create an L2Advertisement or a BGPAdvertisement for the pool "${pool.name}"`;
    const { object = `Service ${service}`, code } = context;
    return [{ code, severity: "error", object, path: "", value, message, fix }];
  }
  return [];
}
