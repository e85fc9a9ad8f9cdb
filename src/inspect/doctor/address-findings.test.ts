/** Each address of a dual-stack Service on its own, in the plan and in the doctor's findings. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { healthy, named, namespace, own, type World } from "../../../test/support/doctor-world.ts";
import { planCluster } from "../plan/index.ts";
import { clusterFacts } from "./cluster-facts.ts";
import { examineSetup } from "./examine-setup.ts";

const [four, six] = ["192.168.1.240", "fd00::240"];
const peer = (name: string, peerAddress: string, more = {}) =>
  own("BGPPeer", name, { myASN: 1, peerASN: 2, peerAddress, ...more }, "v1beta2");
const [torFour, torSix] = [peer("four", "192.168.1.1"), peer("six", "fd00::1")];
const [layer2, bgp] = [own("L2Advertisement", "lan", {}), own("BGPAdvertisement", "all", {})];

function dualStack(...objects: object[]): World {
  const world = healthy();
  named(world, "IPAddressPool", "lan").spec.addresses.push("fd00::240/124");
  const web = named(world, "Service", "web");
  web.spec.clusterIPs.push("fd00:96::4");
  web.spec.ipFamilyPolicy = "RequireDualStack";
  web.status.loadBalancer.ingress.push({ ip: six });
  const slice = structuredClone(named(world, "EndpointSlice", "web-1"));
  slice.metadata.name = "web-6";
  slice.endpoints[0].addresses = ["fd00:a::7"];
  const kept = world.objects.filter(({ kind }) => !["L2Advertisement", "BGPPeer"].includes(kind));
  return { ...world, objects: [...kept, { ...slice, addressType: "IPv6" }, ...objects] };
}

function findings(world: World, status?: object): string[] {
  const statuses = world.nodes.flatMap(({ self }) => (status ? { self, ...status } : []));
  const facts = { cluster: clusterFacts({ ...world, namespace }), nodes: world.nodes };
  return examineSetup({ ...facts, statuses })
    .filter(({ object }) => object === "Service default/web")
    .map(({ code, message, evidence }) => `${code} ${message}: ${evidence}`);
}

function unannounced(bgpType: string, ...objects: object[]): string[] {
  const { view } = clusterFacts({ ...dualStack(...objects), namespace });
  const { addressFaults = [] } = planCluster(view, { namespace, bgpType }).services["default/web"]!;
  return addressFaults.map(({ ip }) => ip);
}

describe("an address without routes", () => {
  it("L2-243, DOC-23: is named, with the peer and dualStackAddressFamily", () => {
    const [found, ...more] = findings(dualStack(bgp, torFour));
    assert.match(
      found!,
      /^DOC-23 no node announces its address fd00::240: n1, n2, n3: the session with BGPPeer "four" carries no IPv6 routes; set dualStackAddressFamily: true/,
    );
    assert.deepEqual(more, []);
  });

  for (const bgpType of ["native", "frr", "frr-k8s"]) {
    it(`L2-243: depends on the peers that ${bgpType} uses for its family`, () => {
      const both = peer("both", "192.168.1.1", { dualStackAddressFamily: true });
      const selecting = (rack: string) =>
        peer("six", "fd00::1", { nodeSelectors: [{ matchLabels: { rack } }] });
      const cases: [object[], string[]][] = [
        [[bgp, torFour], [six]],
        [[bgp, torSix], bgpType === "native" ? [] : [four]],
        [[bgp, torFour, torSix], []],
        [[bgp, both], []],
        [[bgp, torFour, layer2], []],
        [[bgp, torFour, selecting("n3")], []],
        [[bgp, torFour, selecting("none")], [six]],
        [[own("BGPAdvertisement", "all", { peers: ["four"] }), torFour, torSix], [six]],
      ];
      for (const [at, [objects, dark]] of cases.entries())
        assert.deepEqual(unannounced(bgpType, ...objects), dark, `case ${at}`);
    });
  }

  it("DOC-23: is named if only its sessions are down, or leave its family out", () => {
    const world = dualStack(bgp, torFour, torSix);
    const [up, down] = [{ state: "established" }, { state: "active" }];
    const notSent = "IPv4 prefixes not sent: 1, as the router does not offer IPv4";
    const dark = (ip: string) => `DOC-23 no router has a route to its address ${ip}`;
    const isDown = `${dark(six)}: the session with BGPPeer "six" is down`;
    const sessions = [
      { peer: "192.168.1.1", state: "Established" },
      { peer: "fd00::1", state: "Active" },
    ];
    assert.deepEqual(findings(world, { bgp: { four: up, six: down } }), [isDown]);
    assert.deepEqual(findings(world, { frrK8s: { sessions } }), [isDown]);
    assert.deepEqual(findings(world, { bgp: { four: down, six: { ...up, notSent } } }), [
      `${dark(four)}: the session with BGPPeer "four" is down; BGPPeer "six": ${notSent}`,
    ]);
    for (const bgp of [
      { four: up, six: { ...up, notSent } },
      { four: down, six: up },
      { four: down, six: down },
    ])
      assert.deepEqual(findings(world, { bgp }), []);
  });
});

describe("an address whose owner cannot answer for its family", () => {
  function withoutNdp(count: number, ...objects: object[]): World {
    const world = dualStack(...objects);
    for (const { network } of world.nodes.slice(0, count)) {
      network.interfaces[1].answersOnly = 4;
      network.interfaces.push({ ...network.interfaces[0], name: "cni0", answers: true });
    }
    return world;
  }

  it("L2-243, DOC-23: is named, unless BGP carries it or the owner is not known", () => {
    assert.match(
      findings(withoutNdp(3, layer2)).join("\n"),
      /^DOC-23 no node announces its address fd00::240: n1, n2, n3: it cannot answer NDP on eth0 .*$/,
    );
    assert.deepEqual(findings(withoutNdp(3, layer2, bgp, torSix)), []);
    assert.deepEqual(findings(withoutNdp(2, layer2)), []);
  });

  it("DOC-30: an interface without a link-local address is not said to answer NDP", () => {
    const world = withoutNdp(3, own("L2Advertisement", "lan", { interfaces: ["eth0"] }));
    world.nodes[0].network.interfaces[1].subnets = [];
    const all = examineSetup({
      cluster: clusterFacts({ ...world, namespace }),
      nodes: world.nodes,
    });
    assert.match(all.find(({ code }) => code === "DOC-30")!.message, /answers ARP on eth0/);
  });
});

describe("an address without an endpoint of its family", () => {
  it("L2-243, DOC-22: is named, for either family", () => {
    for (const [slice, ip] of Object.entries({ "web-1": four, "web-6": six })) {
      const world = dualStack(layer2);
      assert.deepEqual(findings(world), []);
      named(world, "EndpointSlice", slice).endpoints = [];
      const [found, ...more] = findings(world);
      assert.deepEqual(
        [found?.split(": ")[0], more],
        [`DOC-22 its address ${ip} leads to no pod`, []],
      );
    }
  });

  it("L2-243: is not concluded from an Endpoints object, which has one family", () => {
    const subsets = [{ addresses: [{ ip: "10.244.0.7" }] }];
    const metadata = { name: "web", namespace: "default" };
    const world = dualStack(layer2, { apiVersion: "v1", kind: "Endpoints", metadata, subsets });
    world.objects = world.objects.filter(({ kind }) => kind !== "EndpointSlice");
    assert.deepEqual(findings(world), []);
  });
});
