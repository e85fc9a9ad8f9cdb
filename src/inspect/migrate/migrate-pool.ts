/** Converts a pool of the ConfigMap to an IPAddressPool and its advertisements (MIG-7, MIG-8). */
import type { LegacyDocument } from "../../model/config/index.ts";
import type { BGPAdvertisement, IPAddressPool } from "../../model/kube/index.ts";
import { givenFields } from "./given-fields.ts";

type LegacyPool = LegacyDocument["address-pools"][number];

export function migratePool(pool: LegacyPool): IPAddressPool["spec"] {
  return {
    addresses: pool.addresses.map((entry) => entry ?? ""),
    ...givenFields({
      autoAssign: pool["auto-assign"],
      avoidBuggyIPs: pool["avoid-buggy-ips"] || undefined,
    }),
  };
}

/** The protocol does not matter here. A `bgp` pool without a list gets an advertisement that only names the pool. */
export function migrateAdvertisements(
  pool: LegacyPool,
  name: string,
): NonNullable<BGPAdvertisement["spec"]>[] {
  const ipAddressPools = [name];
  const list = pool["bgp-advertisements"].map((one) => ({
    ipAddressPools,
    ...givenFields({
      aggregationLength: one["aggregation-length"],
      aggregationLengthV6: one["aggregation-length-v6"],
      localPref: one.localpref || undefined,
      communities:
        one.communities.length > 0 ? one.communities.map((text) => text ?? "") : undefined,
    }),
  }));
  return list.length === 0 && pool.protocol === "bgp" ? [{ ipAddressPools }] : list;
}
