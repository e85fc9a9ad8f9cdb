/** How each pool would be announced. A repository often has no Services, as charts make them. */
import type { Config, Pool } from "../../model/config/index.ts";
import { carriesFamily } from "../../announce/routes/index.ts";
import type { PoolPlan } from "./plan.ts";

export function poolPlans(config: Config, bgpType: string): Record<string, PoolPlan> {
  const peersOf = ({ prefixes, bgpAdvertisements }: Pool): string[] =>
    config.peers
      .filter((peer) => bgpAdvertisements.some(({ peers }) => peers?.has(peer.name) ?? true))
      .filter((peer) => prefixes.some(({ family }) => carriesFamily(peer, family, bgpType)))
      .map(({ name }) => name);
  return Object.fromEntries(
    [...config.pools].map(([name, pool]) => [
      name,
      { layer2: pool.l2Advertisements.length > 0, peers: peersOf(pool) },
    ]),
  );
}
