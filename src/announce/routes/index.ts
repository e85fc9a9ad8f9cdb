/** BGP routes of a Service: whether a node advertises it, with which prefixes, attributes and next hop. */
export { legacyBgpEndpoints } from "./bgp-endpoints.ts";
export { type BgpPath, bgpPaths, isLastResort, lastResort, uniteAttributes } from "./bgp-paths.ts";
export { bgpAdvertisementsFor, isBgpRefusal, legacyBgpAdvertisementsFor } from "./bgp-refusal.ts";
export { carriesFamily, expectedNextHop } from "./bgp-routes.ts";
export { PathsByPeer, PeerGroups } from "./paths-by-peer.ts";
