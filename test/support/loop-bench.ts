/** The speaker's loop in a cluster in memory, with one protocol whose decisions the test makes. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Protocol, ProtocolCommand } from "../../src/announce/announcing/index.ts";
import { clientMetrics } from "../../src/daemon/index.ts";
import type { KubeEvent, KubeObject } from "../../src/model/kube/index.ts";
import { serviceL2Statuses } from "../../src/model/status/index.ts";
import type { watchNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { speakerCommandLine } from "../../src/speaker/core/command-line.ts";
import type { OpenFeature } from "../../src/speaker/core/feature.ts";
import { speakerMetrics } from "../../src/speaker/core/metrics.ts";
import type { ProtocolEdge } from "../../src/speaker/core/protocol-edge.ts";
import { SpeakerLoop } from "../../src/speaker/core/speaker-loop.ts";
import type { RingMembers, SpeakerChange } from "../../src/speaker/core/speaker-observer.ts";
import { InMemoryClient } from "./in-memory-client.ts";
import { l2, pool } from "./resources.ts";
import { SpeakerOutputs } from "./speaker-outputs.ts";
import { VirtualTime } from "./virtual-time.ts";

export type Decision = ReturnType<Protocol<unknown, ProtocolCommand>["decide"]>;

export const speakerPod = {
  metadata: { name: "speaker-1", namespace: "metallb-system", uid: "pod-1" },
  spec: { terminationGracePeriodSeconds: 5 },
};

export function ringOf(...names: string[]): RingMembers {
  const [alive, none] = [new Set(names), new Set<string>()];
  const published = {
    abilities: new Map(),
    forwarding: new Map(),
    podRules: new Map(),
    macs: new Map(),
  };
  const kinds = { speakers: alive, metallbSpeakers: none, absent: none };
  return { kind: "members", alive, ...kinds, ...published, isOnlyOfAbsence: false };
}

export class LoopBench {
  readonly time: VirtualTime;
  readonly client = new InMemoryClient();
  readonly outputs = new SpeakerOutputs();
  readonly loop: SpeakerLoop;
  /** What the edge was told to do, such as `announce shop/web`. */
  readonly calls: string[] = [];
  /** What a feature was told. */
  readonly changes: SpeakerChange[] = [];
  /** By Service; default: this node announces it. */
  readonly decisions = new Map<string, Decision>();
  readonly edge: ProtocolEdge = {
    announce: (service) => void this.calls.push(`announce ${service}`),
    withdraw: (service) => void this.calls.push(`withdraw ${service}`),
  };
  interfaceWatch: Parameters<typeof watchNetworkInterfaces>[0] | undefined;

  /** The cluster has the pool `lan`, 192.0.2.0/24, with an L2Advertisement. */
  constructor(context: TestContext, options: { pod?: KubeObject; exclusion?: RegExp } = {}) {
    context.after(() => this.loop.stop());
    this.time = new VirtualTime(context);
    const parsed = speakerCommandLine([]).parse([], {});
    assert.ok(parsed.ok);
    const { logger, nodeName, registry } = this.outputs;
    const { pod, exclusion } = options;
    const setup = { flags: parsed.values, env: {}, isModern: true, ignoresExcludeLabel: false };
    const cluster = { client: this.client, namespace: "metallb-system", pod };
    this.loop = new SpeakerLoop(
      { ...setup, ...cluster, logger, nodeName, exclusion, configOptions: { bgpType: "native" } },
      registry.add({ ...clientMetrics, ...speakerMetrics }),
    );
    this.client.put("ipaddresspools", pool("lan", { addresses: ["192.0.2.0/24"] }));
    this.client.put("l2advertisements", l2("all"));
  }

  /** Resolves when the speaker has read the cluster. */
  async start(...features: OpenFeature[]): Promise<void> {
    const protocol: Protocol<unknown, ProtocolCommand> = {
      name: "layer2",
      decide: ({ key }) => this.decisions.get(key) ?? { kind: "announce", payload: "payload" },
      take: ({ kind }) => (kind === "members" ? { services: "all", cause: "ring" } : undefined),
      statusOf: () => ({ interfaces: undefined }),
    };
    this.loop.add({
      announces: { protocol, edge: this.edge, statusKind: serviceL2Statuses },
      on: (change) => void this.changes.push(change),
    });
    for (const feature of features) this.loop.add(feature);
    this.loop.start((watch) => {
      this.interfaceWatch = watch;
      return { close: () => (this.interfaceWatch = undefined) };
    });
    await this.time.pass(10);
  }

  /** Creates or changes the Service `shop/NAME`, with an endpoint on this node. */
  serve(name: string, ...ips: string[]): void {
    const metadata = { name, namespace: "shop" };
    this.client.put("endpointslices", {
      metadata: { ...metadata, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1" }],
    });
    const status = { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } };
    this.client.put("services", { metadata, spec: { type: "LoadBalancer" }, status });
  }

  /** Changes the decision about a Service, and has the speaker act on it. */
  decide(service: string, decision: Decision): void {
    this.decisions.set(service, decision);
    this.loop.take({ kind: "veto-changed", key: service });
  }

  /** The events in the API server with this reason. */
  events(reason: string): KubeEvent[] {
    return this.client.objects<KubeEvent>("events").filter((event) => event.reason === reason);
  }

  /** Empties `changes`, and returns their kinds. */
  takeKinds(): string[] {
    return this.changes.splice(0).map(({ kind }) => kind);
  }
}
