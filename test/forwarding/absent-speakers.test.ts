/** Pods come and go while nodes have no speaker, with the real kube-proxy. The steps share one ring. */
import assert from "node:assert/strict";
import { after, before, describe } from "node:test";
import { eventually } from "../support/eventually.ts";
import { scenario } from "../support/scenario.ts";
import { countBy, type Flows } from "./flows.ts";
import { balanced, nodeOfPod, ProxiedLan, whyNoProxy } from "./proxied-lan.ts";

const nodes = ["n1", "n2", "n3"];
const addresses = (number: number): string[] => [`192.168.1.${number}`, `fd00:1::${number}`];
const [web, local, late] = [addresses(240), addresses(241), addresses(242)];

describe("a node without a speaker", { skip: whyNoProxy("nftables"), timeout: 600_000 }, () => {
  let lan: ProxiedLan;
  /** The first owner of `web`, and the other nodes. */
  let [absent, second, third] = ["", "", ""];
  let open: Flows;

  before(async () => {
    lan = await ProxiedLan.start({ nodes, mode: "nftables", flags: ["--keep-connections"] });
    await lan.addService("web", { ips: web, pods: nodes, ...balanced });
    await lan.expectShares("web", { n1: 1, n2: 1, n3: 1 });
    absent = await lan.owner("web");
    [second = "", third = ""] = nodes.filter((node) => node !== absent);
    await lan.addService("local", { ips: local, pods: [absent], spec: balanced.spec });
    await lan.proxiesFollow();
  });
  after(() => lan?.remove());

  const plans = (ips: readonly string[]) =>
    ips.flatMap((host) => [false, true].map((isUdp) => ({ host, isUdp, count: 20 })));
  const servers = async (ips: readonly string[]): Promise<string[]> =>
    Object.keys(countBy(await lan.served(...plans(ips)), ({ pod }) => nodeOfPod(pod)));

  /** Also waits until the kube-proxy of each other node knows that it has no pod. */
  async function setPods(service: string, pods: readonly string[]): Promise<void> {
    await lan.setPods(service, pods);
    await lan.proxiesFollow();
    for (const node of nodes.filter((name) => !pods.includes(name))) {
      for (const family of ["ip", "ip6"]) {
        const list = `list map ${family} kube-proxy no-endpoint-services`;
        await eventually(() =>
          assert.match(lan.world.on(node, "nft", list), new RegExp(`/${service}:`)),
        );
      }
    }
  }

  /** As a router does that keeps the routes of a graceful restart, or ignores gratuitous ARP. */
  async function serversByWayOf(node: string, ips: readonly string[]): Promise<string[]> {
    const { lan: network } = lan.world;
    const each = (words: string) => ips.map((ip) => `neigh ${words.replace("IP", ip)} dev eth0`);
    network.ip("router", ...each(`replace IP lladdr ${network.mac(node)}`));
    try {
      return await servers(ips);
    } finally {
      network.ip("router", ...each("del IP"));
    }
  }

  const step = scenario("loses no connection");

  step("BAL-7: its balanced address moves with the open connections, and no other", async () => {
    open = await lan.open(...plans(web), ...plans(local));
    await open.expectAllServed();
    await lan.world.speakers.get(absent)!.stop("SIGKILL");
    await lan.owner("web", undefined, [second, third]);
    await open.expectAllServed();
    await lan.closeFlows();
    assert.deepEqual(await servers(web), nodes);
    await eventually(async () => {
      const moves = await lan.events("AddressMoved");
      assert.match(moves, /192\.168\.1\.240.* its speaker is absent/);
      assert.doesNotMatch(moves, /192\.168\.1\.241/);
    });
  });

  step("BAL-7, FWD-12: its pods go, also for clients that still send to it", async () => {
    await setPods("web", [second, third]);
    await setPods("local", [second]);
    await lan.owner("local", undefined, [second, third]);
    assert.deepEqual(await servers(web), [second, third]);
    assert.deepEqual(await serversByWayOf(absent, web), [second, third]);
    assert.deepEqual(await serversByWayOf(absent, local), [second]);
  });

  step("L2-231: clients learn that an address has moved to it", async () => {
    await servers(local);
    const entries = () => local.map((ip) => lan.world.lan.ip("router", `neigh show ${ip}`));
    await setPods("local", [absent]);
    const mac = lan.world.lan.mac(absent);
    await eventually(entries, (lines) => lines.every((line) => line.includes(mac)));
    assert.deepEqual(await servers(local), [absent]);
  });

  step("BAL-2, BAL-7: a Service that its rules do not know keeps its connections", async () => {
    await lan.addService("late", { ips: late, pods: [second], ...balanced });
    await lan.proxiesFollow();
    await lan.owner("late", undefined, [second, third]);
    open = await lan.open(...plans(late));
    await open.expectAllServed();
    await setPods("late", [absent, second, third]);
    await lan.expectShares("late", { [second]: 1, [third]: 1 }, [second, third]);
    await open.expectAllServed();
  });

  step("BAL-7: the address comes back with the speaker, and the node gets its shares", async () => {
    await lan.world.startSpeaker(absent);
    await lan.owner("web", (node) => node === absent);
    await lan.expectShares("late", { n1: 1, n2: 1, n3: 1 });
    // A flow of UDP survives only one change of the nodes.
    const connections = (await open.look()).filter(({ isUdp }) => !isUdp);
    assert.deepEqual(
      countBy(connections, ({ state }) => state),
      { served: 40 },
    );
    await lan.closeFlows();
  });

  step("FWD-7: it serves by the only pod, which its rules do not know", async () => {
    await lan.world.speakers.get(absent)!.stop();
    await setPods("web", [absent]);
    await lan.expectShares("web", { [absent]: 1 }, [second, third]);
    await lan.owner("web", undefined, [second, third]);
    assert.deepEqual(await servers(web), [absent]);
  });
});
