/** Egress with addresses that a real FRR routes to several nodes, in both families. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { excludeLabel } from "../../src/announce/election/index.ts";
import type { EgressStatus } from "../../src/model/speaker-api/index.ts";
import { eventually } from "../support/eventually.ts";
import { LineProgram } from "../support/index.ts";
import { type Frr, startRouter, whyNoRouter } from "../support/routers/index.ts";
import { scenario } from "../support/scenario.ts";
import { variants } from "../support/variants.ts";
import { nodeCommand } from "../wire/wire-rig.ts";
import { countBy, Flows, flowsCommand } from "./flows.ts";
import { clientAddresses, podAddress, ProxiedLan, whyNoProxy } from "./proxied-lan.ts";

const nodes = ["n1", "n2", "n3"];
const pods = ["n1", "n2"];
const families = [4, 6] as const;
/** `host` is the last number of its pods' addresses. */
const services = {
  cluster: { ips: ["203.0.113.1", "fd00:b::1"], host: 2, policy: "Cluster" },
  local: { ips: ["203.0.113.2", "fd00:b::2"], host: 3, policy: "Local" },
} as const;
const furtherAddress = "192.168.1.23";

const configuration = `
router bgp 64513
 bgp router-id 192.168.1.13
 no bgp ebgp-requires-policy
 neighbor nodes peer-group
 neighbor nodes remote-as 64512
 bgp listen range 192.168.1.0/24 peer-group nodes
 address-family ipv6 unicast
  neighbor nodes activate
`;

class Scene {
  lan!: ProxiedLan;
  router: Frr | undefined;
  readonly #programs: LineProgram[] = [];

  async start(): Promise<void> {
    const lan = (this.lan = await ProxiedLan.start({
      nodes,
      mode: "nftables",
      flags: ["--keep-connections"],
    }));
    const { cluster, world } = lan;
    this.router = await startRouter("frr", { launcher: world.lan.on("router"), configuration });
    await this.#allowPods();
    await cluster.configure("IPAddressPool", "routed", {
      addresses: ["203.0.113.0/28", "fd00:b::/124"],
    });
    await cluster.request(
      "PATCH",
      "/apis/metallb.io/v1beta1/namespaces/metallb-system/ipaddresspools/routed",
      {
        metadata: { annotations: { "metallb-ts/allow-egress": "true" } },
      },
    );
    await lan.announceFrom("none");
    await cluster.configure("BGPAdvertisement", "routed", { ipAddressPools: ["routed"] });
    await cluster.configure("BGPPeer", "router", {
      myASN: 64_512,
      peerASN: 64_513,
      peerAddress: world.lan.address("router"),
      connectTime: "1s",
      dualStackAddressFamily: true,
    });
    for (const [app, { ips, host, policy }] of Object.entries(services)) {
      for (const node of pods) await this.#addPod(app, node, host);
      const spec = { externalTrafficPolicy: policy, selector: { app } };
      await lan.addService(app, { ips, pods, spec, annotations: { "metallb-ts/egress": "true" } });
    }
    await this.serve("client", ...Object.values(clientAddresses));
  }

  async remove(): Promise<void> {
    for (const program of this.#programs) await program.stop("SIGKILL");
    await this.router?.stop();
    await this.lan?.remove();
  }

  async #allowPods(): Promise<void> {
    const [path, metadata] = ["/apis/rbac.authorization.k8s.io/v1", { name: "pods" }];
    const rules = [{ apiGroups: [""], resources: ["pods"], verbs: ["list", "watch"] }];
    await this.lan.cluster.create(`${path}/clusterroles`, { metadata, rules });
    await this.lan.cluster.create(`${path}/clusterrolebindings`, {
      metadata,
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "pods" },
      subjects: [{ kind: "ServiceAccount", name: "speaker", namespace: "metallb-system" }],
    });
  }

  async #addPod(app: string, nodeName: string, host: number): Promise<void> {
    const [path, name] = ["/api/v1/namespaces/default/pods", `${app}-${nodeName}`];
    const spec = { nodeName, containers: [{ name: "app", image: "none" }] };
    await this.lan.cluster.create(path, { metadata: { name, labels: { app } }, spec });
    const podIPs = families.map((family) => ({ ip: podAddress(nodeName, family, host) }));
    const status = { phase: "Running", podIP: podIPs[0]!.ip, podIPs };
    await this.lan.cluster.merge(`${path}/${name}/status`, { status });
  }

  #run(host: string, command: readonly string[]): LineProgram {
    const program = new LineProgram(this.lan.world.lan.on(host, command));
    this.#programs.push(program);
    return program;
  }

  async serve(host: string, ...addresses: string[]): Promise<void> {
    const file = join(import.meta.dirname, "pod-program.ts");
    await this.#run(host, [...nodeCommand, file, ...addresses]).line(Boolean);
  }

  async expectNextHops(counts: Readonly<Record<keyof typeof services, number>>): Promise<void> {
    for (const name of ["cluster", "local"] as const) {
      for (const [at, ip] of services[name].ips.entries()) {
        const route = () => this.lan.world.lan.ip("router", `-${families[at]} route show ${ip}`);
        await eventually(() => assert.equal(route().match(/via/g)?.length, counts[name], route()));
      }
    }
  }

  async expectCovered(): Promise<void> {
    for (const node of pods) {
      await eventually(() => {
        const egress: EgressStatus[] = JSON.parse(this.lan.get(node, "/status")).egress ?? [];
        assert.deepEqual(
          egress.map(({ uncovered }) => uncovered),
          Array.from({ length: 4 }),
        );
      });
    }
  }

  /** Each pod opens ten connections and ten flows of UDP in each family. */
  async open(): Promise<Flows[]> {
    const plans = (node: string) =>
      Object.values(services).flatMap(({ host }) =>
        families.flatMap((family) =>
          [false, true].map((isUdp) => ({
            host: clientAddresses[family],
            port: 3000,
            count: 10,
            isUdp,
            from: [podAddress(node, family, host)],
          })),
        ),
      );
    const all = pods.map((node) => this.flowsOn(node));
    await Promise.all(all.map((flows, at) => flows.order({ open: plans(pods[at]!) })));
    return all;
  }

  flowsOn(node: string): Flows {
    return new Flows(this.#run(`pods-${node}`, flowsCommand));
  }

  exclude(node: string): Promise<void> {
    const metadata = { labels: { [excludeLabel]: "" } };
    return this.lan.cluster.request("PATCH", `/api/v1/nodes/${node}`, { metadata });
  }
}

async function expectSources(all: readonly Flows[]): Promise<void> {
  const expected = Object.values(services).flatMap(({ ips }) => ips.map((ip) => [ip, 20]));
  for (const served of await Promise.all(all.map((flows) => flows.expectAllServed())))
    assert.deepEqual(
      countBy(served, ({ client }) => String(client)),
      Object.fromEntries(expected),
    );
}

function cases(): void {
  const scene = new Scene();
  before(() => scene.start());
  after(() => scene.remove());

  const step = scenario("pods on two nodes send from their address, with both traffic policies");
  let open: Flows[] = [];

  step("EGR-3: replies find their pod by any next hop", async () => {
    await scene.expectNextHops({ cluster: 3, local: 2 });
    await scene.lan.pathsProved();
    await scene.expectCovered();
    await expectSources((open = await scene.open()));
  });

  step(
    "EGR-12: a connection to an address of a node that no Node lists keeps its source",
    async () => {
      const from = podAddress("n1", 4, services.cluster.host);
      scene.lan.world.lan.ip("n3", `addr add ${furtherAddress}/32 dev eth0`);
      await scene.serve("n3", furtherAddress);
      await eventually(() =>
        assert.ok(
          scene.lan.world
            .on("n1", "nft", "list set ip metallb-ts-egress addresses")
            .includes(furtherAddress),
        ),
      );
      const flows = scene.flowsOn("n1");
      await flows.order({ open: [{ host: furtherAddress, port: 3000, count: 1, from: [from] }] });
      assert.equal((await flows.expectAllServed())[0]?.client, from);
    },
  );

  step(
    "EGR-6: open and new connections work when a node without pods leaves the routes, and one with pods",
    async () => {
      await scene.exclude("n3");
      await scene.expectNextHops({ cluster: 2, local: 2 });
      await expectSources(open);
      await scene.exclude("n2");
      await scene.expectNextHops({ cluster: 1, local: 1 });
      await scene.expectCovered();
      await expectSources([...open, ...(await scene.open())]);
    },
  );
}

const skip = whyNoProxy("nftables") || whyNoRouter("frr");
// CI has no time for one more LAN with kube-proxy.
if (variants({ few: false, all: true }))
  describe("egress by BGP", { skip, timeout: 300_000 }, cases);
