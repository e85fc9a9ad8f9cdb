/** Creates compiled configurations of layer 2 pools directly, for tests of their effects. */
import type { Config, Layer2Advertisement, Pool } from "../../src/model/config/index.ts";
import { parsePrefix } from "../../src/protocols/ip/index.ts";

export function advertisement(more: Partial<Layer2Advertisement> = {}): Layer2Advertisement {
  const all = { nodes: undefined, interfaces: undefined };
  return { name: "ad", ...all, serviceSelectors: [], preference: new Map(), ...more };
}

export function poolOf(name: string, prefixes: string[], ads = [advertisement()]): Pool {
  return {
    name,
    prefixes: prefixes.map((text) => parsePrefix(text)!),
    autoAssign: true,
    avoidBuggyIps: false,
    l2Advertisements: ads,
    bgpAdvertisements: [],
  };
}

export function configOf(...pools: Pool[]): Config {
  const byName = new Map(pools.map((pool) => [pool.name, pool]));
  return { generation: "modern", pools: byName, peers: [] };
}
