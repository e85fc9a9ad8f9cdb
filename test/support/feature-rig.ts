/**
 * Runs one feature of the speaker on node n1, with a clock, a kernel, an API server and a cluster that the test controls.
 * A feature that imports its code when it needs it gets that at once if the test's file has imported it.
 */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { TestContext } from "node:test";
import { Speaker } from "../../src/announce/announcing/index.ts";
import type { Config } from "../../src/model/config/index.ts";
import type { EndpointSlice, EventNote, Node, Service } from "../../src/model/kube/index.ts";
import { KubeClient } from "../../src/platform/kube/index.ts";
import { Metrics } from "../../src/platform/metrics/index.ts";
import type { Logger } from "../../src/platform/process/index.ts";
import { formatPrefix, parseAddress, prefixAround } from "../../src/protocols/ip/index.ts";
import { type NetworkInterface, planInterfaces } from "../../src/protocols/layer2/index.ts";
import { speakerCommandLine } from "../../src/speaker/core/command-line.ts";
import { EndpointIndex } from "../../src/speaker/core/endpoint-index.ts";
import type { AnyFeature, Offering, OpenFeature } from "../../src/speaker/core/feature.ts";
import { MoveLog } from "../../src/speaker/core/move-log.ts";
import { SpeakerReadiness } from "../../src/speaker/core/readiness.ts";
import type { RingMembers, SpeakerChange } from "../../src/speaker/core/speaker-observer.ts";
import type { SpeakerView } from "../../src/speaker/core/speaker-view.ts";
import type { NodeChecker, RingOffer } from "../../src/speaker/ring/index.ts";
import { RigApi } from "./rig-api.ts";
import { RigClock } from "./rig-clock.ts";
import { RigKernel } from "./rig-kernel.ts";
import { StandIns } from "./stand-ins.ts";

interface RigOptions {
  readonly argv?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Default: true. */
  readonly isModern?: boolean;
}

/** An earlier feature that offers this. */
export function offering<Offer>(offer: Offer): Offering<Offer> {
  return { open: () => ({ offer }) };
}

/** A ring that records what a feature tells it. */
export function rigRing(hasGossip = true) {
  const told = {
    metaFields: [] as Readonly<Record<string, string>>[],
    messages: [] as { member: string; payload: Uint8Array }[],
    checkers: [] as NodeChecker[],
    kubeProxyDown: [] as boolean[],
  };
  const events = new EventEmitter();
  /** What other members have published. */
  const metaOf = new Map<string, Readonly<Record<string, string>>>();
  const membership = {
    events,
    port: 7946,
    silenceLimitMs: 300,
    send: (member: string, payload: Uint8Array) => void told.messages.push({ member, payload }),
    setMetaFields: (fields: Record<string, string>) => void told.metaFields.push(fields),
    metaFieldOf: (member: string, field: string) => metaOf.get(member)?.[field],
    checkNodesWith: (checker: NodeChecker) => void told.checkers.push(checker),
  };
  const setKubeProxyDown = (isDown: boolean) => void told.kubeProxyDown.push(isDown);
  const offer = {
    restartGraceMs: 30_000,
    stallMs: 5000,
    ...(hasGossip && { membership, setKubeProxyDown }),
  };
  return { ...told, events, metaOf, offer, ring: offering(offer as unknown as RingOffer) };
}

/** The interface `eth{index - 2}`, with addresses such as `192.168.1.1/24`. */
export function ethernet(index: number, ...prefixes: string[]): NetworkInterface {
  const parts = prefixes.map((text) => text.split("/") as [string, string]);
  return {
    index,
    name: `eth${index - 2}`,
    mac: `02:00:00:00:01:0${index}`,
    isUp: true,
    canBroadcast: true,
    hasNoArp: false,
    operState: "up",
    addresses: parts.map(([address]) => address),
    subnets: parts.map(([ip, bits]) => formatPrefix(prefixAround(parseAddress(ip)!, Number(bits)))),
  };
}

export class FeatureRig {
  readonly #standIns = new StandIns();
  readonly clock = new RigClock(this.#standIns);
  readonly kernel = new RigKernel(this.#standIns);
  readonly api = new RigApi(this.#standIns);
  /** The fields of each log line, with its level. An error stands there as its message. */
  readonly lines: Record<string, unknown>[] = [];
  readonly notes: EventNote[] = [];
  /** What the feature has sent to the core. */
  readonly sent: unknown[] = [];
  readonly logger = this.#loggerWith({});
  readonly cluster: SpeakerView;
  readonly client = new KubeClient({ server: "https://127.0.0.1:1", origin: "the rig" });
  announced: readonly string[] = [];
  #metrics = new Metrics();
  #opened: OpenFeature | undefined;
  #config: Config | undefined;
  readonly #options: RigOptions;
  readonly #index = new EndpointIndex();
  readonly #nodes = new Map<string, Node>();
  readonly #speaker: Speaker;

  constructor(context: TestContext, options: RigOptions = {}) {
    this.#options = options;
    const lbClass = options.argv?.join(" ").match(/--lb-class=(\S+)/)?.[1] ?? "";
    const setup = { nodeName: "n1", configName: "config", lbClass, ignoresExcludeLabel: false };
    const speaker = (this.#speaker = new Speaker({ ...setup, awaitsMembers: true, protocols: [] }));
    this.cluster = {
      services: () => speaker.services(),
      serviceOf: (service) => speaker.serviceOf(service),
      servesClass: (wanted) => speaker.servesClass(wanted),
      announceable: (service) => speaker.announceable(service),
      announcedServices: () => this.announced,
      isAnnounced: (service) => this.announced.includes(service),
      configOfAllNodes: () => this.#config,
      endpoints: this.#index,
      nodes: this.#nodes,
      readiness: new SpeakerReadiness(),
    };
    context.after(() => this.close().finally(() => this.#standIns.restore()));
  }

  /** `more` replaces parts of the context. After `close` another one can be opened, as by a restart. */
  async open(declared: object, more: object = {}): Promise<OpenFeature> {
    const feature = declared as AnyFeature;
    const { argv = [], env = {}, isModern = true } = this.#options;
    const parsed = speakerCommandLine([feature]).parse(["--node-name=n1", ...argv], env);
    assert.ok(parsed.ok, JSON.stringify(parsed));
    const setup = { flags: parsed.values, env, logger: this.logger, isModern, nodeName: "n1" };
    this.#metrics = new Metrics();
    const context = {
      ...setup,
      ignoresExcludeLabel: false,
      client: this.client,
      namespace: "metallb-system",
      ownEvents: { record: (note: EventNote) => void this.notes.push(note) },
      cluster: this.cluster,
      moves: new MoveLog(),
      send: (event: unknown) => void this.sent.push(event),
      addMetrics: () => this.#metrics.add(feature.metrics ?? {}),
      offerOf: (earlier: Offering<unknown>) => (earlier.open() as { offer: unknown }).offer,
      ...more,
    } as never;
    return (this.#opened = await feature.open(context, feature.prepare?.(context)));
  }

  async close(): Promise<void> {
    this.#opened?.close?.();
    this.#opened = undefined;
    await this.clock.pass();
  }

  /** Closes the feature, which must leave no timer, socket or watch behind. */
  async assertCloses(): Promise<void> {
    await this.close();
    assert.deepEqual([this.clock.pending, this.kernel.sockets(), this.api.watched], [0, [], []]);
  }

  tell(...changes: readonly SpeakerChange[]): void {
    for (const change of changes) this.#opened?.on?.(change);
  }

  /** Its fields of `/status`, as JSON has them. */
  status(): Record<string, unknown> {
    return JSON.parse(JSON.stringify(this.#opened?.status?.() ?? {}));
  }

  /** The series of its metrics after a scrape, without `metallb_speaker_`. */
  series(): string[] {
    this.#opened?.beforeScrape?.();
    return this.#metrics.expose().text.match(/(?<=^metallb_speaker_).*/gm) ?? [];
  }

  /** The events since the last call, as `type reason kind/name: message`. */
  takeEvents(): string[] {
    return this.notes.splice(0).map(({ type, reason, object, message }) => {
      return `${type} ${reason} ${object.kind}/${object.name}: ${message}`;
    });
  }

  setConfig(config: Config): void {
    this.#config = config;
    this.tell({ kind: "config-accepted", config });
    this.#speaker.step({ kind: "config", outcome: { kind: "accepted", config, warnings: [] } });
    this.tell({ kind: "config-changed" });
  }

  /** A Service of the type LoadBalancer with the port 80, unless `more` says otherwise. No `ips`: it is deleted. */
  setService(
    key: string,
    ips: readonly string[] | undefined,
    more: { annotations?: Record<string, string>; spec?: Service["spec"]; uid?: string } = {},
  ): void {
    const [namespace = "", name = ""] = key.split("/");
    const { annotations, spec, uid = `uid-${name}` } = more;
    const service: Service | undefined = ips && {
      metadata: { namespace, name, uid, ...(annotations && { annotations }) },
      spec: { type: "LoadBalancer", ports: [{ port: 80 }], ...spec },
      status: { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } },
    };
    this.take({ kind: "service", key, service });
  }

  setSlice(key: string, slice: EndpointSlice | undefined): void {
    for (const change of this.#index.apply(key, slice)) this.take({ kind: "endpoints", ...change });
  }

  /** The node of each pod, with `!` behind it if the pod is not ready. The pod of nX is 10.1.0.X or fd00:a::X. */
  setPods(service: string, pods: readonly string[], family: 4 | 6 = 4): void {
    const [namespace = "", name = ""] = service.split("/");
    const labels = { "kubernetes.io/service-name": name };
    this.setSlice(`${service}-v${family}`, {
      metadata: { namespace, name: `${name}-v${family}`, labels },
      addressType: `IPv${family}`,
      ports: [{ port: 3000 }],
      endpoints: pods.map((pod) => ({
        addresses: [`${family === 4 ? "10.1.0." : "fd00:a::"}${pod[1]}`],
        nodeName: pod.slice(0, 2),
        conditions: { ready: !pod.endsWith("!") },
      })),
    });
  }

  /** A ready node with these InternalIPs, unless `more` says otherwise. No `ips`: it is deleted. */
  setNode(name: string, ips: readonly string[] | undefined, more: Partial<Node> = {}): void {
    const addresses = ips?.map((address) => ({ type: "InternalIP", address }));
    const conditions = [{ type: "Ready", status: "True" }];
    const status = addresses && { addresses, conditions, ...more.status };
    const node = status && { metadata: { name }, ...more, status };
    if (node === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, node);
    this.take({ kind: "node", name, node });
  }

  setInterfaces(...interfaces: readonly NetworkInterface[]): void {
    this.tell({ kind: "interfaces", plan: planInterfaces(interfaces) });
  }

  /** All are metallb-ts speakers, unless `more` says otherwise. */
  setMembers(names: readonly string[], more: Partial<RingMembers> = {}): void {
    this.tell({
      kind: "members",
      alive: new Set(names),
      podRules: new Map(),
      speakers: new Set(names),
      metallbSpeakers: new Set(),
      absent: new Set(),
      abilities: new Map(),
      forwarding: new Map(),
      macs: new Map(),
      isOnlyOfAbsence: false,
      ...more,
    });
  }

  /** A change of the cluster, for the view and then for the feature. */
  take(event: Extract<SpeakerChange, { kind: "service" | "endpoints" | "node" }>): void {
    this.#speaker.step(event);
    this.tell(event);
  }

  #loggerWith(common: object): Logger {
    const plain = (_key: string, value: unknown) =>
      value instanceof Error ? value.message : value;
    const at = (level: string) => (fields: object) =>
      void this.lines.push(JSON.parse(JSON.stringify({ level, ...common, ...fields }, plain)));
    return {
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
      with: (fields) => this.#loggerWith({ ...common, ...fields }),
    };
  }
}
