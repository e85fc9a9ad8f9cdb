/** The port check with the parts that carry it out: connections, traces, the timer, conditions, events and metrics. */
import type { KnownService } from "../../announce/announcing/index.ts";
import type { KubeApiError, KubeClient } from "../../platform/kube/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import {
  atMostEvery,
  holds,
  monotonicMs,
  NamedTimers,
  SharedTimer,
} from "../../platform/process/index.ts";
import type { PortMetrics } from "./metrics.ts";
import {
  type AnnouncedPort,
  announcedPorts,
  decodeTraceMessage,
  diagnosePort,
  type DueCheck,
  encodeTraceMessage,
  mayBePolicy,
  PortCheck,
  type PortNews,
  type PortResult,
  type PortTrace,
  reachedCondition,
  restrictedBy,
  severityOrder,
  statusOfPort,
  type TraceMessage,
  withUnreadPolicies,
} from "../../announce/port-checks/index.ts";
import { changedService } from "../core/service-changes.ts";
import type { SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import { Reporter, wireEventLimit } from "../core/reporter.ts";
import type { WireOffer } from "../wire-checks/index.ts";
import { KubeProxyGuard, type KubeProxyGuardOptions } from "./kube-proxy-guard.ts";
import { kubeProxyProblem } from "./kube-proxy-health.ts";
import { PolicyReader } from "./policy-reader.ts";
import { newCheckId, PortConnections } from "./port-connections.ts";
import { PortTracer } from "./port-tracer.ts";
import type { PortCheckStatus, PortsStatus } from "../../model/speaker-api/index.ts";

export interface PortCheckerOptions extends KubeProxyGuardOptions {
  readonly client: KubeClient;
  readonly metrics: PortMetrics;
  /** The speaker that checks the addresses of a Service checks its ports too. */
  readonly wire: WireOffer;
  readonly serviceOf: (service: string) => KnownService | undefined;
  /** Whether a ready endpoint has the port; undefined: not known. */
  readonly hasEndpoint: (port: AnnouncedPort) => boolean | undefined;
  /** Whether the Service is balanced, and this node alone has pods of it. */
  readonly isServedHere?: (service: string) => boolean;
  /** Whether its address is announced although no pod is ready (EGR-4). */
  readonly isForEgressOnly?: (service: string) => boolean;
  /** Sends a message to another member of the ring. It may be lost. */
  readonly send: (member: string, payload: Uint8Array) => void;
}

/** Limit of the ports in `/status`, and of those with a problem in metrics. */
const maxShown = 1000;
const warnEveryMs = 600_000;

export class PortChecker implements SpeakerObserver {
  readonly #options: PortCheckerOptions;
  readonly #check = new PortCheck(holds);
  readonly #connections = new PortConnections();
  readonly #tracer = new PortTracer(
    (index) => this.#interfaces.find((nic) => nic.index === index)?.name ?? `if${index}`,
  );
  /** The owners' reports, by the id of a traced check that is under way. */
  readonly #traces = new Map<number, PortTrace | undefined>();
  readonly #reporter: Reporter;
  readonly #policies: PolicyReader;
  readonly #kubeProxy: KubeProxyGuard;
  readonly #timers = new NamedTimers<"check">(() => this.#beginDue());
  readonly #restingTimer = new SharedTimer(() => this.#beginDue());
  #interfaces: readonly NetworkInterface[] = [];
  #isClosed = false;
  readonly #warn = atMostEvery(warnEveryMs, (error: unknown) => {
    const msg = "a port cannot be checked or traced on this node; announcing goes on";
    if (!this.#isClosed) this.#options.logger.warn({ op: "checkPort", error, msg });
  });

  constructor(options: PortCheckerOptions) {
    this.#options = options;
    this.#reporter = new Reporter(options, { limit: wireEventLimit });
    this.#policies = new PolicyReader(options.client);
    this.#kubeProxy = new KubeProxyGuard(options);
  }

  on(change: SpeakerChange): void {
    this.#kubeProxy.on(change);
    const changed = changedService(change, "owner-changed");
    if (changed !== undefined) this.serviceChanged(changed);
    if (change.kind === "interfaces") this.#interfaces = change.plan.all;
    if (change.kind !== "members") return;
    // Another speaker may check some Services now. Those that this one gains come with results of the wire check.
    for (const service of this.#check.services()) {
      if (this.#options.wire.checkedHere(service) === undefined) this.serviceChanged(service);
    }
  }

  /** Also to be called when the wire check has a new result for an address of the Service. */
  serviceChanged(service: string): void {
    const { wire, serviceOf } = this.#options;
    const owned = wire.checkedHere(service);
    const known = serviceOf(service);
    const isServedHere = owned !== undefined && this.#options.isServedHere?.(service) === true;
    const isForEgressOnly = owned && this.#options.isForEgressOnly?.(service);
    const surroundings = { interfaces: this.#interfaces, wire, isServedHere, isForEgressOnly };
    const ports = owned && known ? announcedPorts(owned, known.view, surroundings) : [];
    const own = ports.map((port) => ({ ...port, uid: known?.reference.uid }));
    if (!this.#check.setPorts(service, own, monotonicMs())) return;
    this.writeCondition(service);
    this.#setTimer();
  }

  /** Takes a user message of the ring. */
  onMessage(payload: Uint8Array): void {
    const message = decodeTraceMessage(payload);
    if (message?.kind === "request") this.#trace(message).catch(this.#warn);
    if (message?.kind === "failure" && this.#options.wire.isOwn(message.ip))
      this.#kubeProxy.take(message);
    if (message?.kind === "report" && this.#traces.has(message.id))
      this.#traces.set(message.id, message.trace);
  }

  /** The data for `/status`. Ports with a problem come first. */
  show(): PortsStatus {
    const counts: Record<string, number> = {};
    const checks: PortCheckStatus[] = [];
    for (const service of this.#check.services()) {
      for (const { port, result } of this.#check.portsOf(service)) {
        if (result === undefined) continue;
        const { reason, text: message } = result;
        counts[reason] = (counts[reason] ?? 0) + 1;
        checks.push({
          service,
          port: port.title,
          owner: port.owner,
          reached: statusOfPort(result),
          reason,
          message,
        });
      }
    }
    return {
      counts,
      checks: checks.sort((a, b) => severityOrder(a) - severityOrder(b)).slice(0, maxShown),
      undecided: this.#check
        .undecided()
        .slice(0, maxShown)
        .map(({ port, failures }) => ({ service: port.service, failure: failures?.reason })),
      kubeProxyDown: this.#kubeProxy.evidence,
    };
  }

  showMetrics(): void {
    const { results, unreached } = this.#options.metrics;
    const { counts, checks } = this.show();
    results.reset();
    for (const [reason, count] of Object.entries(counts)) results.set(count, { reason });
    unreached.reset();
    for (const { service, port, reached, reason } of checks) {
      if (reached === "False") unreached.set(1, { service, port, reason });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timers.cancelAll();
    this.#restingTimer.cancel();
    this.#connections.close();
    this.#tracer.close();
    this.#kubeProxy.close();
  }

  #setTimer(): void {
    const ms = this.#check.nextMs - monotonicMs();
    if (!Number.isFinite(ms) || this.#isClosed) return;
    const waitMs = Math.max(0, Math.ceil(ms)) + 1;
    // A shared timer that runs early finds nothing due, and is set again for the next heartbeat.
    if (this.#check.isResting) this.#restingTimer.set(waitMs);
    else this.#timers.set("check", waitMs);
  }

  #beginDue(): void {
    for (const due of this.#check.takeDue(monotonicMs())) void this.#run(due);
    this.#setTimer();
  }

  async #run(due: DueCheck): Promise<void> {
    const { port } = due.checked;
    const found = await this.#connect(due).catch((error: unknown): undefined => {
      this.#warn(error);
    });
    if (this.#isClosed) return;
    // A failure may come from a path that is out of date, such as an address that this node no longer has.
    if (found?.reason !== "PodAnswers") this.serviceChanged(port.service);
    const news = this.#check.finish(due.checked, found, monotonicMs());
    if (found !== undefined && news !== "none") this.#report(port, found, news);
    this.#setTimer();
  }

  async #connect({ checked: { port }, path, isTraced }: DueCheck): Promise<PortResult> {
    const { nodeName: from, send, metrics, hasEndpoint } = this.#options;
    const id = newCheckId();
    if (isTraced) {
      this.#traces.set(id, undefined);
      send(
        port.owner,
        encodeTraceMessage({ kind: "request", id, from, ip: formatAddress(port.ip) }),
      );
    }
    try {
      const outcome = await this.#connections.connect(id, port, path);
      metrics.connections.inc(1, { outcome });
      const trace = this.#traces.get(id);
      const { source } = path;
      const seen = diagnosePort(port, { outcome, source, trace, hasEndpoint: hasEndpoint(port) });
      const result = mayBePolicy(seen) ? await this.#byPolicies(port, source, seen) : seen;
      if (statusOfPort(result) === "False") void this.#warnOwner(id, port, source);
      return result;
    } finally {
      this.#traces.delete(id);
    }
  }

  /** With the policy Cluster, pods see a node's address for clients too, so a check fares as they do. */
  async #byPolicies(port: AnnouncedPort, source: IpAddress, seen: PortResult): Promise<PortResult> {
    if (this.#options.serviceOf(port.service)?.view.externalTrafficPolicy !== "Local") return seen;
    try {
      const policy = await this.#policies.restricting(port, source);
      return policy === undefined ? seen : restrictedBy(policy, source);
    } catch (error) {
      const { status } = error as KubeApiError;
      if (status === 403) return withUnreadPolicies(seen);
      if (status === 404) return seen;
      // The last result stays, so that an outage of the API server raises no alarm.
      throw error;
    }
  }

  async #warnOwner(
    id: number,
    { owner, service, ip, port }: AnnouncedPort,
    source: IpAddress,
  ): Promise<void> {
    const { nodeName: from, send } = this.#options;
    if ((await kubeProxyProblem()) !== undefined || this.#isClosed) return;
    const ends = { source: formatAddress(source), ip: formatAddress(ip), port };
    send(owner, encodeTraceMessage({ kind: "failure", id, from, service, ...ends }));
  }

  async #trace({ id, from, ip }: Extract<TraceMessage, { kind: "request" }>): Promise<void> {
    const { wire, send } = this.#options;
    const trace = wire.isOwn(ip) ? await this.#tracer.trace(id, ip) : undefined;
    if (trace !== undefined && !this.#isClosed)
      send(from, encodeTraceMessage({ kind: "report", id, trace }));
  }

  #report({ service, title }: AnnouncedPort, result: PortResult, news: PortNews): void {
    const { nodeName, logger, serviceOf } = this.#options;
    this.writeCondition(service);
    const status = statusOfPort(result);
    const object = serviceOf(service)?.reference;
    if (object === undefined || (status === "True" && news !== "recovered")) return;
    const fields = {
      event: "portCheck",
      service,
      port: title,
      reason: result.reason,
      msg: result.text,
    };
    logger[status === "False" ? "warn" : "info"](fields);
    const message = `${title}: ${result.text} (checked from node "${nodeName}")`;
    this.#reporter.report({ ...eventKinds[status], object, message });
  }

  writeCondition(service: string): void {
    const condition = reachedCondition(this.#check.portsOf(service));
    if (condition !== undefined) this.#options.wire.setReached(service, condition);
  }
}

const eventKinds = {
  True: { type: "Normal", reason: "PortReached" },
  False: { type: "Warning", reason: "PortNotReached" },
  Unknown: { type: "Normal", reason: "PortRestricted" },
} as const;
