/** The real decisions of a control plane pod, with a model of its ring, its checks and its effects. */
import assert from "node:assert/strict";
import {
  type ElectionCommand,
  type ElectionEvent,
  KeyChange,
  type MoveOutcome,
  OwnerElection,
  type PodBeacon,
  PodSearch,
  type PodTimes,
  podTimes,
  searchMs,
} from "../../../src/announce/control-plane/index.ts";
import type { MacAddress } from "../../../src/protocols/ip/index.ts";
import { ReleasedElection } from "./released-election.ts";
import type { Host, PodWorld } from "./world.ts";

type CommandOf<Kind> = Extract<ElectionCommand, { kind: Kind }>;

const lifetimesMs = { hold: 60_000, keep: 5000, release: 0 } as const;

export class SimulatedPod {
  readonly host: Host;
  readonly election: OwnerElection | ReleasedElection;
  role: keyof typeof lifetimesMs;
  answersFor: MacAddress | undefined;
  isPaused = false;
  /** The open connections that it would keep. */
  connections = 1;
  outcome: MoveOutcome | undefined;
  readonly #world: PodWorld;
  readonly #times: PodTimes;
  readonly #keys: KeyChange;
  readonly #search: PodSearch;
  readonly #members = new Map<Host, { report: string; heardMs: number }>();
  /** What waits for the end of a pause. */
  readonly #waiting: (() => void)[] = [];
  #report = "";
  #publishedMs = 0;
  /** Only after its first check. */
  #isInRing = false;

  constructor(world: PodWorld, host: Host) {
    [this.#world, this.host, host.pod] = [world, host, this];
    this.#times = podTimes(world.failoverMs);
    const isInherited = host.expiresMs > world.nowMs;
    const options = { ...this.#times, self: host.name, isInherited, isRouted: world.isRouted };
    this.election = host.isReleased ? new ReleasedElection(options) : new OwnerElection(options);
    this.role = isInherited ? "hold" : "release";
    this.#keys = new KeyChange(host.key);
    const isMember = (address: string): boolean =>
      this.#members.keys().some(({ ip }) => ip === address);
    this.#search = new PodSearch({ nodes: [], gossipPort: 7947, isMember });
    world.note(
      `${host.ip} starts${host.isReleased ? " the released pod" : ""} with key ${host.key}`,
    );
    this.readInterfaces();
    this.handle({ kind: "key", digest: host.key });
    this.#check(() => {
      this.#isInRing = true;
      this.#every(this.#times.heartbeatMs / 2, () => this.#beat());
      this.#every(searchMs, () => this.#discover());
      this.#every(1000, () => this.#readKey());
    });
  }

  /** `isOrderly`: by SIGTERM. */
  end(isOrderly: boolean): void {
    const { host, role } = this;
    if (isOrderly && !this.isPaused)
      host.expiresMs = role === "hold" ? this.#world.nowMs + this.election.lifetimeAtStopMs : 0;
    if (this.#world.reaches(host, this.#world.client)) host.route = undefined;
    host.pod = undefined;
  }

  resume(): void {
    this.isPaused = false;
    for (const act of this.#waiting.splice(0)) this.#after(this.#world.random(), act);
  }

  readInterfaces(): void {
    const { mac, ip, foreignMs } = this.host;
    const isForeign = foreignMs !== undefined;
    this.handle({ kind: "node", macs: [mac], addresses: [ip], isForeign });
  }

  sight(mac: MacAddress, isForOwnAddress: boolean): void {
    this.#after(1, () => this.handle({ kind: "sighted", mac, isForOwnAddress }));
  }

  handle(event: ElectionEvent): void {
    for (const command of this.election.handle(event, this.#world.nowMs)) this.#run(command);
  }

  #after(ms: number, act: () => void): void {
    this.#world.after(ms, () => {
      if (this.host.pod !== this) return;
      if (this.isPaused) this.#waiting.push(act);
      else act();
    });
  }

  #every(ms: number, act: () => void): void {
    act();
    this.#after(ms, () => this.#every(ms, act));
  }

  #run(command: ElectionCommand): void {
    const [world, { host }] = [this.#world, this];
    if (command.kind === "publish") this.#publish(command.report);
    else if (command.kind === "announce") world.announce(host);
    else if (command.kind === "ask") this.#ask(command.ownToo);
    else if (command.kind === "answer-for") this.answersFor = command.mac;
    else if (command.kind === "probe") this.#probe(command);
    else if (command.kind === "witness") this.#witness(command.owner, command.via);
    else if (command.kind === "pass-to") this.#passTo(command.keeper?.name);
    else if (command.kind === "moved" || command.kind === "not-moved") this.outcome = command;
    else this.#setRole(command);
  }

  #setRole({ kind, why }: CommandOf<"hold" | "keep" | "release">): void {
    const [world, { host }] = [this.#world, this];
    world.note(`${host.ip} ${kind}: ${why}`);
    if (kind === "hold" && this.role !== "hold") {
      world.takeovers++;
      const other = [world.printer, ...world.nodes].find(
        (one) => world.nowMs - (one.foreignMs ?? Infinity) > 1500 && world.reaches(host, one),
      );
      const isVacant = this.election.members.every(
        (one) => one.name === host.name || one.term === undefined,
      );
      assert.ok(!other || !isVacant, `${host.ip} takes the address from ${other?.ip}`);
    }
    this.role = kind;
    host.expiresMs = 0;
    this.#renew();
  }

  #renew(): void {
    const [world, { host }] = [this.#world, this];
    const { nowMs } = world;
    host.expiresMs = host.foreignMs === undefined ? nowMs + lifetimesMs[this.role] : 0;
    if (!world.isRouted || !world.reaches(host, world.client)) return;
    const { term } = this.election.self;
    const sinceMs = host.route?.sinceMs ?? nowMs;
    host.route = term === undefined ? undefined : { term, heardMs: nowMs, sinceMs };
  }

  #ask(ownToo: boolean): void {
    const proxy = this.#world.proxyFor(this.host);
    for (const mac of ownToo ? proxy : []) this.sight(mac, true);
    for (const mac of [...this.#world.arpAnswers(this.host), ...proxy]) this.sight(mac, false);
  }

  #probe({ waitMs, via, host: ip }: CommandOf<"probe">): void {
    const [world, { host }] = [this.#world, this];
    if (via) world.remember(host, via);
    const to = world.nodes.find((node) => node.ip === ip);
    const attempt = (left: number): void => {
      const atNode = to?.fault?.stops === "killed" ? "refused" : "open";
      const port = to ? (world.reaches(host, to) ? atNode : "silent") : world.connect(host);
      const end = (): void => this.handle({ kind: "probed", port });
      if (port !== "silent") this.#after(1, end);
      else this.#after(waitMs / 3, left > 1 ? () => attempt(left - 1) : end);
    };
    attempt(3);
  }

  #witness(owner: string, via: string | undefined): void {
    const port = this.#world.connect(this.host, via);
    this.#after(port === "silent" ? 1000 : 5, () =>
      this.handle({ kind: "witnessed", owner, isReached: port === "open" }),
    );
  }

  #passTo(to: string | undefined): void {
    if (to) this.#after(20, () => this.handle({ kind: "passing", to, works: true }));
  }

  #check(then?: () => void): void {
    const [world, { host }] = [this.#world, this];
    const wasOwner = this.role === "hold";
    const { blocks, stops, closesPort } = { ...host.fault };
    const answer = world.answerOf(host);
    const port = wasOwner ? world.connect(host) : undefined;
    const check = {
      answer,
      servesAddress: port && port === "open",
      boundTo: blocks === "bound" ? host.ip : undefined,
      closedPorts: closesPort ? [9345] : [],
      // It takes so long until the server has sent something on each of its connections.
      reachesEtcd: stops !== "no-etcd" || world.nowMs - host.faultMs < 32_000,
    };
    const timeouts = Number(answer.kind === "silent") + Number(port === "silent");
    this.#after(1000 * timeouts + 10 * world.random(), () => {
      const isReachable = world.isRouted ? world.reaches(host, world.client) : host.hasCable;
      if (!wasOwner || this.role === "hold")
        this.handle({ kind: "checked", check, isReachable, connections: this.connections });
      this.#after(this.#times.checkMs, () => this.#check());
      then?.();
    });
  }

  #readKey(): void {
    const { self, members } = this.election;
    const others = members.filter((member) => member !== self);
    if (!this.host.isReleased && this.#keys.review(this.host.key, others, this.#world.nowMs))
      this.handle({ kind: "key", digest: this.#keys.digests[0]! });
  }

  #hears(other: SimulatedPod | undefined): other is SimulatedPod {
    if (!other || other.isPaused || !other.#isInRing) return false;
    if (this.host.blocksGossip || other.host.blocksGossip) return false;
    return this.#world.reaches(this.host, other.host) && this.#sharesKey(other);
  }

  #sharesKey(other: SimulatedPod): boolean {
    return this.#keys.digests.some((key) => other.#keys.digests.includes(key));
  }

  #publish(report: string): void {
    [this.#report, this.#publishedMs] = [report, this.#world.nowMs];
    this.#world.note(`${this.host.ip}   ${report.replace(/,addresses=[^,]*|,macs=[^,]*/g, "")}`);
    for (const { pod } of this.#members.keys())
      if (pod) pod.#after(this.#world.random() * this.#world.gossipMs, () => pod.#learn(this));
  }

  #learn(other: SimulatedPod): void {
    const known = this.#members.get(other.host);
    if (!known || known.report === other.#report || !this.#hears(other.host.pod)) return;
    known.report = other.#report;
    this.#tellMembers();
  }

  #beat(): void {
    const { nowMs, gossipMs } = this.#world;
    this.#renew();
    for (const [host, known] of this.#members) {
      const { pod } = host;
      if (this.#hears(pod)) {
        known.heardMs = nowMs;
        if (nowMs - pod.#publishedMs > gossipMs) this.#learn(pod);
      } else if (nowMs - known.heardMs >= this.#times.silenceMs - this.#times.heartbeatMs / 2) {
        this.#members.delete(host);
        this.#tellMembers();
      }
    }
  }

  #tellMembers(): void {
    const reports = new Map(
      this.#members.entries().map(([{ name }, { report }]) => [name, report]),
    );
    this.handle({ kind: "members", reports });
  }

  #discover(): void {
    for (const { pod } of this.#world.nodes)
      if (pod && pod !== this && !pod.isPaused && this.#world.reaches(this.host, pod.host))
        pod.#hear(this);
    this.#search.search(this.#world.nowMs);
    this.handle({ kind: "strangers", strangers: this.#search.strangers });
  }

  #hear(from: SimulatedPod): void {
    const [{ ip, name, isReleased }, { nowMs }] = [from.host, this.#world];
    const ofSameKey = name === this.host.name ? "same-name" : "same-key";
    const beacon: PodBeacon = {
      report: from.#report,
      sender: this.#sharesKey(from) ? ofSameKey : "other-key",
    };
    if (!isReleased) this.#search.heard(ip, nowMs, beacon);
    if (!this.#isInRing || !this.#sharesKey(from) || this.#search.heard(ip, nowMs).length === 0)
      return;
    this.#after(10, () => {
      if (!this.#hears(from.host.pod) || !this.#admits(from) || !from.#admits(this)) return;
      this.#add(from);
      from.#add(this);
    });
  }

  /** A ring has each name once. */
  #admits({ host }: SimulatedPod): boolean {
    return [this.host, ...this.#members.keys()].every(
      (one) => one === host || one.name !== host.name,
    );
  }

  #add(other: SimulatedPod): void {
    this.#members.set(other.host, { report: other.#report, heardMs: this.#world.nowMs });
    this.#tellMembers();
  }
}
