/** Creates BGP advertisements directly, for tests of their effects. */
import type { BgpAdvertisement } from "../../src/model/config/index.ts";

export function bgpAdvertisement(more: Partial<BgpAdvertisement> = {}): BgpAdvertisement {
  return {
    name: "ad",
    aggregationLength: 32,
    aggregationLengthV6: 128,
    localPref: 0,
    communities: [],
    largeCommunities: [],
    nodes: undefined,
    peers: undefined,
    serviceSelectors: [],
    ...more,
  };
}
