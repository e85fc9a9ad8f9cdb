/** The speaker's state machine with the parts that carry out its commands. */

import { type Config, type ConfigOutcome, ConfigSource } from "../../model/config/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import type { KubeObject, Node } from "../../model/kube/index.ts";
import { type NetworkInterface, planInterfaces } from "../../protocols/layer2/index.ts";
import type { SpeakerMetrics } from "./metrics.ts";
import { EventRecorder, type KubeClient } from "../../platform/kube/index.ts";
import { type Logger, monotonicMs, NamedTimers, timestamp } from "../../platform/process/index.ts";
import { watchNetworkInterfaces } from "../../platform/linux/index.ts";
import type { ClaimChanges } from "../../protocols/ring/index.ts";
import { type ClientMetrics, ConfigurationStateWriter, ConfigWatch } from "../../daemon/index.ts";
import { ClusterWatch } from "./cluster-watch.ts";
import { InterfacePace } from "./interface-pace.ts";
import { addressesIn, MoveEvents } from "./move-events.ts";
import type { MoveGroup, MoveLog, ReportedMove } from "./move-log.ts";
import { drainMs, isOutOfService } from "./node-maintenance.ts";
import type { ProtocolEdge } from "./protocol-edge.ts";
import { SpeakerReadiness } from "./readiness.ts";
import type { RingMembers } from "../ring/ring-membership.ts";
import { type ServiceStatusOptions, ServiceStatusWriter } from "./service-status-writer.ts";
import {
  type AnnounceableService,
  type KnownService,
  Speaker,
  type SpeakerOptions,
  type ProtocolCommand,
  type SpeakerCommand,
  type SpeakerEvent,
} from "../../announce/announcing/index.ts";
import type { SpeakerObserver } from "./speaker-observer.ts";

export interface ProgramParts extends Omit<SpeakerOptions<unknown, ProtocolCommand>, "configName"> {
  /** Namespace of the configuration, and the name of the ConfigMap. */
  readonly namespace: string;
  readonly configName: string;
  readonly bgpType: string;
  /** This speaker's pod, if the process has the interface of v0.16, which reports in objects (ST-10, ST-20). */
  readonly pod: KubeObject | undefined;
  readonly passesSecrets: boolean;
  readonly client: KubeClient;
  readonly logger: Logger;
  /** One for each protocol of this speaker. */
  readonly edges: readonly ProtocolEdge[];
  readonly moves: MoveLog;
  /**
   * Records the events that only metallb-ts has. They have their own queue, since MetalLB's events may be one for each
   * Service.
   */
  readonly ownEvents: Pick<EventRecorder, "record">;
  /** The status objects of each protocol that has some, by its name. */
  readonly statuses: Readonly<
    Record<string, Pick<ServiceStatusOptions, "kind" | "firstConditions">>
  >;
  readonly observers: readonly SpeakerObserver[];
  readonly metrics: ClientMetrics & SpeakerMetrics;
  /** Receives the commands that only one protocol has. */
  readonly onCommand: (command: ProtocolCommand) => void;
  /** Interfaces with matching names are not used (L2-85). */
  readonly exclusion: RegExp | undefined;
  /** Called when all objects were read and a first configuration is in force, so that this speaker can serve. */
  readonly onReady: () => void;
}

/** Objects in which the speaker reports. */
interface Reports {
  readonly configuration: ConfigurationStateWriter;
  /** The writers of status objects, by protocol. */
  readonly services: ReadonlyMap<string, ServiceStatusWriter>;
}

/** Handles one event at a time, and carries out its commands before the next (L2-16). */
export class SpeakerLoop {
  readonly #parts: ProgramParts;
  readonly #speaker: Speaker<unknown, ProtocolCommand>;
  readonly #source: ConfigSource;
  readonly #config: ConfigWatch;
  readonly #watch: ClusterWatch;
  readonly #recorder: EventRecorder;
  readonly #moveEvents: MoveEvents;
  readonly #reports: Reports | undefined;
  #interfaces: { close(): void } | undefined;
  readonly #interfacePace: InterfacePace;
  #nextInterfaces: NodeJS.Immediate | undefined;
  #nextTurn: NodeJS.Immediate | undefined;
  readonly #edges: ReadonlyMap<string, ProtocolEdge>;
  /** The edges come first, so that announcements do not wait for checks. */
  readonly #observers: readonly SpeakerObserver[];
  /**
   * Services that another node owns now, and that this one announces until the new owner has begun; by protocol and
   * Service.
   */
  readonly #handedOver = new NamedTimers((name) => this.#stopAnnouncing(name));
  readonly #timers = new NamedTimers<"moves">(() => this.#onMovesTimer());
  readonly #awaited = new Set(["synced", "config"]);
  /** The node of this speaker. */
  #node: Node | undefined;
  readonly #readiness = new SpeakerReadiness();

  constructor(parts: ProgramParts) {
    const { nodeName, namespace, configName, client, logger } = parts;
    this.#parts = parts;
    this.#interfacePace = new InterfacePace(parts.exclusion);
    this.#edges = new Map(parts.edges.map((edge) => [edge.name, edge]));
    this.#observers = [...parts.edges, ...parts.observers];
    this.#speaker = new Speaker({ ...parts, configName: `${namespace}/${configName}` });
    this.#recorder = new EventRecorder(
      client,
      { component: "metallb-speaker", host: nodeName },
      logger,
    );
    this.#moveEvents = new MoveEvents(nodeName, monotonicMs());
    this.#source = new ConfigSource({
      ...parts,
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
      config: this.#config,
      onEvent: (event) => this.#takeEvent(event),
    });
    this.#reports = parts.pod && makeReports(parts, parts.pod);
  }

  /** Interfaces are watched at once. Announcing begins with the first configuration and pass (L2-160). */
  start(): void {
    const { logger } = this.#parts;
    this.#interfaces = watchNetworkInterfaces({
      onChange: (interfaces) => this.#takeInterfaces(interfaces),
      onFallback: (error) => {
        const msg = "no events about network interfaces, looking every 10 s";
        logger.warn({ op: "watchInterfaces", error, msg });
      },
    });
    this.#config.start();
    this.#watch.start();
    this.#reports?.configuration.start();
  }

  /** Lets routers find other ways while this node still serves. */
  async leave(): Promise<void> {
    const { ignoresExcludeLabel, pod } = this.#parts;
    const isLeaving = this.#node !== undefined && isOutOfService(this.#node, ignoresExcludeLabel);
    const maxMs = drainMs(pod);
    const edges = [...this.#edges.values()];
    await Promise.all(edges.map(async (edge) => edge.leave?.(isLeaving, maxMs)));
  }

  /** Sends nothing to clients: the next owner's gratuitous frames update their tables (L2-161). */
  stop(): void {
    this.#watch.stop();
    this.#config.stop();
    this.#reports?.configuration.stop();
    for (const writer of this.#reports?.services.values() ?? []) writer.stop();
    clearImmediate(this.#nextTurn);
    clearImmediate(this.#nextInterfaces);
    this.#handedOver.cancelAll();
    this.#timers.cancelAll();
    this.#recorder.stop();
    this.#interfaces?.close();
    for (const observer of this.#observers) observer.close?.();
  }

  serviceOf(service: string): KnownService | undefined {
    return this.#speaker.serviceOf(service);
  }

  announceable(service: string): AnnounceableService | undefined {
    return this.#speaker.announceable(service);
  }

  configOfAllNodes(): Config | undefined {
    return this.#source.forAllNodes();
  }

  /** The keys of all Services of the cluster. */
  services(): Iterable<string> {
    return this.#speaker.services();
  }

  /** Includes Services that are being handed over, as clients may still come for them. */
  announcedServices(): readonly string[] {
    const leaving = [...this.#handedOver.names()].map((name) => name.slice(name.indexOf(" ") + 1));
    return [...new Set([...this.#speaker.announced.keys(), ...leaving])];
  }

  get readiness(): Pick<SpeakerReadiness, "whyUnready" | "configuration"> {
    return this.#readiness;
  }

  get endpoints(): ClusterWatch["endpoints"] {
    return this.#watch.endpoints;
  }

  /** Takes the members that are alive. */
  setMembers(members: RingMembers): void {
    const { macs, ...rest } = members;
    const { alive, metallbSpeakers, abilities } = rest;
    const speakers = new Set([...alive].filter((name) => !metallbSpeakers.has(name)));
    for (const observer of this.#observers) {
      observer.setMemberMacs?.(macs);
      observer.setSpeakers?.(speakers, abilities);
      observer.setAlive?.(alive, speakers);
    }
    this.#step({ kind: "members", ...rest });
  }

  /** Takes claims of other speakers that changed. */
  setClaims(claims: ClaimChanges): void {
    this.#step({ kind: "claims", claims });
  }

  #takeEvent(event: SpeakerEvent): void {
    this.#step(event);
    if (event.kind === "synced") this.#readiness.synced();
    if (event.kind === "node" && event.name === this.#parts.nodeName) this.#node = event.node;
    for (const observer of this.#observers) {
      if (event.kind === "node") observer.setNode?.(event.name, event.node);
      if (event.kind === "service") observer.serviceChanged?.(event.key);
      if (event.kind === "endpoints") observer.endpointsChanged?.(event.key);
    }
  }

  #takeOutcome(outcome: ConfigOutcome): void {
    this.#reports?.configuration.report(outcome);
    this.#readiness.take(outcome);
    if (outcome.kind === "accepted") {
      for (const observer of this.#observers) observer.setConfig?.(outcome.config);
    }
    this.#step({ kind: "config", outcome });
    for (const observer of this.#observers) observer.configChanged?.();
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
    for (const observer of this.#observers) observer.setInterfaces?.(plan);
  }

  #step(event: SpeakerEvent): void {
    for (const command of this.#speaker.step(event)) this.#run(command);
    // As a member without a configuration it would be elected for addresses that it does not announce.
    if (event.kind === "config" && event.outcome.kind !== "accepted") return;
    if (this.#awaited.delete(event.kind) && this.#awaited.size === 0) this.#parts.onReady();
  }

  #continue(): void {
    this.#nextTurn = undefined;
    this.#step({ kind: "continue" });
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
        for (const writer of this.#reports?.services.values() ?? []) writer.start();
        for (const observer of this.#observers) observer.passedAll?.();
        this.#reportMoves();
        this.#readiness.decided();
        return;
      case "continue":
        this.#nextTurn ??= setImmediate(() => this.#continue());
        return;
      default:
        this.#passOn(command);
    }
  }

  #passOn(
    command: Exclude<Command, { kind: "announce" | "withdraw" | "passed-all" | "continue" }>,
  ): void {
    switch (command.kind) {
      case "moved":
        return this.#moved(command);
      case "record-event":
      case "log":
      case "count-update":
      case "config-state":
        return this.#report(command);
      default:
        return this.#parts.onCommand(command);
    }
  }

  #report(command: Extract<SpeakerCommand, { kind: ReportKind }>): void {
    const { logger, metrics } = this.#parts;
    if (command.kind === "record-event") this.#recorder.record(command.note);
    if (command.kind === "log") logger[command.level](command.fields);
    if (command.kind === "count-update") {
      metrics.updates.inc();
      if (command.hasFailed) metrics.updateErrors.inc();
    }
    if (command.kind === "config-state") {
      metrics.configStale.set(command.isStale ? 1 : 0);
      if (!command.isStale) metrics.configLoaded.set(1);
    }
  }

  #announce(command: Extract<SpeakerCommand<unknown>, { kind: "announce" }>): void {
    const { metrics, nodeName: node } = this.#parts;
    const { service, announcement, status } = command;
    const { ips, protocol } = announcement;
    this.#handedOver.cancel(`${protocol} ${service}`);
    this.#edges.get(protocol)?.announce(service, announcement);
    for (const ip of ips) {
      metrics.announced.set(1, { service, protocol, node, ip: formatAddress(ip) });
    }
    this.#reports?.services.get(protocol)?.set(service, status);
  }

  #moved(move: ReportedMove): void {
    this.#parts.moves.moved(move, { nowMs: monotonicMs(), at: timestamp() });
    this.#timers.setOnce("moves", gatherMs);
    for (const observer of this.#observers) observer.moved?.(move.move);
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
    const groups = this.#parts.moves.takeUnreported();
    for (const group of groups) this.#logMoves(group);
    const notes = this.#moveEvents.notes(groups, monotonicMs());
    for (const note of notes) this.#parts.ownEvents.record(note);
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

  #stopAnnouncing(name: string): void {
    const [protocol = "", service = ""] = name.split(" ");
    this.#edges.get(protocol)?.withdraw(service);
    this.#reports?.services.get(protocol)?.set(service, undefined);
  }

  #withdraw(command: Extract<SpeakerCommand<unknown>, { kind: "withdraw" }>): void {
    const { metrics, nodeName: node } = this.#parts;
    const { service, announcement, isHandedOver } = command;
    const { protocol } = announcement;
    const name = `${protocol} ${service}`;
    this.#handedOver.cancel(name);
    // Make before break: for a moment two nodes answer, so that there is no gap.
    const leavingMs = isHandedOver ? this.#edges.get(protocol)?.handOver?.(service) : undefined;
    if (isHandedOver) this.#handedOver.set(name, leavingMs ?? handoverMs);
    else this.#stopAnnouncing(name);
    // Routers may send packets until the end. The status stays until then, as users switch a node off when it has none.
    if (leavingMs === undefined) this.#reports?.services.get(protocol)?.set(service, undefined);
    for (const ip of announcement.ips) {
      metrics.announced.remove({ service, protocol, node, ip: formatAddress(ip) });
    }
    this.#config.heldChanged();
  }
}

type Command = SpeakerCommand<unknown> | ProtocolCommand;
type ReportKind = "record-event" | "log" | "count-update" | "config-state";

/** Moves within this time are reported together, outside of a pass over all Services. */
const gatherMs = 1000;
/** Time for a new owner to its first answer, from joining the ring or from an event of the API. */
const handoverMs = 300;

function makeReports(parts: ProgramParts, pod: KubeObject): Reports {
  const { client, logger, namespace, nodeName: node, statuses } = parts;
  const writer = { node, namespace, pod };
  const owner = { component: "speaker", node } as const;
  return {
    configuration: new ConfigurationStateWriter({ client, logger, namespace, owner, pod }),
    services: new Map(
      Object.entries(statuses).map(([protocol, objects]) => [
        protocol,
        new ServiceStatusWriter({ client, logger, writer, ...objects }),
      ]),
    ),
  };
}
