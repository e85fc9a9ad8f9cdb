/** The ring with the parts that carry out its commands: sockets, timers, the pod list, log lines. */

import { EventEmitter } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { forwardingField } from "../../announce/balancing/index.ts";
import { addressFromBytes, formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import type { Node } from "../../model/kube/index.ts";
import { type InterfacePlan, RingNeighbors } from "../../protocols/layer2/index.ts";
import {
  checkGossipKey,
  checkGossipReach,
  GossipSockets,
  ofOtherSecrets,
} from "../../platform/gossip/index.ts";
import type { KubeClient } from "../../platform/kube/index.ts";
import {
  holds,
  monotonicMs,
  NamedTimers,
  restartNumber,
  within,
} from "../../platform/process/index.ts";
import type { RingMetrics } from "./metrics.ts";
import { sendFrame } from "../../platform/linux/index.ts";
import {
  type AbsenceTimes,
  type ClaimedAddressUse,
  type ClaimChanges,
  decodeSpeakerMeta,
  type DetectorNews,
  Ring,
  type RingCommand,
  type RingEvent,
  minSilenceLimitMs,
} from "../../protocols/ring/index.ts";
import { detectorLogLine, type DetectorLogLine, pauseLogLine } from "./detector-log.ts";
import type { GossipSettings } from "./gossip-settings.ts";
import { KeyWait, keyWaitField } from "./key-wait.ts";
import { MemberAbilities } from "./member-abilities.ts";
import { memberMacs } from "./member-macs.ts";
import { MemberChanges } from "./member-changes.ts";
import { MissedSpeakers } from "./missed-speakers.ts";
import type { MoveLog } from "../core/move-log.ts";
import type { ReportOutputs } from "../core/reporter.ts";
import { NodePresence } from "./node-presence.ts";
import { isShuttingDown } from "./node-shutdown.ts";
import { PauseLog } from "./pause-log.ts";
import { RingHistory } from "./ring-history.ts";
import { RingPeers } from "./ring-peers.ts";
import type { GossipSetup, RingStatus } from "../../model/speaker-api/index.ts";
import type { RingMembers } from "../core/speaker-observer.ts";
import type { GossipReach, MembershipEvents, NodeChecker } from "./ring-offer.ts";

export interface RingMembershipOptions extends ReportOutputs {
  readonly settings: GossipSettings;
  readonly client: Pick<KubeClient, "list">;
  readonly metrics: RingMetrics;
  readonly moves: MoveLog;
  readonly onMembers: (members: RingMembers) => void;
  /** Claims of other speakers that changed. */
  readonly onClaims: (claims: ClaimChanges) => void;
  /** Called when gossip arrives that no key decrypts. */
  readonly onOtherKey?: () => void;
  /** Undefined: no node is asked, and the addresses of a speaker move as soon as it is not a member. */
  readonly absence?: AbsenceOptions | undefined;
}

export interface AbsenceOptions extends AbsenceTimes {
  /** The host in the URL of the API server. */
  readonly apiHost: string;
}

/**
 * How long this speaker goes on answering after it left the ring. The next owner takes over long before, also on a busy
 * machine, and half of the pod's grace period remains (L2-162). Until then both nodes answer and serve.
 */
const answerAfterLeaveMs = 1000;
/**
 * A speaker without members would announce every address. It waits this long for its first join; after that, serving
 * the addresses is more important.
 */
const settleMs = 3000;
/** Leaving itself takes at most a second (ML-108). */
const maxLeaveMs = 1000;

type Effect = "send" | "dial" | "answer" | "message" | "set-timer" | "cancel-timer";
type OfNodes = "ask-node" | "ask-network" | "absence-news" | "elect";

export class RingMembership {
  readonly events = new EventEmitter<MembershipEvents>();
  readonly #options: RingMembershipOptions;
  readonly #ring: Ring;
  readonly #peers: RingPeers;
  readonly #history = new RingHistory();
  readonly #changes: MemberChanges;
  readonly #abilities = new MemberAbilities();
  readonly #pauses = new PauseLog();
  readonly #neighbors: RingNeighbors;
  /** This speaker's own metadata. */
  readonly #metaFields = new Map<string, string>();
  readonly #timers = new NamedTimers((name) => this.#step({ kind: "timer", name }));
  #sockets: GossipSockets | undefined;
  /** Undefined: a dead speaker has no effect on the pods of its node. */
  #nodeChecker: NodeChecker | undefined;
  #onDeparted: (() => void) | undefined;
  #settleTimer: NodeJS.Timeout | undefined;
  #isSettled = false;
  #keyWait: KeyWait | undefined;
  #isReportScheduled = false;
  /** The nodes of the last election with their metadata; undefined: the next one is due in any case. */
  #reported: string | undefined;
  #reportedAbsent: ReadonlySet<string> = new Set();
  readonly #presence: NodePresence | undefined;
  #ownNode: Node | undefined;
  /** Whether this node would keep its addresses without this speaker, as of the last election. */
  #isAwaited = false;
  readonly #missed = new MissedSpeakers();

  constructor(options: RingMembershipOptions) {
    const { settings, nodeName, client, logger } = options;
    this.#options = options;
    this.#changes = new MemberChanges({ ...options, history: this.#history });
    this.#neighbors = new RingNeighbors(settings.advertised);
    this.#ring = new Ring({
      name: nodeName,
      addr: settings.advertised,
      port: settings.port,
      timings: settings.timings,
      isEncrypted: settings.keys.bits > 0 && settings.timings.gossipVerifyOutgoing,
      random: Math.random,
      heartbeatMs: settings.heartbeatMs,
      firstSeq: restartNumber(),
      absence: options.absence,
      holds,
    });
    this.#presence =
      options.absence &&
      new NodePresence({
        ...options,
        apiHost: options.absence.apiHost,
        ring: this.#ring,
        findings: options.metrics.findings,
        step: (event) => this.#step(event),
      });
    this.#peers = new RingPeers({
      client,
      logger,
      nodeName,
      namespace: settings.namespace,
      labels: settings.labels,
      memberAddresses: () => this.#memberAddresses(),
      onAddresses: (addresses) =>
        this.#step({ kind: "addresses", addresses: canonical(addresses) }),
      join: (addresses) => {
        const peers = addresses.map((address) => ({ address, port: settings.port }));
        this.#step({ kind: "join", addresses: peers });
      },
      onSettled: () => this.#settle(),
    });
  }

  /** Opens the sockets; rejects with the reason if that fails. */
  async listen(): Promise<void> {
    const { settings } = this.#options;
    const { timings } = settings;
    this.#sockets = await GossipSockets.open({
      address: settings.bindAddress,
      port: settings.port,
      keys: settings.keys,
      compresses: timings.enableCompression,
      verifiesIncoming: timings.gossipVerifyIncoming,
      verifiesOutgoing: timings.gossipVerifyOutgoing,
      tcpTimeoutMs: timings.tcpTimeoutMs,
      onEvent: (event) => this.#step(event),
      onProblem: (reason, from) => this.#dropped(reason, from),
    });
  }

  start(): void {
    this.#step({ kind: "start" });
    this.#peers.start();
    this.#settleTimer = setTimeout(() => this.#settle(), settleMs);
  }

  /** To be called before `listen`. */
  checkNodesWith(checker: NodeChecker): void {
    this.#nodeChecker = checker;
    this.#ring.findDeadNodes();
  }

  get port(): number {
    return this.#options.settings.port;
  }

  /** Whether this speaker leaves the addresses of absent ones to their nodes. */
  get waitsForSpeakers(): boolean {
    return (this.#options.absence?.graceMs ?? 0) > 0;
  }

  /** Publishes fields of this speaker's metadata to all members. It may be called before `start`. */
  setMetaFields(fields: Readonly<Record<string, string>>): void {
    for (const [field, value] of Object.entries(fields)) this.#metaFields.set(field, value);
    this.#step({ kind: "meta", fields: new Map(this.#metaFields) });
  }

  /** Undefined: the node was deleted. A change of this node's object is a reason to look for members (ML-153). */
  setNode(name: string, node: Node | undefined): void {
    this.#presence?.setNode(name, node);
    if (name !== this.#options.nodeName) return;
    this.#ownNode = node;
    this.#peers.joinMissing();
  }

  /** Takes this machine's current interfaces. */
  setInterfaces(plan: InterfacePlan): void {
    this.#presence?.setInterfaces(plan);
    if (this.#neighbors.setInterfaces(plan.all)) this.#step({ kind: "link-returned" });
  }

  /** Takes a change in how this speaker uses an address whose owner is claimed. */
  use(use: ClaimedAddressUse): void {
    this.#step({ kind: "use", use });
  }

  /** Sends a user message to a member, in one datagram that is encrypted as all gossip is. */
  send(member: string, payload: Uint8Array): void {
    this.#step({ kind: "send-message", member, payload });
  }

  /** The data for `metallb members`. */
  members(): RingStatus {
    const { settings, moves } = this.#options;
    const ring = this.#history.show(this.#ring, monotonicMs(), {
      isEncrypted: settings.keys.bits > 0,
      keyBits: settings.keys.bits,
      heartbeatMs: settings.heartbeatMs,
    });
    const absent = this.#ring.absent(monotonicMs()).map(({ member, leftMs }) => {
      return { name: member.name, leftSeconds: Math.round(leftMs / 1000) };
    });
    return { ...ring, absent, moves: moves.show() };
  }

  /** Which speakers are members here, and which are missing although their pods exist. */
  reach(): GossipReach {
    const { port } = this.#options.settings;
    const unreadable = this.#history.unreadable(monotonicMs());
    const { missing } = this.#peers;
    const listAgain = (): void => this.#peers.listAgain();
    return { port, members: new Set(this.#ring.alive()), missing, unreadable, listAgain };
  }

  /** Asks each other speaker directly, for `metallb doctor`. */
  async checkReach(): Promise<Omit<GossipSetup, "keyMark">> {
    const { advertised, port } = this.#options.settings;
    const own = addressFromBytes(advertised);
    const address = own === undefined ? "" : formatAddress(own);
    const others = [...canonical(new Set(this.#peers.addresses))].filter((one) => one !== address);
    const peers = others.map((other) => ({ address: other, port }));
    const speakers = await checkGossipReach(peers, reachOptions(this.#options.settings));
    return { address, port, speakers };
  }

  /**
   * How long this speaker may be silent before its watchers begin an inquiry, in milliseconds. Undefined without
   * watchers, as memberlist's detector takes many seconds, and if the node would keep its addresses.
   */
  get silenceLimitMs(): number | undefined {
    const isWatched = this.#ring.watchers.length > 0;
    // Other speakers would give the same answers as the kernel.
    if (!isWatched || this.#isAwaited) return undefined;
    return minSilenceLimitMs(this.#options.settings.heartbeatMs);
  }

  /** Leaves the ring, and resolves when other speakers had the time to take over (L2-161, L2-162). */
  async leave(): Promise<void> {
    this.#peers.stop();
    const { client, settings, logger } = this.#options;
    if (
      this.#ring.isAwaited &&
      (await isShuttingDown({ ...settings, client, node: this.#ownNode }))
    ) {
      logger.info({ op: "shutdown", msg: "the node shuts down: handing its addresses over" });
      this.#step({ kind: "hand-over" });
    }
    const departed = new Promise<void>((resolve) => {
      this.#onDeparted = resolve;
    });
    const hasOthers = this.#ring.gossip.members.size > 1;
    this.#step({ kind: "leave" });
    await Promise.all([within(maxLeaveMs, departed), sleep(hasOthers ? answerAfterLeaveMs : 0)]);
  }

  close(): void {
    this.#peers.stop();
    clearTimeout(this.#settleTimer);
    this.#keyWait?.stop();
    this.#presence?.close();
    this.#timers.cancelAll();
    this.#sockets?.close();
  }

  #step(event: RingEvent): void {
    this.events.emit("turn");
    for (const command of this.#ring.step(event, monotonicMs())) this.#run(command);
  }

  #run(command: RingCommand): void {
    switch (command.kind) {
      case "send":
        this.#sockets?.send(command);
        return;
      case "dial":
        this.#sockets?.dial(command);
        return;
      case "answer":
        this.#sockets?.answer(command.stream, command.message);
        return;
      case "set-timer":
        this.#timers.set(command.name, command.ms);
        return;
      case "cancel-timer":
        this.#timers.cancel(command.name);
        return;
      case "message":
        this.events.emit("message", command.payload);
        return;
      default:
        this.#runOfNodes(command);
    }
  }

  #runOfNodes(command: Exclude<RingCommand, { kind: Effect }>): void {
    switch (command.kind) {
      case "ask-node":
      case "ask-network":
        this.#presence?.take(command);
        return;
      case "absence-news":
        this.#changes.confirm(command.news);
        this.#presence?.take(command);
        return;
      case "elect":
        if (command.repeats) this.#reported = undefined;
        this.#reportMembers();
        return;
      default:
        this.#report(command);
    }
  }

  #report(command: Exclude<RingCommand, { kind: Effect | OfNodes }>): void {
    const { logger } = this.#options;
    switch (command.kind) {
      case "member":
        this.#memberChanged(command);
        return;
      case "detector-news":
        this.#found(command.news);
        return;
      case "joined":
        this.#joined(command);
        return;
      case "departed":
        this.#onDeparted?.();
        return;
      case "resolve":
        this.#resolve(command.address);
        return;
      case "claims":
        if (!this.#ring.gossip.isLeaving) this.#options.onClaims(command);
        return;
      case "log":
        logger[command.level](command.fields);
        return;
      case "check-node":
        void this.#checkNode(command.node);
        return;
      default:
        this.#nodeChecker?.take(command, (node) => this.#step({ kind: "node-marked", node }));
    }
  }

  async #checkNode(node: string): Promise<void> {
    const answer = await this.#nodeChecker?.ask(node, this.#ring.isAlive(node));
    this.#step({ kind: "node-checked", node, isSilent: false, ...answer });
  }

  #resolve(address: string): void {
    const request = this.#neighbors.request(address);
    if (request === undefined) return;
    try {
      sendFrame(request.interfaceIndex, request.frame);
    } catch (error) {
      // The kernel asks as well, only later. If frames cannot be sent at all, the responders log it.
      this.#options.logger.debug({ op: "askNeighbor", address, error });
    }
  }

  #memberChanged(command: Extract<RingCommand, { kind: "member" }>): void {
    const { change, member } = command;
    const { members, isLeaving } = this.#ring.gossip;
    if (change === "join") {
      this.#nodeChecker?.returned(member.name);
      this.#presence?.returned(member.name);
    }
    const isAbsent = change === "leave" && [...this.#ring.electable()].includes(member.name);
    const isUnconfirmed = isAbsent && this.#ring.isIsolated(monotonicMs());
    this.#changes.take(
      { ...command, isAbsent, isUnconfirmed },
      members.values(),
      this.#isSettled && !isLeaving,
    );
    if (change === "leave" && member.name !== this.#options.nodeName) this.#peers.joinMissing();
  }

  #settle(): void {
    if (this.#isSettled) return;
    clearTimeout(this.#settleTimer);
    this.#isSettled = true;
    this.#keyWait = this.#waitForKey();
    this.#reportMembers();
  }

  /** Undefined unless running speakers have another key (ML-194). */
  #waitForKey(): KeyWait | undefined {
    const { settings, logger, nodeName } = this.#options;
    const { missing, unreadable, port } = this.reach();
    const others = [...canonical(new Set(missing))].filter((address) => unreadable.has(address));
    if (others.length === 0) return undefined;
    this.setMetaFields({ [keyWaitField]: "" });
    const announces = (name: string): boolean => {
      const meta = this.#ring.gossip.members.get(name)?.meta ?? new Uint8Array();
      return name !== nodeName && !decodeSpeakerMeta(meta)?.fields.has(keyWaitField);
    };
    return new KeyWait(others, {
      logger,
      ask: (address) => checkGossipKey({ address, port }, reachOptions(settings)),
      isMember: (address) => this.#memberAddresses().has(address),
      join: (address) => this.#step({ kind: "join", addresses: [{ address, port }] }),
      isNeeded: () => [...this.#ring.alive()].some(announces),
      onEnd: () => {
        this.#metaFields.delete(keyWaitField);
        this.#step({ kind: "meta", fields: new Map(this.#metaFields) });
        this.#reportMembers();
      },
    });
  }

  /** Reports all changes that arrive together once. A speaker that leaves the ring keeps its members until the end. */
  #reportMembers(): void {
    if (this.#isReportScheduled || !this.#isSettled) return;
    this.#isReportScheduled = true;
    setImmediate(() => {
      this.#isReportScheduled = false;
      if (!this.#ring.gossip.isLeaving) this.#elect();
    });
  }

  /** A speaker that goes and comes back while its node stays moves only balanced addresses, and repeats no gratuitous ARP. */
  #elect(): void {
    const ring = this.#ring;
    // Without members no node is elected, and BGP goes on.
    const alive = new Set(this.#keyWait?.isWaiting ? [] : ring.electable());
    const abilities = this.#abilities.of(ring);
    this.#isAwaited = ring.isAwaited;
    if (this.#presence) this.events.emit("absent", this.#presence.proxied(abilities));
    const nodes = [...alive].sort().map((name) => `${name} ${ring.speakerMeta(name)?.text}`);
    const names = ring.absent(monotonicMs()).map(({ member }) => member.name);
    const absent = new Set(
      names.filter((name) => ring.speakerMeta(name)?.fields.get(forwardingField)),
    );
    const isOnlyOfAbsence = nodes.join("\n") === this.#reported;
    if (isOnlyOfAbsence && absent.symmetricDifference(this.#reportedAbsent).size === 0) return;
    [this.#reported, this.#reportedAbsent] = [nodes.join("\n"), absent];
    const metallbSpeakers = new Set(ring.metallbSpeakers());
    const macs = memberMacs(ring);
    const speakers = new Set([...alive].filter((name) => !metallbSpeakers.has(name)));
    const forwarding = new Map<string, string>();
    for (const name of speakers) {
      const text = ring.speakerMeta(name)?.fields.get(forwardingField);
      if (text !== undefined) forwarding.set(name, text);
    }
    const members = { alive, speakers, metallbSpeakers, abilities, forwarding, macs };
    this.#options.onMembers({ kind: "members", ...members, absent, isOnlyOfAbsence });
  }

  #found(news: DetectorNews): void {
    if (news.kind === "decided") this.#changes.decided(news);
    const { logger, metrics } = this.#options;
    metrics.findings.inc(1, {
      finding: news.kind === "decided" ? news.result : news.kind,
    });
    this.#history.addDetectorNews(news);
    const line = news.kind === "paused" ? this.#pauseLogLine(news.ms) : detectorLogLine(news);
    if (line === undefined) return;
    logger[line.level]({ op: "failureDetector", ...line.fields, msg: line.msg });
  }

  #pauseLogLine(ms: number): DetectorLogLine | undefined {
    const pauses = this.#pauses.take(ms, monotonicMs());
    return pauses && pauseLogLine(pauses);
  }

  #joined({ reached, failed }: Extract<RingCommand, { kind: "joined" }>): void {
    const { logger } = this.#options;
    this.#peers.joined(failed.length === 0);
    const level = this.#missed.levelOf(
      failed.map(({ to }) => to.address),
      reached,
    );
    if (failed.length === 0) {
      if (reached > 0) logger.info({ op: "memberDiscovery", joined: reached, msg: "joined" });
      return;
    }
    const errors = failed.map(({ to, error }) => `${to.address}: ${error}`).slice(0, 5);
    const msg = reached > 0 ? "joined some of the speakers" : "reached none of the speakers";
    const fields = { op: "memberDiscovery", joined: reached, failed: failed.length, errors };
    logger[level]({ ...fields, msg });
  }

  #dropped(reason: string, from: string): void {
    this.#options.metrics.dropped.inc(1, { reason });
    if (ofOtherSecrets.has(reason)) this.#options.onOtherKey?.();
    if (this.#history.isFirstDrop(reason, from, monotonicMs())) {
      const msg = "dropped a packet of gossip; more of this kind are only counted";
      this.#options.logger.warn({ op: "memberlist", reason, from, msg });
    }
  }

  #memberAddresses(): ReadonlySet<string> {
    const { members } = this.#ring.gossip;
    const usable = new Set(this.#ring.alive());
    return new Set(
      [...members.values()].flatMap(({ name, address }) => (usable.has(name) ? address : [])),
    );
  }

  showMetrics(): void {
    const { members, absent, silence, ackTime } = this.#options.metrics;
    const alive = [...this.#ring.alive()];
    members.set(alive.length);
    absent.set(this.#ring.absent(monotonicMs()).length);
    silence.reset();
    ackTime.reset();
    for (const { name, silenceLimitMs } of this.#ring.watched())
      silence.set(silenceLimitMs / 1000, { node: name });
    for (const name of alive) {
      const ackMs = this.#ring.ackMs(name);
      if (ackMs !== undefined) ackTime.set(ackMs / 1000, { node: name });
    }
  }
}

function reachOptions(settings: GossipSettings): Parameters<typeof checkGossipReach>[1] {
  const { bindAddress: from, keys, timings } = settings;
  const { gossipVerifyIncoming: verifiesIncoming, gossipVerifyOutgoing: verifiesOutgoing } =
    timings;
  return { from, keys, verifiesIncoming, verifiesOutgoing };
}

function canonical(addresses: ReadonlySet<string>): ReadonlySet<string> {
  const texts = [...addresses].flatMap((text) => {
    const address = parseAddress(text);
    return address === undefined ? [] : formatAddress(address);
  });
  return new Set(texts);
}
