/**
 * The speaker's BGP with one session, or with so many at consecutive addresses. Each line on its input is a number of /32
 * prefixes that all peers are to have.
 */
import { createInterface } from "node:readline";
import { PathsByPeer, PeerGroups } from "../../src/announce/routes/index.ts";
import type { Peer } from "../../src/model/config/index.ts";
import { type IpAddress, parseAddress, prefixAround } from "../../src/protocols/ip/index.ts";
import { createLogger } from "../../src/platform/process/index.ts";
import { keepHeapSmall } from "../../src/platform/linux/index.ts";
import { Metrics } from "../../src/platform/metrics/index.ts";
import { BgpEdge } from "../../src/speaker/bgp/native/bgp-edge.ts";
import { bgpMetrics } from "../../src/speaker/bgp/metrics.ts";

const [first = "", peerCount = "1", peerAsn = "64513", routerId = "10.99.0.10"] =
  process.argv.slice(2);
const firstPeer = parseAddress(first) as IpAddress;
const write = (line: string): void => void process.stderr.write(line);
const edge = new BgpEdge({
  nodeName: "n1",
  logger: createLogger({ form: "modern", write }),
  metrics: new Metrics().add(bgpMetrics),
});
const peers = Array.from({ length: Number(peerCount) }, (_, at): Peer => ({
  name: `tor${at}`,
  address: { family: 4, value: firstPeer.value + BigInt(at) },
  port: 179,
  localAsn: 64512,
  peerAsn: Number(peerAsn),
  routerId: parseAddress(routerId) as IpAddress,
  connectTimeSeconds: 1,
  nodeSelectors: [[]],
  password: "",
  ebgpMultiHop: false,
}));
edge.setPeers(peers, new Map());
keepHeapSmall();
edge.passedAll();

const firstPrefix = 198n * 2n ** 24n + 18n * 2n ** 16n;
const none: readonly never[] = [];
const groups = new PeerGroups(peers.map(({ name }) => [name, 0]));
let count = 0;

/** Each prefix is that of another Service, as in a cluster, and comes in the form that `BgpProtocol` gives it. */
function announceNext(): void {
  const ip: IpAddress = { family: 4, value: firstPrefix + BigInt(count) };
  const prefix = prefixAround(ip, 32);
  const path = { prefix, localPref: 0, communities: none, largeCommunities: none };
  const payload = new PathsByPeer(groups, [[path]]);
  edge.announce(`default/s${count++}`, { ips: [ip], pool: "lan", protocol: "bgp", payload });
}

function setCount(wanted: number): void {
  // V8 would compile a long loop of this program together with all that it calls. A speaker has no such loop.
  Array.from({ length: Math.max(0, wanted - count) }, announceNext);
  for (; count > wanted; count--) edge.withdraw(`default/s${count - 1}`);
}

createInterface(process.stdin).on("line", (line) => setCount(Number(line)));
