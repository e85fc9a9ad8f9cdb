/** The speaker's feature for the address of the API servers, with a fake clock. */
import type { TestContext } from "node:test";
import type { EndpointSlice, Service } from "../../src/model/kube/index.ts";
import type { ReadinessAnswer } from "../../src/platform/kube/index.ts";
import "../../src/speaker/api-servers/api-server-follower.ts";
import { type Handshake, Handshakes } from "../../src/speaker/api-servers/handshakes.ts";
import { apiServers } from "../../src/speaker/api-servers/index.ts";
import type { OpenFeature } from "../../src/speaker/core/feature.ts";
import { FeatureRig, rigRing } from "./feature-rig.ts";

export const key = "metallb-system/api";
export const sliceKey = `${key}-api-servers`;
export const get = `get endpointslices ${sliceKey}`;
export const urlOf = (at: number): string => `https://10.0.0.${at}:6443`;
export const ok = { status: 200, failed: [] };

/** Nodes n1 to n3, of which n1 and n2 run API servers. The watch shows a written slice only after `showSlice`. */
export class FollowingRig extends FeatureRig {
  readonly ring: ReturnType<typeof rigRing>;
  readonly checked: string[] = [];
  unready: readonly number[] = [];
  /** What those answer. */
  failure: ReadinessAnswer = { status: 0, failed: [], code: "ECONNREFUSED" };
  /** By the last number of the address, and the name that is asked for. */
  handshake: (at: number, name: string) => Partial<Handshake> = () => ({});
  stored: EndpointSlice | undefined;
  refusal: Error | undefined;
  feature: OpenFeature = {};

  constructor(context: TestContext, hasGossip = true) {
    super(context);
    this.ring = rigRing(hasGossip);
    this.api.askReadiness = async ({ connection: { server } }) => {
      this.checked.push(server);
      const fails = this.unready.map(urlOf).includes(server);
      return fails ? { ...this.failure, error: `${server} is down` } : ok;
    };
    const read: Handshakes["read"] = async ({ address }, name) => {
      return { cause: undefined, ...this.handshake(Number(address.at(-1)), name) };
    };
    context.mock.method(Handshakes.prototype, "read", read);
    this.api.respond = ({ line, body }) => {
      if (this.refusal) throw this.refusal;
      if (line !== get) this.stored = body as EndpointSlice | undefined;
      return this.stored;
    };
  }

  async begin(): Promise<this> {
    this.feature = await this.open(apiServers(this.ring));
    for (const at of [1, 2, 3]) this.setNode(`n${at}`, [`10.0.0.${at}`]);
    if ("membership" in this.ring.offer) this.setMembers(["n1", "n2", "n3"]);
    this.setServers("10.0.0.1", "10.0.0.2");
    return this;
  }

  /** Ends after the first round. */
  async sync(): Promise<this> {
    // The first import of the follower takes some turns.
    await import("../../src/speaker/api-servers/api-server-follower.ts");
    await this.clock.pass();
    this.tell({ kind: "synced" });
    await this.clock.pass();
    return this;
  }

  setServers(...addresses: string[]): void {
    const labels = { "kubernetes.io/service-name": "kubernetes" };
    this.setSlice("default/kubernetes", {
      metadata: { namespace: "default", name: "kubernetes", labels },
      addressType: "IPv4",
      ports: [{ port: 6443 }],
      endpoints: addresses.map((address) => ({ addresses: [address] })),
    });
  }

  annotate(value: string | undefined, spec: Service["spec"] = {}, service = key): void {
    const annotations = value === undefined ? {} : { "metallb-ts/api-server": value };
    this.setService(service, [], { annotations, spec });
  }

  showSlice(): void {
    this.setSlice(sliceKey, this.stored);
  }

  async rounds(count: number): Promise<string[]> {
    await this.clock.pass(count * 500);
    return this.api.takeLines();
  }

  get readiness(): unknown {
    return this.stored?.endpoints?.map(({ conditions }) => conditions?.ready);
  }
}

export async function started(context: TestContext, before?: (rig: FollowingRig) => void) {
  const rig = await new FollowingRig(context).begin();
  rig.annotate("true");
  before?.(rig);
  return rig.sync();
}

/** The slice is written, and the watch has shown it. */
export async function following(context: TestContext): Promise<FollowingRig> {
  const rig = await started(context);
  rig.showSlice();
  await rig.rounds(1);
  for (const list of [rig.lines, rig.sent, rig.checked]) list.length = 0;
  return rig;
}
