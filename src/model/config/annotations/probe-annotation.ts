/** The annotation `metallb-ts/probe` of an IPAddressPool: an address is probed before a Service gets it. */
import type { FindingList } from "../finding-list.ts";
import { flagWords, type OwnSetting } from "./own-annotations.ts";
import type { PoolDraft } from "../resources/pools.ts";

export const probe: OwnSetting = { name: "metallb-ts/probe", code: "OWN-4", ...flagWords };

/**
 * Warns of the annotation on pools that are advertised by BGP only. Their addresses are in no network segment, so they cannot
 * be probed. Must be called after all advertisements are attached. Pools without any advertisement have another warning.
 */
export function warnOfProbesWithoutLayer2(
  pools: ReadonlyMap<string, PoolDraft>,
  findings: FindingList,
): void {
  for (const { object, settings, l2Advertisements, bgpAdvertisements } of pools.values()) {
    const isAskable = l2Advertisements.length > 0 || bgpAdvertisements.length === 0;
    if (settings.probe !== true || isAskable) continue;
    findings.begin("IPAddressPool", object).add({
      code: "OWN-5",
      severity: "warning",
      path: `metadata.annotations.${probe.name}`,
      value: "true",
      message:
        `no L2Advertisement selects the pool "${settings.name}", so no speaker asks on the wire for its ` +
        "addresses and the annotation has no effect",
      fix: "remove the annotation, or let an L2Advertisement select the pool",
    });
  }
}
