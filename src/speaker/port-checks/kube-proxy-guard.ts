/** Carries PORT-10 out: asks kube-proxy for its health, connects by way of other nodes, and reports the result. */
import { servingNodes } from "../../announce/election/index.ts";
import {
  addressWithPort,
  type FailedCheck,
  type KubeProxyEvent,
  KubeProxyWatch,
  pathsByNodes,
} from "../../announce/port-checks/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { Reporter, type ReportOutputs } from "../core/reporter.ts";
import type { RingMembers, SpeakerChange, SpeakerObserver } from "../core/speaker-observer.ts";
import type { SpeakerView } from "../core/speaker-view.ts";
import { kubeProxyProblem } from "./kube-proxy-health.ts";
import { newCheckId, PortConnections } from "./port-connections.ts";

export interface KubeProxyGuardOptions extends ReportOutputs {
  readonly cluster: Pick<SpeakerView, "serviceOf" | "announceable">;
  /** Undefined: this node never hands its addresses over. */
  readonly setKubeProxyDown: ((isDown: boolean) => void) | undefined;
}

export class KubeProxyGuard implements SpeakerObserver {
  /** Why this node has given its addresses up, while it has. */
  evidence: string | undefined;
  readonly #options: KubeProxyGuardOptions;
  readonly #watch = new KubeProxyWatch();
  readonly #connections = new PortConnections();
  readonly #timers = new NamedTimers<"ask">(() => void this.#ask());
  #interfaces: readonly NetworkInterface[] = [];
  #macs: RingMembers["macs"] = new Map();
  #problem: string | undefined;
  #isClosed = false;

  constructor(options: KubeProxyGuardOptions) {
    this.#options = options;
  }

  on(change: SpeakerChange): void {
    if (change.kind === "interfaces") this.#interfaces = change.plan.all;
    if (change.kind === "members") this.#macs = change.macs;
  }

  /** Takes another speaker's report about an address of this node. */
  take(check: FailedCheck): void {
    if (this.#options.setKubeProxyDown) this.#step({ kind: "failed-check", check });
  }

  close(): void {
    this.#isClosed = true;
    this.#timers.cancelAll();
    this.#connections.close();
  }

  #step(event: KubeProxyEvent): void {
    if (this.#isClosed) return;
    const { askInMs, tryOtherNodes, isDown } = this.#watch.step(event, monotonicMs());
    if (askInMs !== undefined) this.#timers.set("ask", askInMs);
    if (tryOtherNodes !== undefined) void this.#tryOtherNodes(tryOtherNodes);
    if (isDown !== undefined) this.#publish(isDown);
  }

  async #ask(): Promise<void> {
    this.#problem = await kubeProxyProblem();
    this.#step({ kind: "health", isHealthy: this.#problem === undefined });
  }

  async #tryOtherNodes(check: FailedCheck): Promise<void> {
    const target = { ip: parseAddress(check.ip)!, port: check.port };
    const paths = pathsByNodes(
      check,
      this.#otherNodes(check.service),
      this.#macs,
      this.#interfaces,
    );
    const tries = paths.map(async ({ node, path }) => {
      const outcome = await this.#connections.connect(newCheckId(), target, path);
      if (outcome !== "answered") throw new Error(outcome);
      const place = addressWithPort(target.ip, target.port);
      return `${this.#problem}, and ${place} is served by node "${node}" but not by this one`;
    });
    this.evidence = await Promise.any(tries).catch(() => undefined);
    this.#step({ kind: "tried", isServed: this.evidence !== undefined });
  }

  /** Those that can serve the Service. */
  #otherNodes(service: string): string[] {
    const { cluster, nodeName } = this.#options;
    const isLocal = cluster.serviceOf(service)?.view.externalTrafficPolicy === "Local";
    const withPod = servingNodes(cluster.announceable(service)?.endpoints ?? []);
    const members = [...new Set(this.#macs.values())];
    return members.filter((node) => node !== nodeName && (!isLocal || withPod.has(node)));
  }

  #publish(isDown: boolean): void {
    const reporter = new Reporter(this.#options);
    const log = { event: "kubeProxy" };
    this.#options.setKubeProxyDown?.(isDown);
    if (isDown) {
      const message = `${this.evidence}; other nodes take over its layer 2 addresses until kube-proxy is healthy`;
      reporter.report({ type: "Warning", reason: "KubeProxyDown", message, log });
      return;
    }
    this.evidence = undefined;
    const message = "kube-proxy is healthy again, so the node can own addresses as before";
    reporter.report({ type: "Normal", reason: "KubeProxyUp", message, log });
  }
}
