/** One link with control plane nodes, a client and perhaps a router: who has the address, who answers ARP, and where a connection ends. */
import type { ServerAnswer } from "../../../src/announce/control-plane/index.ts";
import type { MacAddress } from "../../../src/protocols/ip/index.ts";
import { EventHeap } from "../event-heap.ts";
import { seededRandom } from "../seeded-random.ts";
import type { SimulatedPod } from "./simulated-pod.ts";

/** What is wrong with a node's API server. */
export interface ServerFault {
  readonly stops?: "killed" | "frozen" | "no-etcd";
  /** It is unready and ready in turn, for these times. */
  readonly rhythm?: readonly [badMs: number, goodMs: number];
  readonly certificate?: "expired" | "unnamed";
  /** Who cannot connect to the address. */
  readonly blocks?: "bound" | "all" | "others";
  readonly closesPort?: boolean;
}

/** A host asks again after this time, first at the MAC address that it knows. */
const arpCacheMs = 30_000;
const holdMs = 90_000;
const proxyMac = "02:00:00:00:00:fe";

export class Host {
  readonly ip: string;
  readonly mac: MacAddress;
  name: string;
  isOn = true;
  hasCable = true;
  /** Of a partition. The client and the router are on side 0. */
  side = 0;
  key = "first";
  /** A firewall lets only its beacons pass. */
  blocksGossip = false;
  isReleased = false;
  /** `/readyz` refuses its pod. */
  isBlind = false;
  pod: SimulatedPod | undefined;
  fault: ServerFault | undefined;
  faultMs = 0;
  slowEtcd = { fromMs: 0, toMs: 0 };
  /** When the address that a pod has set expires. */
  expiresMs = 0;
  /** Since when another program has the address here. */
  foreignMs: number | undefined;
  cache: { mac: MacAddress; untilMs: number } | undefined;
  /** As the router knows it. */
  route: { term: number; heardMs: number; sinceMs: number } | undefined;

  constructor(number: number) {
    [this.name, this.ip] = [`n${number}`, `192.0.2.${number}`];
    this.mac = `02:00:00:00:00:0${number}`;
  }
}

export class PodWorld {
  readonly random: () => number;
  readonly client = new Host(9);
  /** It has no API server. */
  readonly printer = new Host(8);
  readonly nodes: readonly Host[];
  readonly log: string[] = [];
  readonly #hosts: readonly Host[];
  readonly #events = new EventHeap();
  isRouted = false;
  /** With IPv6, or kube-proxy's strict ARP, only pods answer for their address. */
  kernelAnswers = true;
  hasProxyArp = false;
  failoverMs = 500;
  /** The longest delay of gossip. */
  gossipMs = 20;
  nowMs = 0;
  /** How often a pod has become the owner. */
  takeovers = 0;

  constructor(seed: number, sizes: readonly number[]) {
    this.random = seededRandom(seed);
    this.nodes = Array.from({ length: this.pick(sizes) }, (_, at) => new Host(at + 1));
    this.#hosts = [...this.nodes, this.printer, this.client];
    this.printer.fault = { stops: "killed" };
  }

  /** Those on the client's side that have the address, but for former owners that only keep connections. */
  get holders(): Host[] {
    return this.#hosts.filter((host) => {
      if (!this.reaches(this.client, host) || !this.has(host)) return false;
      return this.isRouted ? host.route !== undefined : host.pod?.role !== "keep";
    });
  }

  pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.random() * all.length)]!;
  }

  note(what: string): void {
    this.log.push(`${Math.round(this.nowMs)} ${what}`);
  }

  after(ms: number, act: () => void): void {
    const atMs = this.nowMs + ms;
    this.#events.push(atMs, act);
  }

  /** The client connects every 100 ms, and then `observe` is called. */
  pass(ms: number, observe?: (sinceMs: number) => void): void {
    const fromMs = this.nowMs;
    for (let sinceMs = 100; sinceMs <= ms; sinceMs += 100) {
      while ((this.#events.nextMs() ?? Infinity) <= fromMs + sinceMs) {
        this.nowMs = this.#events.nextMs()!;
        this.#events.pop()!();
      }
      this.nowMs = fromMs + sinceMs;
      this.target(this.client);
      observe?.(sinceMs);
    }
  }

  reaches(a: Host, b: Host): boolean {
    return a.isOn && b.isOn && a.hasCable && b.hasCable && a.side === b.side;
  }

  has(host: Host): boolean {
    return host.isOn && (host.foreignMs !== undefined || host.expiresMs > this.nowMs);
  }

  /** The MAC addresses in the answers to a request for the address. */
  arpAnswers(asker: Host): MacAddress[] {
    return this.#hosts.flatMap((host) => {
      if (host === asker || !this.reaches(asker, host)) return [];
      if (this.#answersForItself(host)) return host.mac;
      return (host.pod?.isPaused === false && host.pod.answersFor) || [];
    });
  }

  /** A router with proxy ARP answers each request, but after all others. */
  proxyFor(asker: Host): MacAddress[] {
    return this.hasProxyArp && this.reaches(asker, this.client) ? [proxyMac] : [];
  }

  /** Gratuitous ARP. */
  announce(from: Host): void {
    for (const host of this.#hosts) {
      if (this.isRouted || host === from || !this.reaches(from, host)) continue;
      if (host.cache) this.remember(host, from.mac);
      host.pod?.sight(from.mac, false);
    }
  }

  remember(host: Host, mac: MacAddress): void {
    host.cache = { mac, untilMs: this.nowMs + arpCacheMs };
  }

  /** The host that takes the packets which `from` sends to the address. */
  target(from: Host): Host | undefined {
    if (this.has(from)) return from;
    const to = this.isRouted ? this.#nextHop() : this.#resolve(from);
    return to && this.reaches(from, to) && this.has(to) ? to : undefined;
  }

  /** `via`: it sends to this MAC address. */
  connect(from: Host, via?: MacAddress): "open" | "refused" | "silent" {
    const isAt = (host: Host): boolean =>
      host.mac === via && this.reaches(from, host) && this.has(host);
    const to = via === undefined ? this.target(from) : this.#hosts.find(isAt);
    if (to === undefined) return this.isRouted && !this.#nextHop() ? "refused" : "silent";
    const { blocks, stops } = { ...to.fault };
    if (blocks === "all" || (blocks === "others" && from !== to)) return "silent";
    return blocks === "bound" || stops === "killed" ? "refused" : "open";
  }

  /** To `/readyz` at the node's own address. */
  answerOf(host: Host): ServerAnswer {
    const { stops, certificate } = { ...host.fault };
    if (stops === "killed") return { kind: "refused" };
    const isBad = this.#isInBadSpell(host);
    if (stops === "frozen" || (isBad && !host.isBlind && this.random() < 0.5))
      return { kind: "silent" };
    const toMs = certificate === "expired" ? -1 : Infinity;
    return {
      kind: "answer",
      status: host.isBlind ? 401 : isBad ? 500 : 200,
      body: "",
      dateMs: this.nowMs,
      certificate: { fromMs: 0, toMs, hasAddress: certificate !== "unnamed" },
    };
  }

  #isInBadSpell({ fault, faultMs, slowEtcd }: Host): boolean {
    if (this.nowMs >= slowEtcd.fromMs && this.nowMs < slowEtcd.toMs) return true;
    const [badMs, goodMs] = fault?.rhythm ?? [0, 1];
    return fault?.stops === "no-etcd" || (this.nowMs - faultMs) % (badMs + goodMs) < badMs;
  }

  #answersForItself(host: Host): boolean {
    if (host.foreignMs !== undefined) return true;
    if (!this.has(host) || host.pod?.role === "keep") return false;
    return this.kernelAnswers || host.pod?.isPaused === false;
  }

  #resolve(from: Host): Host | undefined {
    if (from.cache === undefined || from.cache.untilMs < this.nowMs) {
      const answers = this.arpAnswers(from);
      const mac =
        answers.find((one) => one === from.cache?.mac) ??
        this.pick(answers) ??
        this.proxyFor(from)[0];
      if (mac) this.remember(from, mac);
      else from.cache = undefined;
    }
    return this.#hosts.find(({ mac }) => mac === from.cache?.mac);
  }

  /** By the lowest MED, and then the oldest route. The route of a silent node stays for the hold time. */
  #nextHop(): Host | undefined {
    return this.nodes
      .filter(({ route }) => route && this.nowMs - route.heardMs < holdMs)
      .sort(({ route: a }, { route: b }) => b!.term - a!.term || a!.sinceMs - b!.sinceMs)[0];
  }
}
