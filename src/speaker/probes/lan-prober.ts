/** Probes addresses before the controller gives them to Services: sockets, timers and group memberships. */

import type { Config } from "../../model/config/index.ts";
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import {
  type AskingInterface,
  type InterfacePlan,
  planInterfaces,
  type Sighting,
} from "../../protocols/layer2/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import { MulticastMemberships } from "../../platform/linux/index.ts";
import type { SpeakerAnswer } from "../../daemon/index.ts";
import { type ProbeStep, type WireProbeResult, WireProbes } from "../../announce/probes/index.ts";
import { KnownMacs } from "../lan/known-macs.ts";
import { namesInSubnet, ownInterface, probePlace, probingInterfaces } from "./probe-places.ts";
import { type GroupMemberships, SolicitedNodeGroups } from "../lan/solicited-node-groups.ts";
import { watchedRanges } from "../lan/watched-ranges.ts";
import { WireSockets, type WireSocketsOptions } from "../lan/wire-sockets.ts";

export interface LanProberOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  /** Whether this node announces the address. */
  readonly isAnnounced: (ip: IpAddress) => boolean;
  /** Counts the results. */
  readonly found: Metric;
  /** Default: a packet socket of the kernel. */
  readonly openSocket?: WireSocketsOptions["openSocket"];
  /** Default: memberships of this host. */
  readonly openMemberships?: (interfaceIndex: number) => GroupMemberships;
}

type Waiter = (answer: SpeakerAnswer) => void;

const whyNot = {
  unsent: "its speaker could send no question",
  "not-inspected": "its speaker could not look at all frames, because there are too many",
};

/** Sockets stay open this long after the last probe, for further Services. */
const idleMs = 10_000;

export class LanProber {
  readonly #options: LanProberOptions;
  readonly #probes = new WireProbes();
  readonly #sockets: WireSockets;
  readonly #waiters = new Map<string, Waiter[]>();
  /** By index of the interface. */
  readonly #groups = new Map<number, SolicitedNodeGroups>();
  /** By address, the multicast groups that were joined for it. */
  readonly #joined = new Map<string, SolicitedNodeGroups[]>();
  readonly #timers = new NamedTimers<"probe" | "idle">((name) => {
    if (name === "probe") this.#step();
    else this.#closeSockets();
  });
  #config: Config | undefined;
  #plan: InterfacePlan = planInterfaces([]);
  #probing: readonly AskingInterface[] = [];
  readonly #macs = new KnownMacs();
  #isOpen = false;

  constructor(options: LanProberOptions) {
    const { logger, openSocket } = options;
    this.#options = options;
    this.#sockets = new WireSockets({
      logger,
      onSighting: (sighting, on) => this.#takeSighting(sighting, on),
      onFlood: ({ name }) => this.#probes.skipFrame(name, monotonicMs()),
      ...(openSocket !== undefined && { openSocket }),
    });
  }

  setConfig(config: Config): void {
    this.#config = config;
    this.#sockets.setRanges(watchedRanges(config));
    this.#chooseInterfaces();
  }

  setInterfaces(plan: InterfacePlan): void {
    this.#plan = plan;
    this.#macs.setInterfaces(plan);
    this.#chooseInterfaces();
  }

  #chooseInterfaces(): void {
    this.#probing = probingInterfaces(this.#plan, this.#config?.pools.values() ?? []);
    if (this.#isOpen) this.#sockets.setInterfaces(this.#probing);
  }

  /**
   * Takes the MAC addresses of metallb-ts speakers that are alive. Their probes do not mean that they want the address
   * for themselves.
   */
  setMemberMacs(macs: ReadonlyMap<MacAddress, string>): void {
    this.#macs.setMembers(macs);
  }

  /** Whether this node could probe the address. */
  where(ip: IpAddress): SpeakerAnswer {
    const place = probePlace(ip, this.#context());
    return place.kind === "here" ? { kind: "here" } : place;
  }

  /** The interfaces on the segment of the address. An advertisement may name some of other networks too. */
  interfacesFor(ip: IpAddress): readonly AskingInterface[] | { readonly why: string } {
    const place = probePlace(ip, this.#context());
    if (place.kind === "elsewhere") return { why: place.why };
    const named = this.#probing.filter(({ name }) => place.on.has(name));
    const inSubnet = namesInSubnet(ip, this.#plan.all);
    const near = named.filter(({ name }) => inSubnet.has(name));
    return near.length > 0 ? near : named;
  }

  /** Probes the address, which takes up to 600 ms; an answer ends it earlier. Never rejects. */
  async ask(ip: IpAddress): Promise<SpeakerAnswer> {
    const answer = await this.#ask(ip);
    this.#options.found.inc(1, { answer: answer.kind });
    return answer;
  }

  close(): void {
    this.#timers.cancelAll();
    this.#closeSockets();
    for (const text of this.#waiters.keys()) {
      this.#settle(text, { kind: "elsewhere", why: "its speaker stops" });
    }
  }

  #context() {
    return { nodeName: this.#options.nodeName, config: this.#config, plan: this.#plan };
  }

  #ask(ip: IpAddress): SpeakerAnswer | Promise<SpeakerAnswer> {
    const text = formatAddress(ip);
    const place = probePlace(ip, this.#context());
    if (place.kind === "elsewhere") return place;
    // This machine answers neither for its own addresses nor for announced ones when it asks itself.
    const own = ownInterface(text, this.#plan.all);
    if (own !== undefined) {
      const { nodeName: whose } = this.#options;
      return { kind: "used", mac: own.mac ?? "this node", on: own.name, how: "has", whose };
    }
    if (this.#options.isAnnounced(ip)) return { kind: "ours" };
    this.#open();
    if (!this.#waiters.has(text)) {
      // Frames that were lost before this probe do not affect it.
      this.#sockets.reportLost();
      if (!this.#probes.begin(ip, place.on, monotonicMs())) {
        return { kind: "elsewhere", why: "its speaker asks for too many addresses already" };
      }
      this.#join(ip, place.on);
    }
    const answered = new Promise<SpeakerAnswer>((resolve) => {
      this.#waiters.set(text, [...(this.#waiters.get(text) ?? []), resolve]);
    });
    this.#step();
    return answered;
  }

  #open(): void {
    this.#timers.cancel("idle");
    if (this.#isOpen) return;
    this.#isOpen = true;
    this.#sockets.setInterfaces(this.#probing);
  }

  #closeSockets(): void {
    this.#isOpen = false;
    this.#sockets.close();
    for (const groups of this.#groups.values()) groups.close();
    this.#groups.clear();
    this.#joined.clear();
  }

  #step(): void {
    // Lost frames must be known before silence counts as an answer.
    this.#sockets.reportLost();
    for (const step of this.#probes.step(monotonicMs())) this.#run(step);
    const nextMs = this.#probes.nextMs();
    if (nextMs < Infinity) this.#timers.set("probe", Math.max(0, nextMs - monotonicMs()));
  }

  #run(step: ProbeStep): void {
    const { ip } = step;
    if (step.kind === "send") this.#probes.sent(ip, this.#sockets.probe(ip, step.on));
    else this.#found(ip, step.result);
  }

  #takeSighting({ ip, mac, kind }: Sighting, { name: on }: AskingInterface): void {
    // Two interfaces of this machine may be on one segment.
    if (this.#macs.isOwn(mac)) return;
    if (kind === "probes" && this.#macs.memberWith(mac) !== undefined) return;
    for (const step of this.#probes.takeSighting({ ip, mac, kind, on })) this.#run(step);
  }

  #found(ip: IpAddress, result: WireProbeResult): void {
    this.#leave(ip);
    this.#settle(formatAddress(ip), this.#answerOf(result));
    if (this.#probes.isIdle) this.#timers.set("idle", idleMs);
  }

  #answerOf(result: WireProbeResult): SpeakerAnswer {
    const { kind } = result;
    if (kind === "unsent" || kind === "not-inspected")
      return { kind: "elsewhere", why: whyNot[kind] };
    const whose = kind === "used" ? this.#macs.memberWith(result.mac) : undefined;
    return { ...result, ...(whose !== undefined && { whose }) };
  }

  #settle(text: string, answer: SpeakerAnswer): void {
    const waiters = this.#waiters.get(text) ?? [];
    this.#waiters.delete(text);
    for (const resolve of waiters) resolve(answer);
  }

  /** RFC 4862 section 5.4.2: machines that probe the address at the same time send to its multicast group. */
  #join(ip: IpAddress, on: ReadonlySet<string>): void {
    if (ip.family === 4) return;
    const { openMemberships = (index: number) => new MulticastMemberships(index) } = this.#options;
    for (const { index } of this.#probing.filter(({ name }) => on.has(name))) {
      const groups = this.#groups.get(index) ?? new SolicitedNodeGroups(openMemberships(index));
      this.#groups.set(index, groups);
      groups.add(ip);
      const text = formatAddress(ip);
      this.#joined.set(text, [...(this.#joined.get(text) ?? []), groups]);
      try {
        groups.joinNext();
      } catch {
        // Answers are sent to all nodes, so only simultaneous probes of other machines are missed.
      }
    }
  }

  #leave(ip: IpAddress): void {
    const text = formatAddress(ip);
    for (const groups of this.#joined.get(text) ?? []) groups.remove(ip);
    this.#joined.delete(text);
  }
}
