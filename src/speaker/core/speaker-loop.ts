/** The speaker's state machine, fed by the cluster. The features' edges carry out its commands. */

import {
  type ConfigOutcome,
  ConfigSource,
  type ConfigSourceOptions,
} from "../../model/compiler/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { Node } from "../../model/kube/index.ts";
import { type NetworkInterface, planInterfaces } from "../../protocols/layer2/index.ts";
import type { SpeakerMetrics } from "./metrics.ts";
import { EventRecorder } from "../../platform/kube/index.ts";
import {
  monotonicMs,
  NamedTimers,
  timestamp,
  timestampOfSecond,
} from "../../platform/process/index.ts";
import { watchNetworkInterfaces } from "../../platform/linux/index.ts";
import { type ClientMetrics, ConfigurationStateWriter, ConfigWatch } from "../../daemon/index.ts";
import { type ClusterEvent, ClusterWatch } from "./cluster-watch.ts";
import { InterfacePace } from "./interface-pace.ts";
import { addressesIn, MoveEvents } from "./move-events.ts";
import { type MoveGroup, MoveLog } from "./move-log.ts";
import { drainMs, isOutOfService } from "./node-maintenance.ts";
import type { ProtocolEdge } from "./protocol-edge.ts";
import { SpeakerReadiness } from "./readiness.ts";
import { ReportBacklog } from "./report-backlog.ts";
import { Reporter } from "./reporter.ts";
import { ServiceStatusWriter } from "./service-status-writer.ts";
import {
  Speaker,
  type ProtocolCommand,
  type SpeakerCommand,
  type SpeakerEvent,
} from "../../announce/announcing/index.ts";
import type { SpeakerChange, SpeakerObserver } from "./speaker-observer.ts";
import type { ServiceStatusKind } from "../../model/status/index.ts";
import type { ServiceFields } from "./projections.ts";
import type { SpeakerView } from "./speaker-view.ts";
import type { OpenFeature, SpeakerContext, SpeakerSetup } from "./feature.ts";

interface LoopParts extends SpeakerSetup, Pick<SpeakerContext, "client" | "namespace" | "pod"> {
  /** Those of all features. */
  readonly configOptions: Omit<ConfigSourceOptions, "scope" | "namespace" | "configName" | "held">;
  readonly serviceFields?: readonly ServiceFields[];
}

/** The parts that carry out the decisions of one protocol. */
interface Announcer {
  readonly edge: ProtocolEdge;
  readonly statuses: ServiceStatusWriter | undefined;
  /** By Service: another node owns it now, and this one announces it until the new owner has begun. */
  readonly handovers: NamedTimers;
}

/** Handles one event at a time, and carries out its commands before the next (L2-16). */
export class SpeakerLoop {
  readonly view: SpeakerView;
  readonly ownEvents: EventRecorder;
  readonly moves = new MoveLog();
  readonly #parts: LoopParts;
  readonly #metrics: ClientMetrics & SpeakerMetrics;
  readonly #speaker: Speaker<unknown, ProtocolCommand>;
  readonly #source: ConfigSource;
  readonly #config: ConfigWatch;
  readonly #watch: ClusterWatch;
  /**
   * For MetalLB's events, of which a pass has one for each Service. With `ownEvents` it shares neither the queue nor the
   * 25 events that an object may have, so neither kind delays or displaces the other.
   */
  readonly #recorder: EventRecorder;
  readonly #reporter: Reporter;
  readonly #moveEvents: MoveEvents;
  /** Absent as v0.9.5, which reports in no objects (ST-10, ST-20). */
  readonly #state: ConfigurationStateWriter | undefined;
  #interfaces: { close(): void } | undefined;
  readonly #interfacePace: InterfacePace;
  #nextInterfaces: NodeJS.Immediate | undefined;
  #nextTurn: NodeJS.Immediate | undefined;
  /** The last election that waits for a feature. Later ones wait for it. */
  #election: Promise<void> | undefined;
  #isStopped = false;
  readonly #features: OpenFeature[] = [];
  /** By protocol. */
  readonly #announcers = new Map<string, Announcer>();
  /** The edges come first, so that announcements do not wait for checks. */
  #observers: readonly SpeakerObserver[] = [];
  readonly #timers = new NamedTimers<"moves">(() => this.#onMovesTimer());
  readonly #awaited = new Set(["synced", "config"]);
  readonly #nodes = new Map<string, Node>();
  readonly #readiness = new SpeakerReadiness();
  readonly #reports = new ReportBacklog();

  constructor(parts: LoopParts, metrics: ClientMetrics & SpeakerMetrics) {
    const { flags, nodeName, namespace, client, logger, pod } = parts;
    const { config: configName, "lb-class": lbClass } = flags;
    this.#parts = parts;
    this.#metrics = metrics;
    this.#interfacePace = new InterfacePace(parts.exclusion);
    this.#speaker = new Speaker({
      ...parts,
      lbClass,
      configName: `${namespace}/${configName}`,
      awaitsMembers: false,
      protocols: [],
    });
    const source = { component: "metallb-speaker", host: nodeName };
    this.#recorder = new EventRecorder(client, source, logger);
    this.ownEvents = new EventRecorder(client, source, logger);
    this.#reporter = new Reporter({ nodeName, logger, ownEvents: this.ownEvents });
    this.#moveEvents = new MoveEvents(nodeName, monotonicMs());
    this.#source = new ConfigSource({
      ...parts.configOptions,
      namespace,
      configName,
      scope: { nodeName },
      held: () => this.#speaker.held(),
    });
    this.#config = new ConfigWatch({
      client,
      logger,
      namespace,
      configName,
      source: this.#source,
      watcher: "speaker",
      onOutcome: (outcome) => this.#takeOutcome(outcome),
      onNone: () => this.#readiness.take({ kind: "missing" }),
    });
    this.#watch = new ClusterWatch({
      client,
      logger,
      namespace,
      config: this.#config,
      serviceFields: parts.serviceFields,
      onEvent: (event) => this.#takeEvent(event),
    });
    const owner = { component: "speaker", node: nodeName } as const;
    this.#state = pod && new ConfigurationStateWriter({ client, logger, namespace, owner, pod });
    this.view = {
      services: () => this.#speaker.services(),
      serviceOf: (service) => this.#speaker.serviceOf(service),
      servesClass: (wanted) => this.#speaker.servesClass(wanted),
      announceable: (service) => this.#speaker.announceable(service),
      announcedServices: () => this.#announcedServices(),
      isAnnounced: (service) =>
        this.#speaker.announced.has(service) ||
        this.#announcers.values().some(({ handovers }) => handovers.has(service)),
      configOfAllNodes: () => this.#source.forAllNodes(),
      endpoints: this.#watch.endpoints,
      nodes: this.#nodes,
      readiness: this.#readiness,
    };
  }

  /** To be called before `start`. */
  add(feature: OpenFeature): void {
    const { announces, sendsMembers, veto } = feature;
    if (sendsMembers) this.#speaker.awaitMembers();
    if (veto !== undefined) this.#speaker.addVeto(veto);
    if (announces !== undefined) {
      const { protocol, edge, statusKind } = announces;
      this.#speaker.addProtocol(protocol);
      this.#announcers.set(protocol.name, {
        edge,
        statuses: statusKind && this.#statusWriter(protocol.name, statusKind),
        handovers: new NamedTimers((service) => this.#stopAnnouncing(protocol.name, service)),
      });
    }
    this.#features.push(feature);
    this.#observers = [...this.#announcers.values().map(({ edge }) => edge), ...this.#features];
  }

  #statusWriter(protocol: string, kind: ServiceStatusKind): ServiceStatusWriter | undefined {
    const { client, logger, namespace, nodeName: node, pod } = this.#parts;
    if (pod === undefined) return undefined;
    const firstConditions = (service: string) =>
      this.#features.flatMap((feature) => feature.firstConditions?.[protocol]?.(service) ?? []);
    const writer = { node, namespace, pod };
    return new ServiceStatusWriter({ client, logger, writer, kind, firstConditions });
  }

  /** Interfaces are watched at once. Announcing begins with the first configuration and pass (L2-160). */
  start(watchInterfaces = watchNetworkInterfaces): void {
    const { logger } = this.#parts;
    this.#interfaces = watchInterfaces({
      onChange: (interfaces) => this.#takeInterfaces(interfaces),
      onFallback: (error) => {
        const msg = "no events about network interfaces, looking every 10 s";
        logger.warn({ op: "watchInterfaces", error, msg });
      },
    });
    this.#config.start();
    this.#watch.start();
    this.#state?.start();
  }

  /** The speaker leaves the ring and its routers while it still serves: others take over before it stops (L2-161, L2-162, BGP-78). */
  async leave(): Promise<void> {
    const { nodeName, ignoresExcludeLabel, pod } = this.#parts;
    const node = this.#nodes.get(nodeName);
    const isLeaving = node !== undefined && isOutOfService(node, ignoresExcludeLabel);
    await Promise.all([
      ...this.#features.map(async (feature) => feature.leave?.()),
      ...this.#announcers.values().map(async ({ edge }) => edge.leave?.(isLeaving, drainMs(pod))),
    ]);
  }

  /** Sends nothing to clients: the next owner's gratuitous frames update their tables (L2-161). */
  stop(): void {
    this.#isStopped = true;
    this.#watch.stop();
    this.#config.stop();
    this.#state?.stop();
    for (const { statuses, handovers } of this.#announcers.values()) {
      statuses?.stop();
      handovers.cancelAll();
    }
    clearImmediate(this.#nextTurn);
    clearImmediate(this.#nextInterfaces);
    this.#timers.cancelAll();
    this.#reports.flush();
    this.#recorder.stop();
    this.#interfaces?.close();
    for (const observer of this.#observers) observer.close?.();
    this.ownEvents.stop();
  }

  /** Takes what features send. */
  take(event: Parameters<SpeakerContext["send"]>[0]): void {
    if (event.kind !== "members") return this.#step(event);
    this.#notify(event);
    const waits = this.#features.flatMap((feature) => feature.beforeElection?.() ?? []);
    if (this.#election !== undefined) waits.push(this.#election);
    if (waits.length === 0) return this.#step(event);
    const election = (this.#election = Promise.all(waits).then(() => {
      if (this.#election === election) this.#election = undefined;
      if (!this.#isStopped) this.#step(event);
    }));
  }

  #announcedServices(): readonly string[] {
    const leaving = this.#announcers.values().flatMap(({ handovers }) => handovers.names());
    return [...new Set([...this.#speaker.announced.keys(), ...leaving])];
  }

  #notify(change: SpeakerChange): void {
    for (const observer of this.#observers) observer.on?.(change);
  }

  #takeEvent(event: ClusterEvent): void {
    if (event.kind === "node") {
      if (event.node === undefined) this.#nodes.delete(event.name);
      else this.#nodes.set(event.name, event.node);
      // Each node has a speaker, which lists the same objects.
      this.#parts.client.clientCount = this.#nodes.size;
    }
    this.#step(event);
    if (event.kind === "synced") this.#readiness.synced();
    this.#notify(event);
  }

  #takeOutcome(outcome: ConfigOutcome): void {
    this.#state?.report(outcome);
    this.#readiness.take(outcome);
    if (outcome.kind === "accepted")
      this.#notify({ kind: "config-accepted", config: outcome.config });
    this.#step({ kind: "config", outcome });
    this.#notify({ kind: "config-changed" });
  }

  #takeInterfaces(interfaces: readonly NetworkInterface[]): void {
    const plan = planInterfaces(interfaces, this.#parts.exclusion);
    this.#interfacePace.take(plan);
    if (this.#nextInterfaces === undefined) this.#showInterfaces();
    this.#step({ kind: "interfaces", names: new Set(plan.localNames) });
  }

  #showInterfaces(): void {
    const plan = this.#interfacePace.next();
    const { isBehind } = this.#interfacePace;
    this.#nextInterfaces = isBehind ? setImmediate(() => this.#showInterfaces()) : undefined;
    this.#notify({ kind: "interfaces", plan });
  }

  #step(event: SpeakerEvent): void {
    for (const command of this.#speaker.step(this.#revised(event))) this.#run(command);
    // As a member without a configuration it would be elected for addresses that it does not announce.
    if (event.kind === "config" && event.outcome.kind !== "accepted") return;
    if (this.#awaited.delete(event.kind) && this.#awaited.size === 0)
      this.#notify({ kind: "ready" });
  }

  #revised(event: SpeakerEvent): SpeakerEvent {
    if (event.kind !== "endpoints") return event;
    for (const feature of this.#features) {
      const endpoints = feature.reviseEndpoints?.(event.key);
      if (endpoints !== undefined) return { ...event, endpoints };
    }
    return event;
  }

  #continue(): void {
    this.#nextTurn = undefined;
    this.#step({ kind: "continue" });
    if (this.#nextTurn === undefined) this.#reports.release();
  }

  #run(command: Command): void {
    switch (command.kind) {
      case "announce":
        this.#announce(command);
        return;
      case "withdraw":
        this.#withdraw(command);
        return;
      case "passed-all":
        // Before this point, objects of Services that are yet to be announced would count as obsolete.
        for (const { statuses } of this.#announcers.values()) statuses?.start();
        this.#notify(command);
        this.#reportMoves();
        this.#readiness.decided();
        return;
      case "continue":
        this.#reports.hold();
        this.#nextTurn ??= setImmediate(() => this.#continue());
        return;
      case "moved":
        this.#moved(command);
        return;
      default:
        this.#passOn(command);
    }
  }

  #passOn(command: Exclude<Command, { kind: "announce" | "withdraw" | "continue" }>): void {
    const { updates, updateErrors, configStale, configLoaded } = this.#metrics;
    if (command.kind === "record-event") {
      // The newest event names the owner (L2-150), so it has the time of the decision.
      const at = timestampOfSecond();
      this.#reports.add(() => this.#recorder.record(command.note, at));
    } else if (command.kind === "log") {
      this.#reports.add(() => this.#parts.logger[command.level](command.fields));
    } else if (command.kind === "count-update") {
      updates.inc();
      if (command.hasFailed) updateErrors.inc();
    } else if (command.kind === "config-state") {
      configStale.set(command.isStale ? 1 : 0);
      if (!command.isStale) configLoaded.set(1);
    } else this.#notify(command);
  }

  #announce(command: Extract<SpeakerCommand<unknown>, { kind: "announce" }>): void {
    const { nodeName: node } = this.#parts;
    const { service, announcement, status } = command;
    const { ips, protocol } = announcement;
    const { edge, statuses, handovers } = this.#announcerOf(protocol);
    handovers.cancel(service);
    edge.announce(service, announcement);
    for (const ip of ips) {
      this.#metrics.announced.set(1, { service, protocol, node, ip: formatAddress(ip) });
    }
    statuses?.set(service, status);
    this.#notify({ kind: "announced", service, protocol, ips });
  }

  #moved(move: Extract<SpeakerCommand, { kind: "moved" }>): void {
    this.moves.moved(move, { nowMs: monotonicMs(), at: timestamp() });
    this.#timers.setOnce("moves", gatherMs);
    this.#notify(move);
  }

  /**
   * Endpoints change one Service at a time. A pass over all Services reports its moves at the end, when all addresses
   * are announced.
   */
  #onMovesTimer(): void {
    if (this.#nextTurn === undefined) this.#reportMoves();
    else this.#timers.set("moves", gatherMs);
  }

  #reportMoves(): void {
    this.#timers.cancel("moves");
    const groups = this.moves.takeUnreported();
    for (const group of groups) this.#logMoves(group);
    const notes = this.#moveEvents.notes(groups, monotonicMs());
    for (const note of notes) this.#reporter.report(note);
  }

  /** Writes one line for all addresses that moved together. */
  #logMoves(group: MoveGroup): void {
    const { at: _, service: __, ips: ___, announcedMs, ...why } = group[0].move;
    const last = group.at(-1)?.move.announcedMs;
    const times = announcedMs === undefined ? {} : { announcedMs, lastAnnouncedMs: last };
    const isOurs = why.to === this.#parts.nodeName;
    const event = isOurs ? "takeover" : "handover";
    const msg = isOurs ? "took over addresses of another node" : "handed addresses over";
    this.#parts.logger.info({ event, ...why, addresses: addressesIn(group), ...times, msg });
  }

  /** The state machine has only the protocols that `add` gave it. */
  #announcerOf(protocol: string): Announcer {
    return this.#announcers.get(protocol)!;
  }

  #stopAnnouncing(protocol: string, service: string): void {
    const { edge, statuses } = this.#announcerOf(protocol);
    edge.withdraw(service);
    statuses?.set(service, undefined);
    this.#notify({ kind: "announced", service, protocol, ips: [] });
  }

  #withdraw(command: Extract<SpeakerCommand<unknown>, { kind: "withdraw" }>): void {
    const { nodeName: node } = this.#parts;
    const { service, announcement, isHandedOver } = command;
    const { protocol } = announcement;
    const { edge, statuses, handovers } = this.#announcerOf(protocol);
    handovers.cancel(service);
    // Make before break: for a moment two nodes answer, so that there is no gap.
    const leavingMs = isHandedOver ? edge.handOver?.(service) : undefined;
    if (isHandedOver) handovers.set(service, leavingMs ?? handoverMs);
    else this.#stopAnnouncing(protocol, service);
    // Routers may send packets until the end. The status stays until then, as users switch a node off when it has none.
    if (leavingMs === undefined) statuses?.set(service, undefined);
    for (const ip of announcement.ips) {
      this.#metrics.announced.remove({ service, protocol, node, ip: formatAddress(ip) });
    }
    this.#config.heldChanged();
  }
}

type Command = SpeakerCommand<unknown> | ProtocolCommand;

/** Moves within this time are reported together, outside of a pass over all Services. */
const gatherMs = 1000;
/** Time for a new owner to its first answer, from joining the ring or from an event of the API. */
const handoverMs = 300;
