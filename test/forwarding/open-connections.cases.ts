/** Open connections through every kind of move, with layer 2 and with ECMP by a real FRR, in both families. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { excludeLabel } from "../../src/announce/election/index.ts";
import { eventually } from "../support/eventually.ts";
import { LineProgram } from "../support/index.ts";
import { type Frr, startRouter, whyNoRouter } from "../support/routers/index.ts";
import { scenario } from "../support/scenario.ts";
import { nodeCommand } from "../wire/wire-rig.ts";
import { countBy, type Flows } from "./flows.ts";
import { balanced, nodeOfPod, ProxiedLan, type ProxyMode, whyNoProxy } from "./proxied-lan.ts";
import { straySequence } from "./stray-program.ts";

const nodes = ["n1", "n2", "n3", "n4"];
const pods = ["n1", "n2", "n3"];
const services = {
  plain: { ips: ["192.168.1.240", "fd00:1::240"], pods },
  web: { ips: ["192.168.1.241", "fd00:1::241"], pods, ...balanced },
  "routed-plain": { ips: ["203.0.113.1", "fd00:b::1"], pods },
  "routed-web": { ips: ["203.0.113.2", "fd00:b::2"], pods, ...balanced },
};
const balancedNames = ["web", "routed-web"] as const;
const balancedIps = balancedNames.flatMap((name) => services[name].ips);

const routerConfiguration = `
router bgp 64513
 bgp router-id 192.168.1.14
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
  flows!: Flows;

  async start(mode: ProxyMode): Promise<void> {
    const lan = (this.lan = await ProxiedLan.start({ nodes, mode, flags: ["--keep-connections"] }));
    this.router = await startRouter("frr", {
      launcher: lan.world.lan.on("router"),
      configuration: routerConfiguration,
    });
    await lan.announceFrom(undefined);
    await lan.cluster.configure("IPAddressPool", "routed", {
      addresses: ["203.0.113.0/28", "fd00:b::/124"],
    });
    await lan.cluster.configure("BGPAdvertisement", "routed", { ipAddressPools: ["routed"] });
    // The router forgets a silent node after 3 s.
    const session = {
      myASN: 64_512,
      peerASN: 64_513,
      holdTime: "3s",
      connectTime: "1s",
      dualStackAddressFamily: true,
    };
    await lan.cluster.configure("BGPPeer", "router", { ...session, peerAddress: "192.168.1.14" });
    for (const [name, plan] of Object.entries(services)) await lan.addService(name, plan);
    await lan.proxiesFollow();
    await this.settle();
  }

  /** 200 connections, and 40 flows of UDP to the balanced Services. */
  async open(): Promise<void> {
    const tcp = Object.values(services).flatMap(({ ips }) =>
      ips.map((host) => ({ host, count: 25 })),
    );
    this.flows = await this.lan.open(
      ...tcp,
      ...balancedIps.map((host) => ({ host, count: 10, isUdp: true })),
    );
    await this.flows.expectAllServed();
  }

  async expectNextHops(count: number, ips = services["routed-plain"].ips): Promise<void> {
    for (const ip of ips) {
      const route = () =>
        this.lan.world.lan.ip("router", `-${ip.includes(":") ? 6 : 4} route show ${ip}`);
      await eventually(() => assert.equal(route().match(/via/g)?.length, count, route()));
    }
  }

  async expectShares(weights: Readonly<Record<string, number>>, on = nodes): Promise<void> {
    for (const name of balancedNames) await this.lan.expectShares(name, weights, on);
  }

  async settle(): Promise<void> {
    await this.lan.pathsProved();
    await this.expectShares({ n1: 1, n2: 1, n3: 1 });
    await this.expectNextHops(4);
    for (const name of ["plain", "web"]) await this.lan.owner(name);
  }

  async setPods(wanted: readonly string[]): Promise<void> {
    for (const name of balancedNames) await this.lan.setPods(name, wanted);
    await this.lan.proxiesFollow();
    await this.expectShares(
      countBy(
        wanted.filter((pod) => !pod.endsWith("~")),
        String,
      ),
    );
  }

  exclude(node: string, isExcluded: boolean): Promise<void> {
    const labels = { [excludeLabel]: isExcluded ? "" : null };
    return this.lan.cluster.request("PATCH", `/api/v1/nodes/${node}`, { metadata: { labels } });
  }

  /** With priority, so that a busy machine does not make a blink longer. */
  blink(node: string, seconds: number): Promise<unknown> {
    const set = `ip link set ${this.lan.world.lan.port(node)}`;
    return this.lan.world.run(
      "switch",
      `renice -n -20 $$ || true; ${set} down; sleep ${seconds}; ${set} up`,
    );
  }

  /** With a count of 0 it goes on until it is stopped. Its source address is one that no flow has. */
  sendStrays(to: string, count: number): LineProgram {
    const { lan } = this.lan.world;
    const from = to.includes(":") ? "fd00:c::99" : "198.51.100.99";
    const words = ["eth0", lan.mac("router", "eth1"), from, to, String(count)];
    const program = join(import.meta.dirname, "stray-program.ts");
    return new LineProgram(lan.on("client", [...nodeCommand, program, ...words]));
  }

  async announceFrom(node: string): Promise<void> {
    await this.lan.announceFrom(node);
    for (const name of ["plain", "web"]) await this.lan.owner(name, (owner) => owner === node);
  }
}

export function openConnectionCases(mode: ProxyMode): void {
  const skip = whyNoProxy(mode) || whyNoRouter("frr");
  describe(`open connections with kube-proxy in ${mode} mode`, { skip, timeout: 900_000 }, () => {
    const scene = new Scene();
    before(() => scene.start(mode));
    after(async () => {
      await scene.router?.stop();
      await scene.lan?.remove();
    });
    moveCases(scene);
    terminatingCase(scene);
    faultCases(scene);
  });
}

function moveCases(scene: Scene): void {
  const step = scenario("survive each change that leaves their nodes alive");

  step("FWD-15: stray segments stay on the node that gets them", async () => {
    const { world } = scene.lan;
    const count = `tcp sequence ${straySequence} counter`;
    world.on(
      "switch",
      "nft",
      `table bridge strays { chain c { type filter hook prerouting priority 0; ${count}; }; }`,
    );
    const frames = () =>
      Number(/packets (\d+)/.exec(world.on("switch", "nft", "list table bridge strays"))![1]);
    for (const ip of [...services.plain.ips, services["routed-plain"].ips[0]!]) {
      const before = frames();
      assert.equal(await scene.sendStrays(ip, 2000).ended(), 0);
      const sent = frames() - before;
      assert.ok(sent >= 2000 && sent <= 2500, `${sent} frames for 2,000 segments to ${ip}`);
    }
  });

  step("FWD-2: the owner is excluded, so the router loses a next hop too", async () => {
    await scene.open();
    const owner = await scene.lan.owner("plain");
    await scene.exclude(owner, true);
    await scene.lan.owner("plain", (node) => node !== owner);
    await scene.expectNextHops(3);
    await scene.flows.expectAllServed();
    const later = await scene.lan.open(
      ...[...services.plain.ips, ...services["routed-plain"].ips].map((host) => ({
        host,
        count: 25,
      })),
    );
    await later.expectAllServed();
    await scene.exclude(owner, false);
    await scene.lan.owner("plain", (node) => node === owner);
    await scene.expectNextHops(4);
    for (const flows of [scene.flows, later]) await flows.expectAllServed();
  });

  step(
    "FWD-2, BAL-3: the advertisement names one node after another, also the one without a pod",
    async () => {
      for (const node of nodes) {
        await scene.announceFrom(node);
        await scene.flows.expectAllServed();
      }
    },
  );

  step("FWD-15: the address moves twice during a flood", async () => {
    const floods = services.plain.ips.map((ip) => scene.sendStrays(ip, 0));
    try {
      for (const flood of floods) await flood.line(Boolean);
      const later = await scene.lan.open(
        ...services.plain.ips.map((host) => ({ host, count: 10 })),
      );
      await later.expectAllServed();
      for (const node of ["n2", "n4"]) {
        await scene.announceFrom(node);
        for (const flows of [scene.flows, later]) await flows.expectAllServed();
      }
    } finally {
      for (const flood of floods) await flood.stop("SIGKILL");
    }
  });

  step(
    "FWD-13: the address returns to a node that had left their first SYN unanswered",
    async () => {
      const { lan } = scene;
      const unanswered = () =>
        lan.world
          .on("n4", "conntrack", "-L", "-p", "tcp", "--state", "SYN_SENT")
          .match(/src=(198|fd00:c).* dport=80 /g) ?? [];
      const deaf =
        "chain c { type filter hook prerouting priority raw; tcp sport 3000 tcp flags syn drop; }";
      lan.world.on("n4", "nft", `table inet deaf { ${deaf}; }`);
      const late = await lan.open(...services.plain.ips.map((host) => ({ host, count: 5 })));
      await eventually(unanswered, ({ length }) => length >= 10);
      await scene.announceFrom("n3");
      await late.expectAllServed();
      await eventually(unanswered, ({ length }) => length === 0);
      // Any earlier, and the first pod's repeated SYN-ACK would be an answer after all.
      lan.world.on("n4", "nft", "delete table inet deaf");
      await scene.announceFrom("n4");
      for (const flows of [scene.flows, late]) await flows.expectAllServed();
    },
  );

  step("FWD-7, FWD-13: the speakers are rolled out, and one is killed", async () => {
    const { world } = scene.lan;
    const conntrack = (words: string) =>
      world.on("n1", "conntrack", ...`-p tcp -s 198.18.0.1 --state TIME_WAIT ${words}`.split(" "));
    for (const [index, address] of [services.plain.ips[0], "192.168.1.99"].entries())
      conntrack(`-I -t 110 -d ${address} --dport 80 --sport ${1001 + index}`);
    for (const node of nodes) {
      await world.speakers.get(node)!.stop(node === "n4" ? "SIGKILL" : "SIGTERM");
      await scene.flows.expectAllServed();
      await world.startSpeaker(node);
      await scene.settle();
      if (node === "n1")
        await eventually(() =>
          assert.deepEqual(conntrack("-L").match(/sport=100\d/g), ["sport=1002"]),
        );
    }
    await scene.flows.expectAllServed();
  });

  step("BAL-2, FWD-3: pods are added, and others terminate", async () => {
    await scene.setPods([...pods, "n4"]);
    await scene.flows.expectAllServed();
    await scene.setPods(pods);
    await scene.setPods(["n1~", "n2", "n3"]);
    await scene.flows.expectAllServed();
    const fresh = await scene.lan.served(...balancedIps.map((host) => ({ host, count: 20 })));
    assert.deepEqual(Object.keys(countBy(fresh, ({ pod }) => nodeOfPod(pod))), ["n2", "n3"]);
  });

  step("FWD-2: all pods are replaced by some on another node", async () => {
    await scene.setPods(["n1~", "n2~", "n3~", "n4", "n4"]);
    const flows = (await scene.flows.look()).filter(({ isUdp }) => !isUdp);
    assert.deepEqual(
      countBy(flows, ({ state }) => state),
      { served: 200 },
    );
    await scene.lan.closeFlows();
    await scene.setPods(pods);
    await scene.lan.announceFrom(undefined);
  });
}

function terminatingCase(scene: Scene): void {
  const local = {
    local: ["192.168.1.242", "fd00:1::242"],
    "routed-local": ["203.0.113.3", "fd00:b::3"],
  };
  const clients = Object.values(local).flatMap((ips) => ips.map((host) => ({ host, count: 10 })));

  it("FWD-14: stay with a terminating pod, while new ones go to a ready pod", async () => {
    const { lan } = scene;
    const setPods = async (wanted: readonly string[], node: string): Promise<void> => {
      for (const name of Object.keys(local)) await lan.setPods(name, wanted);
      await lan.proxiesFollow();
      await lan.owner("local", (owner) => owner === node);
      await scene.expectNextHops(1, local["routed-local"]);
    };
    for (const [name, ips] of Object.entries(local))
      await lan.addService(name, { ips, pods: [], spec: { externalTrafficPolicy: "Local" } });
    await lan.pathsProved();
    await setPods(["n1"], "n1");
    // In one of the two directions the old node is the first in the order.
    for (const [old, ready] of [
      ["n1", "n2"],
      ["n2", "n1"],
    ] as const) {
      const open = await lan.open(...clients);
      await open.expectAllServed();
      await setPods([`${old}~`, ready], ready);
      const fresh = await lan.served(...clients);
      assert.deepEqual(
        countBy(fresh, ({ pod }) => nodeOfPod(pod)),
        { [ready]: 40 },
      );
      await open.expectAllServed();
      await lan.closeFlows();
    }
    await expectRefusedToTryAgain(lan, local.local);
  });
}

/** The Service `local` has a ready pod on n1 and a terminating one on n2, which is made to get new connections all the same. */
async function expectRefusedToTryAgain(lan: ProxiedLan, ips: readonly string[]): Promise<void> {
  const onPod = (words: string) => lan.world.on("pods-n2", "nft", words);
  await lan.announceFrom("n2");
  await lan.owner("local", (owner) => owner === "n2");
  const closed =
    "type filter hook input priority 0; tcp dport 3000 tcp flags syn counter reject with tcp reset";
  onPod(`table inet closed { chain c { ${closed}; }; }`);
  const refused = await lan.open(...ips.map((host) => ({ host, count: 5 })));
  await eventually(() => assert.match(onPod("list table inet closed"), /packets \d\d/));
  await lan.announceFrom(undefined);
  const served = await refused.expectAllServed();
  assert.deepEqual(
    countBy(served, ({ pod }) => nodeOfPod(pod)),
    { n1: 10 },
  );
  onPod("delete table inet closed");
  await lan.closeFlows();
}

function faultCases(scene: Scene): void {
  const step = scenario("survive a blink, and end with their node");
  const servedTcp = async () =>
    countBy(
      (await scene.flows.look()).filter(({ isUdp }) => !isUdp),
      ({ state }) => state,
    );

  for (const seconds of [1, 3]) {
    step(`FWD-4: the cable of an owner is out for ${seconds} s`, async () => {
      await scene.settle();
      if (seconds === 1) await scene.open();
      const owner = await scene.lan.owner(seconds === 1 ? "plain" : "web");
      await scene.blink(owner, seconds);
      await scene.settle();
      assert.deepEqual(await servedTcp(), { served: 200 });
    });
  }

  step(
    "FWD-2, FWD-4: an owner loses power, and only the connections that it served are reset",
    async () => {
      const { lan } = scene;
      await lan.closeFlows();
      const owner = await lan.owner("web");
      const dead = pods.includes(owner) ? owner : "n1";
      const flows = await lan.open(...balancedIps.map((host) => ({ host, count: 50 })));
      const before = await flows.expectAllServed();
      lan.world.lan.ip("switch", `link set ${lan.world.lan.port(dead)} down`);
      await lan.world.speakers.get(dead)!.stop("SIGKILL");
      const expected = before.map(({ pod }) => (nodeOfPod(pod) === dead ? "broken" : "served"));
      assert.ok(expected.includes("broken"));
      assert.deepEqual(
        (await flows.look()).map(({ state }) => state),
        expected,
      );

      const later = await lan.open(...balancedIps.map((host) => ({ host, count: 50 })));
      await later.expectAllServed();
      // The node boots without rules and without its connections, and takes its share back. An entry that stayed would
      // capture a later connection that has the same client port.
      lan.world.on(
        dead,
        "sh",
        "-c",
        "for ip in ip ip6; do nft delete table $ip metallb-ts-forwarding; done; conntrack -F",
      );
      lan.world.lan.ip("switch", `link set ${lan.world.lan.port(dead)} up`);
      await lan.world.startSpeaker(dead);
      await scene.settle();
      await later.expectAllServed();
    },
  );
}
