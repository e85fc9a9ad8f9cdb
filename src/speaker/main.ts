/**
 * Program 2: announces addresses from one node. This file reads the flags, opens all parts, and waits for the signal to
 * stop.
 */

import { BgpProtocol, Layer2Protocol } from "../announce/announcing/index.ts";
import type {
  BgpResponse,
  NodeResponse,
  SpeakerEndpoints,
  StatusResponse,
} from "../model/speaker-api/index.ts";
import type { KubeObject } from "../model/kube/index.ts";
import { strictArpAdvice } from "../protocols/layer2/index.ts";
import { EventRecorder, type KubeClient, openCluster } from "../platform/kube/index.ts";
import {
  type Logger,
  modernFlags,
  type ProgramOutput,
  type ProcessInterface,
  standardStreams,
  startProgram,
  stopSignal,
} from "../platform/process/index.ts";
import { Metrics } from "../platform/metrics/index.ts";
import {
  keepHeapSmall,
  keepReturningMemory,
  readArpIgnore,
  scanNetworkInterfaces,
} from "../platform/linux/index.ts";
import type { AbsenceTimes, ClaimChanges } from "../protocols/ring/index.ts";
import { openPages, retryWhileUnready, readOwnPod, clientMetrics } from "../daemon/index.ts";
import { serviceBgpStatuses, serviceL2Statuses } from "../model/status/index.ts";
import { BgpEdge } from "./bgp/native/bgp-edge.ts";
import type { SessionsEdge } from "./bgp/sessions-edge.ts";
import { behindKubeProxy } from "./bgp/kube-proxy-gate.ts";
import { clusterServices } from "./core/cluster-view.ts";
import type { DeadNodeMarker } from "./node-failover/dead-node-marker.ts";
import { type NodeFailover, openNodeFailover } from "./node-failover/open-node-failover.ts";
import { ConnectionForwarder } from "./forwarding/connection-forwarder.ts";
import { openFrr } from "./bgp/frr/open-frr.ts";
import { FrrK8sEdge } from "./bgp/frr-k8s/frr-k8s-edge.ts";
import { ConditionWriter } from "./wire-checks/condition-writer.ts";
import { PortChecker } from "./port-checks/port-checker.ts";
import { readExcludedInterfaces } from "./core/excluded-interfaces.ts";
import { gossipSettings } from "./ring/gossip-settings.ts";
import {
  durationOf,
  findBadSpeakerFlag,
  modernSpeakerFlags,
  parseSpeakerFlags,
  type SpeakerFlags,
} from "./core/flags.ts";
import { Layer2Announcer } from "./layer2/layer2-announcer.ts";
import { showLayer2Counts } from "./layer2/layer2-counts.ts";
import { chooseResponder } from "./layer2/layer2-responder.ts";
import { ProxyResponder } from "./layer2/proxy-responder.ts";
import { ringObserver } from "./ring/open-ring.ts";
import { GossipSecrets } from "./ring/gossip-secrets.ts";
import { MoveLog } from "./core/move-log.ts";
import { probePage } from "./probes/probe-endpoint.ts";
import { layer2Edge } from "./layer2/layer2-edge.ts";
import type { ProtocolEdge } from "./core/protocol-edge.ts";
import { AddressProber } from "./probes/address-prober.ts";
import { type RingMembers, RingMembership } from "./ring/ring-membership.ts";
import { type ProgramParts, SpeakerLoop } from "./core/speaker-loop.ts";
import { nodePage, type NodePageSources } from "./reports/node-page.ts";
import { NodePageConfig } from "./reports/node-page-config.ts";
import { unavailableFeatures } from "./reports/unavailable-features.ts";
import { UnannouncedWatch } from "./reports/unannounced-watch.ts";
import { layer2Status } from "./layer2/layer2-status.ts";
import { readTimingsFile } from "./ring/timings-file.ts";
import { WireChecker } from "./wire-checks/wire-checker.ts";
import { wireMetrics } from "./wire-checks/metrics.ts";
import { portMetrics } from "./port-checks/metrics.ts";
import { ringMetrics } from "./ring/metrics.ts";
import { bgpMetrics } from "./bgp/metrics.ts";
import { probeMetrics } from "./probes/metrics.ts";
import { reportMetrics } from "./reports/metrics.ts";
import { speakerMetrics } from "./core/metrics.ts";
import { layer2Metrics } from "./layer2/metrics.ts";
import { failoverMetrics } from "./node-failover/metrics.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Runs until a signal asks to stop; the result is the exit status (LC-43, FL-2). */
export function runSpeaker(
  argv: string[],
  env: Environment,
  output: ProgramOutput = standardStreams,
): Promise<number> {
  return startProgram({
    name: "speaker",
    parsed: parseSpeakerFlags(argv, env),
    withoutEffect: { ...modernFlags, ...modernSpeakerFlags },
    env,
    output,
    run: (flags, logger, processInterface) => {
      keepHeapSmall();
      keepReturningMemory();
      return run({ flags, env, logger, processInterface });
    },
  });
}

const healthHost = "127.0.0.1";

interface SpeakerStart {
  readonly flags: SpeakerFlags;
  readonly env: Environment;
  readonly logger: Logger;
  readonly processInterface: ProcessInterface;
}

/** Opens all parts in order of their dependences and waits. An error here prevents the start. */
async function run(start: SpeakerStart): Promise<number> {
  const { flags, env, logger, processInterface } = start;
  const bgpType = env["METALLB_BGP_TYPE"] ?? "native";
  const times = checkFlags(flags, bgpType);
  const secrets = new GossipSecrets({ flags, logger, isModern: processInterface === "modern" });
  let ring: RingMembership | undefined;
  const exclusion = processInterface === "modern" ? readExcludedInterfaces() : undefined;
  const announcer = openAnnouncer(start, () => ring?.silenceLimitMs);
  const { client, namespace } = openCluster(flags, env, "speaker");
  const gossip = readGossipSettings(start, namespace, secrets);
  const pod = await ownPod(start, client, namespace);
  secrets.follow(client, namespace, pod);
  const metrics = new Metrics();
  const ofSpeaker = metrics.add({ ...speakerMetrics, ...layer2Metrics });
  metrics.onScrape(() => showLayer2Counts(ofSpeaker, announcer));
  const moves = new MoveLog();
  const source = { component: "metallb-speaker", host: flags["node-name"] };
  const ownEvents = new EventRecorder(client, source, logger);
  const deciding = { hasGossip: !("off" in gossip), bgpType, metrics, ownEvents };
  const { protocols, proxy, unannounced } = openProtocols(start, deciding, () => program);
  const shared = { client, metrics, ownEvents, proxy };
  const { deadNodes, detours, draining } = openKeepers(start, { ...shared, gossip }, () => program);
  ring = await openRing(start, {
    ...shared,
    deadNodes,
    gossip,
    moves,
    times,
    onMessage: (payload) => ports?.onMessage(payload),
    onMembers: (members) => program.setMembers(members),
    onOtherKey: () => secrets.read(),
    onTurn: () => announcer.onWake(),
    onClaims: (claims) => program.setClaims(claims),
  });
  const { wire, ports } = openChecks(start, { ...shared, namespace, pod, ring }, () => program);
  const probes = processInterface === "modern" ? openProbes(start, announcer, metrics) : undefined;
  const bgp = openSessions(start, metrics, { client, namespace, bgpType, ownEvents });
  const config = new NodePageConfig(flags["node-name"], namespace);
  const watching = [ring && ringObserver(start, ring), proxy, wire, ports, probes, unannounced];
  const program: SpeakerLoop = new SpeakerLoop({
    namespace,
    client,
    logger,
    protocols,
    edges: [layer2Edge(announcer, logger), gated(start, bgp.edge, () => program)],
    moves,
    ownEvents,
    statuses: statusesOf(wire),
    observers: [...watching, deadNodes, detours, draining, config].filter((one) => !!one),
    bgpType,
    pod,
    ...namesIn(flags),
    metrics: { ...metrics.add(clientMetrics), ...ofSpeaker },
    awaitsMembers: ring !== undefined,
    onCommand: commandsTo(ring, bgp.edge, [proxy, wire, ports]),
    exclusion,
    // A new member may be elected at once, so this speaker joins when it can serve.
    onReady: () => ring?.start(),
  });
  const stopped = stopSignal();
  program.start();
  // Announcing does not wait for the HTTP pages.
  const unavailable = () => unavailableFeatures(announcer.responder, detours?.failure);
  const setup = { bgpType, exclusion, secret: () => secrets.current, config, unavailable };
  const node = openNodePage(start, { ...bgp, ...setup, ring });
  const sources = { program, announcer, bgp, wire, ports, ring: ring ?? gossip, node, draining };
  const morePages = pagesAbout(start, { ...sources, config });
  const pages = await openSpeakerPages(start, { ...shared, morePages, probes, secrets, program });
  logger.info({ op: "shutdown", signal: await stopped, msg: "stopping" });
  await stopAll({ ring, secrets, program, ownEvents, pages, client });
  return 0;
}

function commandsTo(
  ring: RingMembership | undefined,
  bgp: SessionsEdge,
  checks: readonly (ProxyResponder | WireChecker | PortChecker | undefined)[],
): ProgramParts["onCommand"] {
  return (command) => {
    if (command.kind === "use") ring?.use(command.use);
    else if (command.kind === "peers")
      bgp.setPeers(command.peers, command.bfdProfiles, command.bgpExtras);
    else for (const one of checks) one?.ownerChanged(command);
  };
}

interface Running {
  readonly ring: RingMembership | undefined;
  readonly secrets: GossipSecrets;
  readonly program: SpeakerLoop;
  readonly ownEvents: EventRecorder;
  readonly pages: { close(): Promise<void> };
  readonly client: KubeClient;
}

/**
 * The speaker leaves the ring and its routers first, while it still answers: others take over before it stops (L2-161,
 * L2-162, BGP-78).
 */
async function stopAll({
  ring,
  secrets,
  program,
  ownEvents,
  pages,
  client,
}: Running): Promise<void> {
  await Promise.all([ring?.leave(), program.leave()]);
  program.stop();
  ownEvents.stop();
  secrets.stop();
  ring?.close();
  await pages.close();
  await client.close();
}

function readGossipSettings(
  { flags, processInterface }: SpeakerStart,
  namespace: string,
  { keyring: keys }: GossipSecrets,
): ReturnType<typeof gossipSettings> {
  const isModern = processInterface === "modern";
  const fileTimings = isModern ? readTimingsFile() : undefined;
  return gossipSettings({ flags, isModern, namespace, keys, fileTimings });
}

/** v0.9.5 did not read its pod, and its role does not allow it. */
async function ownPod(
  { flags, processInterface, logger }: SpeakerStart,
  client: KubeClient,
  namespace: string,
): Promise<KubeObject | undefined> {
  if (processInterface !== "modern") return undefined;
  const read = () => readOwnPod(client, namespace, flags["pod-name"]);
  try {
    return await retryWhileUnready(logger, read, { flags, processInterface, healthHost });
  } catch (error) {
    // A request that hangs would keep the process.
    await client.close();
    throw error;
  }
}

interface PageSources {
  readonly program: SpeakerLoop;
  readonly announcer: Layer2Announcer;
  readonly bgp: BgpSessions;
  readonly wire: WireChecker | undefined;
  readonly ports: PortChecker | undefined;
  readonly ring: RingMembership | ReturnType<typeof gossipSettings>;
  readonly node: () => Promise<NodeResponse>;
  readonly draining: ConnectionForwarder;
  readonly config: NodePageConfig;
}

/** JSON pages about the speaker's state, for the verbs of `metallb` that ask speakers. */
function pagesAbout(
  { flags }: SpeakerStart,
  { program, announcer, bgp, wire, ports, ring, node, draining, config }: PageSources,
): SpeakerEndpoints {
  const wirePage = () => wire?.show() ?? { off: "--wire-check is false" };
  return {
    "/node": node,
    "/announcements": () => ({
      self: flags["node-name"],
      services: program.announcedServices(),
      ...(wire && { checks: wire.ownerChecks() }),
    }),
    "/draining": () => draining.show(),
    "/bgp": () => ({ self: flags["node-name"], ...bgp.showRoutes() }),
    "/wire": wirePage,
    "/status": () => ({
      self: flags["node-name"],
      advice: strictArpAdvice(scanNetworkInterfaces(), readArpIgnore),
      layer2: layer2Status(announcer),
      wire: wirePage(),
      configuration: program.readiness.configuration,
      unready: program.readiness.whyUnready(),
      evacuatedSince: config.evacuatedSince,
      ...(ports && { ports: ports.show() }),
      ...bgp.show(),
    }),
    "/members": () =>
      ring instanceof RingMembership ? ring.members() : { off: "off" in ring ? ring.off : "" },
  };
}

interface NodePageParts extends Omit<NodePageSources, "nodeName" | "checkReach"> {
  readonly ring: RingMembership | undefined;
}

function openNodePage(
  { flags }: SpeakerStart,
  { ring, ...sources }: NodePageParts,
): () => Promise<NodeResponse> {
  const nodeName = flags["node-name"];
  const checkReach = ring && (() => ring.checkReach());
  return nodePage({ ...sources, nodeName, checkReach });
}

/** Throws if the flag demands the kernel's responder and it cannot be opened. */
function openAnnouncer(
  { flags, logger }: SpeakerStart,
  silenceLimitMs: () => number | undefined,
): Layer2Announcer {
  const logsRequests = ["all", "debug"].includes(flags["log-level"]);
  const responder = chooseResponder({ choice: flags["layer2-responder"], logsRequests });
  const answer =
    responder.way === "kernel"
      ? "the kernel answers, packet sockets do the rest"
      : "packet sockets answer alone";
  const msg = `ARP and NDP: ${answer}: ${responder.explanation}`;
  logger.info({ op: "layer2Responder", way: responder.way, reason: responder.reason, msg });
  return new Layer2Announcer({ logger, logsRequests, responder, silenceLimitMs });
}

interface RingStart {
  readonly gossip: ReturnType<typeof gossipSettings>;
  readonly client: KubeClient;
  readonly metrics: Metrics;
  readonly moves: MoveLog;
  readonly ownEvents: EventRecorder;
  readonly onMembers: (members: RingMembers) => void;
  readonly onClaims: (claims: ClaimChanges) => void;
  readonly onMessage: (payload: Uint8Array) => void;
  readonly onOtherKey: () => void;
  readonly onTurn: () => void;
  readonly deadNodes: DeadNodeMarker | undefined;
  readonly times: AbsenceTimes;
  readonly proxy: ProxyResponder;
}

interface WireStart {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly pod: KubeObject | undefined;
  readonly metrics: Metrics;
  readonly ownEvents: EventRecorder;
  readonly ring: RingMembership | undefined;
  readonly proxy: ProxyResponder;
}

/** The wire check and the port check. Each is absent if its flag is off, and the second needs the first. */
function openChecks(
  { flags, logger }: SpeakerStart,
  { client, namespace, pod, metrics, ownEvents, ring, proxy }: WireStart,
  program: () => SpeakerLoop,
): { readonly wire?: WireChecker; readonly ports?: PortChecker } {
  if (!flags["wire-check"]) return {};
  const shared = { nodeName: flags["node-name"], logger, ownEvents };
  const wire = new WireChecker({
    ...shared,
    metrics: metrics.add(wireMetrics),
    hasRing: ring !== undefined,
    proxyAnswers: (ip) => proxy.answersFor(ip),
    ...(ring !== undefined && { reach: () => ring.reach() }),
    ...(flags["port-check"] && { onResult: (service: string) => ports.serviceChanged(service) }),
    conditions: pod && new ConditionWriter({ client, logger, namespace }),
  });
  metrics.onScrape(() => wire.showMetrics());
  if (!flags["port-check"]) return { wire };
  const ports: PortChecker = new PortChecker({
    ...shared,
    metrics: metrics.add(portMetrics),
    wire,
    serviceOf: (service) => program().serviceOf(service),
    hasEndpoint: ({ service, name, ip }) => program().endpoints.hasPort(service, name, ip.family),
    send: (member, payload) => ring?.send(member, payload),
  });
  metrics.onScrape(() => ports.showMetrics());
  return { wire, ports };
}

function openProbes(
  { flags, logger }: SpeakerStart,
  announcer: Layer2Announcer,
  metrics: Metrics,
): AddressProber {
  return new AddressProber({
    nodeName: flags["node-name"],
    logger,
    isAnnounced: (ip) => announcer.addresses.userCount(ip) > 0,
    found: metrics.add(probeMetrics).found,
  });
}

function openProbePage(
  nodeName: string,
  probes: AddressProber,
  secrets: GossipSecrets,
): (text: string) => Promise<string> {
  return probePage({ nodeName, probes, secrets: () => secrets.accepted, nowMs: Date.now });
}

/** Undefined if gossip is off. Elections then include every node that is ready in the API (ML-150, L2-22). */
async function openRing(
  { flags, logger }: SpeakerStart,
  { gossip, metrics, times, proxy, ...rest }: RingStart,
): Promise<RingMembership | undefined> {
  if ("off" in gossip) {
    const msg = `${gossip.off}: no gossip between speakers, a dead node is noticed through the API only`;
    logger.info({ op: "startup", msg });
    return undefined;
  }
  const { settings } = gossip;
  const apiHost = new URL(rest.client.connection.server).hostname;
  // On loopback all speakers share one machine, whose answer would say nothing.
  const absence = /^127\.|^::1$/.test(settings.bindAddress)
    ? undefined
    : { ...times, apiHost, onProxied: proxy.setAbsent.bind(proxy) };
  const own = { nodeName: flags["node-name"], logger, metrics: metrics.add(ringMetrics) };
  const ring = await RingMembership.open({ ...rest, ...own, settings, absence });
  metrics.onScrape(() => ring.showMetrics());
  return ring;
}

/** Throws if a flag is wrong. Returns the times that flags give as text. */
function checkFlags(flags: SpeakerFlags, bgpType: string): AbsenceTimes {
  const bad = findBadSpeakerFlag(flags, bgpType);
  if (bad !== undefined) throw new Error(bad);
  return {
    failoverMs: durationOf(flags, "failover-time"),
    graceMs: durationOf(flags, "restart-grace"),
  };
}

/** The parts that keep connections from being lost. Node failover is absent unless a flag asks for it, and needs the ring. */
function openKeepers(
  { flags, logger }: SpeakerStart,
  { gossip, ...parts }: Pick<RingStart, "client" | "gossip" | "metrics" | "ownEvents">,
  program: () => SpeakerLoop,
): Partial<NodeFailover> & { readonly draining: ConnectionForwarder } {
  const services = clusterServices(flags["lb-class"], program);
  const shared = { nodeName: flags["node-name"], logger, services };
  const draining = new ConnectionForwarder(shared);
  if (!flags["node-failover"] || "off" in gossip) return { draining };
  const failover = openNodeFailover({
    ...parts,
    ...shared,
    metrics: parts.metrics.add(failoverMetrics),
    slicesOn: (node) => program().endpoints.slicesOn(node),
    gossipPort: gossip.settings.port,
  });
  return { ...failover, draining };
}

function namesIn(flags: SpeakerFlags) {
  return {
    nodeName: flags["node-name"],
    configName: flags.config,
    lbClass: flags["lb-class"],
    ignoresExcludeLabel: flags["ignore-exclude-lb"],
    passesSecrets: flags["frrk8s-secret-passthrough"],
  };
}

interface BgpSessions {
  readonly edge: SessionsEdge;
  readonly show: () => Partial<StatusResponse>;
  readonly showRoutes: () => Omit<BgpResponse, "self">;
  readonly peersDown: (() => readonly string[]) | undefined;
}

interface BgpPlace {
  readonly ownEvents: EventRecorder;
  readonly client: KubeClient;
  readonly namespace: string;
  readonly bgpType: string;
}

/** The sessions belong to an FRR in this pod, to the speaker itself, or to frr-k8s. */
function openSessions(start: SpeakerStart, metrics: Metrics, place: BgpPlace): BgpSessions {
  const frr = openFrr({ ...start, ...place });
  const others = { peersDown: undefined, showRoutes: () => ({ off: "FRR has the sessions" }) };
  if (frr !== undefined) return { edge: frr, show: () => ({ frr: frr.status() }), ...others };
  const own = openBgp(start, metrics, place);
  if (own !== undefined) {
    return {
      edge: own,
      show: () => ({ bgp: own.status() }),
      showRoutes: () => ({ sessions: own.sessions() }),
      peersDown: () => own.peersDown(),
    };
  }
  const frrK8s = openFrrK8s(start, place);
  return { edge: frrK8s, show: () => ({ frrK8s: frrK8s.status() }), ...others };
}

function gated(
  { flags }: SpeakerStart,
  edge: SessionsEdge,
  program: () => SpeakerLoop,
): ProtocolEdge {
  return behindKubeProxy(edge, {
    nodeName: flags["node-name"],
    healthPortOf: (service) => program().serviceOf(service)?.view.healthCheckNodePort,
  });
}

/** frr-k8s has the sessions, and the speaker writes its configuration. */
function openFrrK8s({ flags, logger }: SpeakerStart, { client, namespace }: BgpPlace): FrrK8sEdge {
  const frrNamespace = flags["frrk8s-namespace"] || namespace;
  return new FrrK8sEdge({
    client,
    logger,
    nodeName: flags["node-name"],
    namespace: frrNamespace,
    secretsIn:
      frrNamespace === namespace || flags["frrk8s-secret-passthrough"] ? namespace : undefined,
    pauseMs: flags["bgp-debounce-timeout"],
  });
}

/** Undefined where this speaker opens no sessions itself. */
function openBgp(
  { flags, logger }: SpeakerStart,
  metrics: Metrics,
  { bgpType, ownEvents }: BgpPlace,
): BgpEdge | undefined {
  if (bgpType === "frr-k8s") return undefined;
  const edge = new BgpEdge({
    nodeName: flags["node-name"],
    logger,
    ownEvents,
    metrics: metrics.add(bgpMetrics),
  });
  metrics.onScrape(() => edge.showMetrics());
  return edge;
}

interface ProtocolsStart extends Pick<RingStart, "metrics" | "ownEvents"> {
  readonly hasGossip: boolean;
  readonly bgpType: string;
}

/** The protocols, and the parts that ask them about other nodes. */
function openProtocols(
  { flags, logger }: SpeakerStart,
  { hasGossip, bgpType, metrics, ownEvents }: ProtocolsStart,
  services: () => SpeakerLoop,
): Pick<ProgramParts, "protocols"> & { proxy: ProxyResponder; unannounced: UnannouncedWatch } {
  const node = {
    nodeName: flags["node-name"],
    ignoresExcludeLabel: flags["ignore-exclude-lb"],
  };
  const layer2 = new Layer2Protocol({ ...node, hasGossip });
  const proxy = new ProxyResponder({ logger, ownedBy: (owner) => layer2.ownedBy(owner) });
  const unannounced = new UnannouncedWatch({ ...node, bgpType, layer2, services, ownEvents });
  const gauge = metrics.add(reportMetrics).unannounced;
  metrics.onScrape(() => unannounced.showMetric(gauge));
  return { protocols: [layer2, new BgpProtocol({ ...node, bgpType })], proxy, unannounced };
}

function statusesOf(wire: WireChecker | undefined): ProgramParts["statuses"] {
  return {
    layer2: {
      kind: serviceL2Statuses,
      firstConditions: (service) => wire?.firstConditions(service) ?? [],
    },
    bgp: { kind: serviceBgpStatuses },
  };
}

interface SpeakerPages extends Pick<
  Parameters<typeof openPages>[0],
  "metrics" | "client" | "morePages"
> {
  readonly probes: AddressProber | undefined;
  readonly program: SpeakerLoop;
  readonly secrets: GossipSecrets;
}

function openSpeakerPages(
  { flags, logger, processInterface }: SpeakerStart,
  { probes, secrets, program, ...parts }: SpeakerPages,
): ReturnType<typeof openPages> {
  return openPages({
    ...parts,
    whyUnready: () => program.readiness.whyUnready(),
    probePage: probes && openProbePage(flags["node-name"], probes, secrets),
    processInterface,
    flags,
    logger,
    metricsHost: flags.host,
    healthHost,
  });
}
