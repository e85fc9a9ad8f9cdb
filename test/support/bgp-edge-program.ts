/**
 * The speaker's BGP sessions alone, for tests with routers. Orders come as lines of JSON; what becomes of the sessions is a line
 * each time that it changes, among the records of the log.
 */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import type { BfdProfile, Peer } from "../../src/model/config/index.ts";
import type { BgpPath } from "../../src/announce/routes/index.ts";
import { parseAddress, parsePrefix, type Prefix } from "../../src/protocols/ip/index.ts";
import { planInterfaces } from "../../src/protocols/layer2/index.ts";
import { createLogger } from "../../src/platform/process/index.ts";
import { Metrics } from "../../src/platform/metrics/index.ts";
import { scanNetworkInterfaces, watchNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { BgpEdge } from "../../src/speaker/bgp/native/bgp-edge.ts";
import { bgpMetrics } from "../../src/speaker/bgp/metrics.ts";
import type { PeerStatus } from "../../src/model/speaker-api/index.ts";

/** Of one Service; prefixes with their communities. */
export interface BgpOrder {
  readonly peers?: readonly (Partial<Omit<Peer, "address" | "sourceAddress">> & {
    readonly name: string;
    readonly address: string;
    readonly sourceAddress?: string;
  })[];
  /** Beside those that there are; they count from the next `peers` on. */
  readonly profiles?: readonly (Partial<BfdProfile> & { readonly name: string })[];
  readonly announce?: {
    readonly service: string;
    readonly to: readonly string[];
    readonly prefixes: readonly string[];
    readonly communities?: readonly number[];
    readonly largeCommunities?: readonly string[];
    readonly attributes?: Partial<Omit<BgpPath, "prefix">>;
  };
  readonly withdraw?: string;
  /** The next report has the metrics. */
  readonly scrape?: true;
  /** The Service that is to leave this node in a while. */
  readonly handOver?: string;
  /** The event loop stands still for so long, as in a pass over very many Services. */
  readonly blockMs?: number;
}

export interface BgpReport {
  /** So many were carried out before. */
  readonly orders: number;
  /** By the name of the peer. */
  readonly sessions: Readonly<Record<string, PeerStatus>>;
  readonly metrics?: string;
}

const write = (line: string) => void process.stdout.write(line);
const logger = createLogger({ form: "modern", write });
const metrics = new Metrics();
const edge = new BgpEdge({ nodeName: "n1", logger, metrics: metrics.add(bgpMetrics) });
metrics.onScrape(() => edge.showMetrics());
edge.setInterfaces(planInterfaces(scanNetworkInterfaces()));
const interfaces = watchNetworkInterfaces({
  onChange: (all) => edge.setInterfaces(planInterfaces(all)),
  onFallback: (error) => logger.warn({ error }),
});

/** The default profile, and one that notices within a fifth of a second. */
const profiles = new Map<string, BfdProfile>([
  ["usual", { name: "usual", echoMode: false, passiveMode: false }],
  [
    "fast",
    {
      name: "fast",
      receiveIntervalMs: 60,
      transmitIntervalMs: 60,
      detectMultiplier: 3,
      echoMode: false,
      passiveMode: false,
    },
  ],
]);

function peerOf({
  address,
  sourceAddress = "",
  ...rest
}: NonNullable<BgpOrder["peers"]>[number]): Peer {
  const parsed = parseAddress(address);
  const source = parseAddress(sourceAddress);
  return {
    localAsn: 64512,
    peerAsn: 64513,
    port: 179,
    nodeSelectors: [[]],
    password: "",
    ebgpMultiHop: false,
    ...rest,
    ...(parsed && { address: parsed }),
    ...(source && { sourceAddress: source }),
  };
}

function follow(order: BgpOrder): void {
  const { peers, announce, withdraw, handOver, blockMs = 0 } = order;
  if (blockMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
  for (const profile of order.profiles ?? []) {
    profiles.set(profile.name, { echoMode: false, passiveMode: false, ...profile });
  }
  if (peers !== undefined) edge.setPeers(peers.map(peerOf), profiles);
  if (withdraw !== undefined) edge.withdraw(withdraw);
  if (handOver !== undefined) edge.handOver(handOver);
  if (announce === undefined) return;
  const { service, to, prefixes, communities = [], largeCommunities = [] } = announce;
  const paths = prefixes.map((text) => {
    const prefix = parsePrefix(text) as Prefix;
    return { prefix, localPref: 0, communities, largeCommunities, ...announce.attributes };
  });
  const routes = new Map(to.map((name) => [name, paths]));
  edge.passedAll();
  edge.announce(service, { ips: [], pool: "lan", protocol: "bgp", payload: routes });
}

/** The load of other tests is not to end BFD sessions. Where the kernel refuses, the thread keeps its priority. */
function prioritizeBfd(): void {
  for (const thread of readdirSync("/proc/self/task")) {
    if (!readFileSync(`/proc/self/task/${thread}/comm`, "utf8").includes("WorkerThread")) continue;
    spawnSync("chrt", ["--fifo", "--pid", "1", thread]);
  }
}
// Its first message comes when it has loaded its code, which would take too long for that priority.
process.on("worker", (worker) => worker.once("message", prioritizeBfd));

let orders = 0;
const report = (more: Partial<BgpReport> = {}): string =>
  JSON.stringify({ orders, sessions: edge.status(), ...more } satisfies BgpReport);

createInterface(process.stdin).on("line", (line) => {
  const order = JSON.parse(line) as BgpOrder;
  follow(order);
  orders += 1;
  if (order.scrape) process.stdout.write(`${report({ metrics: metrics.expose().text })}\n`);
});

let reported = "";
const reporting = setInterval(() => {
  const text = report();
  if (text !== reported) process.stdout.write(`${text}\n`);
  reported = text;
}, 50);

/** As the speaker stops. */
process.once("SIGTERM", () => {
  edge.close();
  interfaces.close();
  clearInterval(reporting);
  process.stdin.destroy();
});
