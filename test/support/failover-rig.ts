/** The feature of node failover on n1. Node n2 runs the pod shop/web-2, and is silent until a test says otherwise. */
import type { TestContext } from "node:test";
import type { OpenFeature } from "../../src/speaker/core/feature.ts";
import { nodeFailover } from "../../src/speaker/node-failover/index.ts";
import "../../src/speaker/node-failover/open-node-failover.ts";
import type { NodeChecker } from "../../src/speaker/ring/index.ts";
import { FeatureRig, rigRing } from "./feature-rig.ts";
import { apiRefusal, type RigRequest } from "./rig-api.ts";

export const readyPod = {
  metadata: { namespace: "shop", name: "web-2", uid: "pod-2", resourceVersion: "7" },
  status: { conditions: [{ type: "Ready", status: "True" }] },
};
export const markedPod = {
  ...readyPod,
  status: { conditions: [{ type: "Ready", status: "False", reason: "NodeDead" }] },
};

export function sliceWith(serving: boolean) {
  const labels = {
    "kubernetes.io/service-name": "web",
    "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
  };
  const endpoints = [2, 3].map((at) => ({
    addresses: [`10.1.0.${at}`],
    nodeName: `n${at}`,
    targetRef: { uid: `pod-${at}` },
    conditions: { ready: serving || at === 3, serving: serving || at === 3 },
  }));
  const metadata = { namespace: "shop", name: "web-x", labels, resourceVersion: "3" };
  return { metadata, addressType: "IPv4" as const, ports: [{ port: 3000 }], endpoints };
}

export class FailoverRig extends FeatureRig {
  readonly ring = rigRing();
  pods: object[] = [readyPod];
  namespaces: object[] = [];
  slice = sliceWith(true);
  /** The list of all slices. */
  slices: object[] = [sliceWith(true)];
  /** By the beginning of a request's line: the status with which it is refused. */
  refusals: Record<string, number> = {};
  /** The nodes for which the ring was told that their pods are marked. */
  readonly marked: string[] = [];
  feature: OpenFeature = {};

  constructor(context: TestContext) {
    super(context, { argv: ["--node-failover"] });
    this.api.respond = (request) => this.answer(request);
  }

  async start(): Promise<this> {
    this.feature = await this.open(nodeFailover(this.ring));
    this.setNode("n2", ["192.168.1.2"]);
    return this;
  }

  get checker(): NodeChecker {
    return this.ring.checkers[0]!;
  }

  answer({ line }: RigRequest): unknown {
    const status = Object.entries(this.refusals).find(([start]) => line.startsWith(start))?.[1];
    if (status !== undefined) throw apiRefusal(status);
    if (line === "list pods") return this.pods;
    if (line === "list namespaces") return this.namespaces;
    if (line === "list endpointslices") return this.slices;
    return line.startsWith("get endpointslices") ? this.slice : {};
  }

  setServing(serving: boolean): void {
    this.slice = sliceWith(serving);
    this.setSlice("shop/web-x", this.slice);
  }

  /** The ring has concluded that n2 is dead. */
  async declareDead(): Promise<void> {
    const finding = { kind: "node-dead", node: "n2", speakers: 3 } as const;
    this.checker.take({ ...finding, silentFor: ["n1", "n3"] }, (node) => this.marked.push(node));
    await this.clock.pass();
  }
}
