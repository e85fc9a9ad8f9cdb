/** Connections that are open while their node is evacuated and restored (docs/guides/maintenance.md). */
import assert from "node:assert/strict";
import { afterEach } from "node:test";
import { nodesAsn, routerAsn, startRouter } from "../../sandbox/lab/router.ts";
import { router, visitor } from "../../sandbox/lab/topology.ts";
import { eventually } from "../support/eventually.ts";
import { HeldConnections } from "../support/held-connections.ts";
import { LineProgram } from "../support/index.ts";
import { scenario } from "../support/scenario.ts";
import { commandsOf } from "./manual.ts";
import { answer } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

/** A pool with one address, which nodes advertise to the lab's router. */
export const routedPool = `apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: { name: routed, namespace: metallb-system }
spec: { addresses: [203.0.113.5/32], autoAssign: false }
---
apiVersion: metallb.io/v1beta1
kind: BGPAdvertisement
metadata: { name: routed, namespace: metallb-system }
spec: { ipAddressPools: [routed] }
---
apiVersion: metallb.io/v1beta2
kind: BGPPeer
metadata: { name: router, namespace: metallb-system }
spec: { myASN: ${nodesAsn}, peerASN: ${routerAsn}, peerAddress: ${router.address}, connectTime: 1s }
`;

const routed = `${routedPool}---
apiVersion: v1
kind: Service
metadata: { name: routed, annotations: { metallb.io/address-pool: routed } }
spec: { type: LoadBalancer, selector: { app: web }, ports: [{ port: 80, targetPort: 3000 }] }
`;

interface Evacuation {
  readonly node: string;
  readonly hold: () => Promise<HeldConnections>;
  /** Waits until clients use the node, or until they do not. */
  readonly untilUsed: (isUsed: boolean) => Promise<unknown>;
}

export function drainingCases(cluster: RealCluster): void {
  const { lab } = cluster;
  afterEach(() => HeldConnections.stopAll());

  async function keepsConnections({ node, hold, untilUsed }: Evacuation): Promise<void> {
    const old = await hold();
    const command = lab.commandLine("lan", ["bin/metallb.mjs", "evacuate", node]);
    const evacuation = new LineProgram(command, { ...process.env, KUBECONFIG: lab.kubeconfig });
    await evacuation.line((line) => line.startsWith("All addresses have moved. Waiting"));
    await untilUsed(false);
    const fresh = await hold();
    assert.deepEqual([await old.broken(), evacuation.exitCode], [0, null]);
    await old.close();
    await evacuation.line((line) => line.includes("may be switched off"));
    await cluster.shell(`bin/metallb.mjs restore ${node}`);
    await untilUsed(true);
    assert.equal(await fresh.broken(), 0);
    await eventually(async () => {
      const { stdout } = await cluster.shell(`bin/metallb.mjs history node/${node}`);
      assert.match(stdout, /NodeEvacuated[^]*NodeRestored/, "HIST-1");
    });
    await fresh.close();
  }

  const step = scenario("the speakers get the capability, and nodes are evacuated");

  step(
    "EVAC-7: warns that they break, until the speakers have the capability of the manual",
    async () => {
      const node = await cluster.announcerOf(await cluster.addressOf("web"));
      const preview = async (): Promise<string> =>
        (await cluster.shell(`bin/metallb.mjs evacuate ${node} --dry-run`)).stdout;
      assert.match(await preview(), /^warning: open connections to .* break, as .* NET_ADMIN$/m);
      const [patch = ""] = commandsOf("guides/maintenance.md", "Open connections");
      assert.equal((await cluster.shell(patch)).status, 0);
      await cluster.rolledOut();
      assert.doesNotMatch(await preview(), /warning/);
    },
  );

  step("EVAC-6, EVAC-8: keeps them with layer 2", async () => {
    const host = await cluster.addressOf("web");
    const node = (await cluster.announcerOf(host)) ?? "";
    const { mac = "" } = lab.topology.nodes.find(({ name }) => name === node) ?? {};
    await keepsConnections({
      node,
      hold: () => HeldConnections.open(lab.commandLine("client", []), { host }),
      untilUsed: (isUsed) =>
        eventually(
          () => lab.run("client", ["ip", "neigh", "show", host]),
          (entry) => entry.includes(mac) === isUsed,
        ),
    });
  });

  step(
    "EVAC-6, EVAC-8: keeps them with BGP, also those that the router moves between other nodes",
    async () => {
      await startRouter(lab);
      await cluster.apply(routed);
      const host = await cluster.addressOf("routed");
      const { name: node, address } = lab.topology.nodes[0]!;
      const untilUsed = (isUsed: boolean): Promise<string> =>
        eventually(
          () => lab.run(router.name, ["ip", "route", "show", host]),
          (route) =>
            route.match(/via/g)?.length === (isUsed ? 3 : 2) &&
            route.includes(`${address} `) === isUsed,
        );
      await untilUsed(true);
      await answer(lab, `http://${host}/`, visitor.name);
      const hold = () =>
        HeldConnections.open(lab.commandLine(visitor.name, []), { host, count: 40 });
      await keepsConnections({ node, hold, untilUsed });
      await cluster.kubectl("delete", "service", "routed");
      const objects = ["bgppeer/router", "bgpadvertisement/routed", "ipaddresspool/routed"];
      await cluster.kubectl("-n", "metallb-system", "delete", ...objects);
    },
  );
}
