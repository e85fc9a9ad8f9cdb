import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  examine,
  examineAlone,
  healthy,
  own,
  type Plain,
  type World,
} from "../../../test/support/doctor-world.ts";

const specOf = (world: World, kind: string): Plain =>
  world.objects.find((object) => object.kind === kind).spec;

function addInterface(world: World, more: object): void {
  const eth1 = { name: "eth1", answers: true, subnets: ["10.9.0.0/24"], settings: {} };
  world.nodes[0].network.interfaces.push({ ...eth1, ...more });
}

const faults: Readonly<Record<string, (world: World) => void>> = {
  "DOC-3": (world) => {
    addInterface(world, { settings: { rp_filter: 1 } });
    specOf(world, "IPAddressPool").addresses.push("10.9.0.240/29");
  },
  "DOC-4": (world) => addInterface(world, { settings: { proxy_arp: 1 } }),
  "DOC-9": ({ nodes: [node] }) => {
    node.network.otherBgpPeers = ["192.168.1.1"];
    node.peersDown = ["tor"];
  },
  "DOC-15": (world) => {
    addInterface(world, { master: "br0" });
    specOf(world, "L2Advertisement").interfaces = ["eth1"];
  },
  "DOC-16": (world) => {
    addInterface(world, { settings: { rp_filter: 1 } });
    specOf(world, "BGPPeer").peerAddress = "10.9.0.1";
    world.objects.push(own("BGPAdvertisement", "lan", { peers: ["tor"] }));
  },
};

describe("metallb doctor with the page of one speaker, and no cluster", () => {
  it("finds nothing on a healthy node", () => assert.deepEqual(examineAlone(healthy()), []));

  for (const [code, produce] of Object.entries(faults)) {
    it(`${code}: has the finding that it has with the cluster, unless the objects select other nodes`, () => {
      const world = healthy();
      produce(world);
      const found = examineAlone(world);
      assert.deepEqual(
        found.map((finding) => finding.code),
        [code],
      );
      assert.deepEqual(found, examine(world));
      for (const kind of ["L2Advertisement", "BGPPeer"]) {
        specOf(world, kind).nodeSelectors = [{ matchLabels: { rack: "n2" } }];
      }
      assert.deepEqual(examineAlone(world), []);
    });
  }

  it("DOC-11: names the pool with the node's gateway", () => {
    const world = healthy();
    specOf(world, "IPAddressPool").addresses.push("192.168.1.0/30");
    assert.deepEqual(
      examineAlone(world).map(({ code, object, fix }) => `${code} ${object}: ${fix}`),
      [
        'DOC-11 IPAddressPool metallb-system/lan: take 192.168.1.1 out of the addresses of pool "lan"',
      ],
    );
  });

  it("DOC-2, DOC-14: are no faults if all pools are announced by BGP", () => {
    const world = healthy();
    addInterface(world, { name: "kube-ipvs0", answers: false, subnets: [] });
    world.nodes[0].network.interfaces[1].kind = "wifi";
    assert.deepEqual(
      examineAlone(world).map(({ code }) => code),
      ["DOC-2", "DOC-14"],
    );
    world.objects.find(({ kind }) => kind === "L2Advertisement").kind = "BGPAdvertisement";
    assert.deepEqual(examineAlone(world), []);
  });
});
