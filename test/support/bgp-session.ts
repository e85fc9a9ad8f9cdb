/** A BGP session as tests of its state machine open it, and routes for it. */
import type { Route, SessionOptions } from "../../src/protocols/bgp/index.ts";
import { parsePrefix, type Prefix } from "../../src/protocols/ip/index.ts";

export const sessionOptions: SessionOptions = {
  peer: "192.0.2.1",
  localAsn: 64512,
  peerAsn: 64513,
  holdSeconds: 90,
  nodeName: "n1",
  families: [4, 6],
  hasPassword: false,
  random: () => 0.5,
};

export function routeTo(prefix: string, more: Partial<Route> = {}): Route {
  return {
    prefix: parsePrefix(prefix) as Prefix,
    localPref: 0,
    communities: [],
    largeCommunities: [],
    ...more,
  };
}
