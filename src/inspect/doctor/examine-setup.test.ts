import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  named,
  namespace,
  addressOf,
  type Plain,
  type World,
  own,
  controller,
  healthy,
  examine,
  proves,
} from "../../../test/support/doctor-world.ts";
import { clusterFacts } from "./cluster-facts.ts";
import { examineSetup, setupNotes } from "./examine-setup.ts";
import type { NodeFacts } from "./setup-finding.ts";

const excluded = "node.kubernetes.io/exclude-from-external-load-balancers";
const eth0 = (world: World, node = 0): Plain => world.nodes[node].network.interfaces[1];

/** A second interface of n1, in a network of its own. */
function addStorage(world: World): Plain {
  const settings = { arp_ignore: 0, rp_filter: 0, proxy_arp: 0 };
  const eth1 = { name: "eth1", answers: true, isPromiscuous: false, subnets: ["10.9.0.0/24"] };
  world.nodes[0].network.interfaces.push({ ...eth1, settings });
  return world.nodes[0].network.interfaces.at(-1);
}

describe("metallb doctor", () => {
  it("finds nothing in a healthy cluster, in IPVS mode with strictARP, and without configuration", () => {
    const world = healthy();
    assert.deepEqual(examine(world), []);
    world.kubeProxy = "kind: KubeProxyConfiguration\nmode: ipvs\nipvs: {strictARP: true}\n";
    for (const { network } of world.nodes) {
      network.interfaces.push({ name: "kube-ipvs0", answers: false, subnets: [], settings: {} });
      network.settings.arp_ignore = 1;
    }
    assert.deepEqual(examine(world), []);
    world.objects = world.objects.filter(({ apiVersion }) => !apiVersion.startsWith("metallb.io"));
    assert.deepEqual(examineSetup({ cluster: undefined, nodes: world.nodes as NodeFacts[] }), []);
  });

  it("DOC-1: kube-proxy in IPVS mode without strictARP, and not each node once more", () => {
    proves(
      (world) => {
        world.kubeProxy = "kind: KubeProxyConfiguration\nmode: ipvs\n";
        const device = { name: "kube-ipvs0", answers: false, subnets: [], settings: {} };
        world.nodes[0].network.interfaces.push(device);
      },
      {
        code: "DOC-1",
        severity: "error",
        object: "ConfigMap kube-system/kube-proxy",
        evidence: "mode is ipvs, and strictARP is not true; arp_ignore is 0 on n1",
        message: /every node answers ARP/,
        fix: "metallb prepare kube-proxy --apply",
      },
      (world) => {
        world.kubeProxy += "ipvs: {strictARP: true}\n";
        world.nodes[0].network.settings.arp_ignore = 1;
      },
    );
  });

  it("DOC-18: node failover with a kube-proxy that updates its rules once a second", () => {
    const containers = [{ env: [{ name: "METALLB_NODE_FAILOVER", value: "true" }] }];
    proves(
      (world) => {
        const metadata = { name: "speaker", namespace, labels: { component: "speaker" } };
        const spec = { template: { spec: { containers } } };
        world.objects.push({ apiVersion: "apps/v1", kind: "DaemonSet", metadata, spec });
      },
      {
        code: "DOC-18",
        severity: "warning",
        object: "ConfigMap kube-system/kube-proxy",
        evidence: "the speakers run with --node-failover, and minSyncPeriod is 1000 ms",
        message: /pods of a dead node/,
        fix: "metallb prepare kube-proxy --apply",
      },
      (world) => {
        world.kubeProxy += "iptables: {minSyncPeriod: 100ms}\n";
      },
    );
  });

  it("DOC-2: a kernel that answers for all Services, as kube-proxy did not restart, has left its device, or has no ConfigMap", () => {
    const device = { name: "kube-ipvs0", answers: false, subnets: [], settings: {} };
    const expected = {
      code: "DOC-2",
      severity: "error",
      object: "Node n2",
      evidence: "kube-ipvs0 exists, and arp_ignore is 0 on eth0",
      message: /answers ARP for every Service/,
    };
    for (const [kubeProxy, fix] of [
      ["kind: KubeProxyConfiguration\nmode: ipvs\nipvs: {strictARP: true}\n", /rollout restart/],
      ["kind: KubeProxyConfiguration\nmode: iptables\n", /ip link delete kube-ipvs0/],
      [undefined, /^set strictARP where/],
    ] as const) {
      proves(
        (world) => {
          world.kubeProxy = kubeProxy as string;
          world.nodes[1].network.interfaces.push(device);
        },
        { ...expected, fix },
        (world) => (eth0(world, 1).settings.arp_ignore = 1),
      );
    }
  });

  it("DOC-3: strict rp_filter where the answers to other networks leave by another interface", () => {
    const fix = /^kubectl annotate l2advertisement -n metallb-system lan metallb-ts\/gateway=/;
    proves(
      (world) => {
        addStorage(world).name = "eth0.100";
        world.nodes[0].network.settings.rp_filter = 1;
        named(world, "IPAddressPool", "lan").spec.addresses.push("10.9.0.240/29");
      },
      {
        code: "DOC-3",
        severity: "warning",
        object: "Node n1",
        evidence: "rp_filter is 1 on eth0.100, and the default route uses eth0",
        message: /pool "lan".* arrive on eth0\.100/,
        fix,
      },
      (world) => (world.nodes[0].network.interfaces.at(-1).settings.rp_filter = 2),
    );
  });

  it("DOC-4: proxy ARP for addresses that the node reaches by another interface", () => {
    proves(
      (world) => {
        addStorage(world);
        world.nodes[0].network.settings.proxy_arp = 1;
        eth0(world).settings.proxy_arp = 1;
        named(world, "L2Advertisement", "lan").spec.interfaces = ["eth1"];
      },
      {
        code: "DOC-4",
        severity: "warning",
        object: "Node n1",
        evidence: "proxy_arp is 1 on eth1",
        message: /answers ARP on eth1 for all addresses of pool "lan"/,
        fix: /sysctl -w net\/ipv4\/conf\/all\/proxy_arp=0 net\/ipv4\/conf\/eth1\/proxy_arp=0$/,
      },
      (world) => (world.nodes[0].network.settings.proxy_arp = 0),
    );
  });

  it("DOC-5: speakers with another gossip key, and not their silence once more", () => {
    proves(
      (world) => {
        world.nodes[2].gossip.keyMark = "ffff";
        for (const { gossip } of world.nodes) {
          for (const other of gossip.speakers) {
            const isApart = [gossip.address, other.address].includes(addressOf(2));
            if (isApart) other.udp = false;
          }
        }
      },
      {
        code: "DOC-5",
        severity: "error",
        object: "Node n3",
        evidence: "the mark of the gossip key is ffff, and a1b2 on n1, n2",
        message: /different gossip keys/,
        fix: /^kubectl rollout restart daemonset -n metallb-system speaker/,
      },
      (world) => {
        world.nodes[2].gossip.keyMark = "a1b2";
        for (const { gossip } of world.nodes) {
          for (const other of gossip.speakers) other.udp = true;
        }
      },
    );
  });

  it("DOC-6: a gossip port that is closed between two nodes, but not speakers that do not run", () => {
    proves(
      (world) => {
        world.nodes[0].gossip.speakers[0].udp = false;
        world.nodes[1].gossip.speakers[0].tcp = false;
        world.nodes[1].gossip.speakers[0].udp = false;
        world.nodes[1].gossip.speakers.push({ address: "192.168.1.99", udp: false, tcp: false });
      },
      {
        code: "DOC-6",
        severity: "error",
        object: "Node n1, n2",
        evidence: "no answer on port 7946: n1 to n2 by UDP, n2 to n1 by UDP and TCP",
        message: /blocked/,
        fix: /^open port 7946, TCP and UDP, between all nodes/,
      },
      (world) => {
        for (const { gossip } of world.nodes.slice(0, 2)) {
          Object.assign(gossip.speakers[0], { udp: true, tcp: true });
        }
      },
    );
  });

  it("DOC-6: the view of one node alone, which counts every speaker with a pod", () => {
    const [node] = healthy().nodes;
    const alone = () => examineSetup({ cluster: undefined, nodes: [node] });
    assert.deepEqual(alone(), []);
    node.gossip.speakers[1].tcp = false;
    assert.equal(alone()[0]?.evidence, "no answer on port 7946: n1 to 192.168.1.12 by TCP");
  });

  it("DOC-7: a clock that differs from the others, by more than the time of the answer", () => {
    const expected = {
      code: "DOC-7",
      severity: "warning",
      object: "Node n2",
      message: /clocks differ/,
      fix: "run on the node: timedatectl set-ntp true",
    };
    for (const [clock, evidence] of [
      [[59_900, 61_000], "its clock is 60 s ahead of the others"],
      [[-31_000, -30_000], "its clock is 30 s behind the others"],
    ] as const) {
      proves(
        (world) => (world.nodes[1].clockAheadMs = clock),
        { ...expected, evidence },
        (world) => (world.nodes[1].clockAheadMs = [-9000, 20_000]),
      );
    }
    const ours = healthy();
    for (const node of ours.nodes) node.clockAheadMs = [60_000, 60_500];
    assert.deepEqual(examine(ours), [], "the clock of the workstation is wrong");
  });

  it("DOC-8: a speaker that cannot open packet sockets, for lack of a permission or of a kernel feature", () => {
    for (const [error, fix] of [
      ["EPERM", /^add NET_RAW to /],
      ["EAFNOSUPPORT", /CONFIG_PACKET/],
    ] as const) {
      proves(
        (world) => (world.nodes[0].network.packetSocketError = error),
        {
          code: "DOC-8",
          severity: "error",
          object: "Node n1",
          evidence: `opening a packet socket fails with ${error}`,
          message: /neither ARP nor NDP/,
          fix,
        },
        (world) => delete world.nodes[0].network.packetSocketError,
      );
    }
  });

  it("DOC-8: each feature that a speaker was asked to use and cannot", () => {
    const missing = { feature: "the kernel's responder", problem: "bpf: EPERM", fix: "add BPF" };
    proves(
      (world) => (world.nodes[1].unavailable = [missing]),
      {
        code: "DOC-8",
        severity: "warning",
        object: "Node n2",
        evidence: missing.problem,
        message: "the speaker was asked to use the kernel's responder, and runs without it",
        fix: missing.fix,
      },
      (world) => (world.nodes[1].unavailable = []),
    );
  });

  it("DOC-9: another BGP program that has the session with the router of a BGPPeer", () => {
    proves(
      (world) => {
        world.nodes[0].network.otherBgpPeers = ["192.168.1.1"];
        world.nodes[0].peersDown = ["tor"];
      },
      {
        code: "DOC-9",
        severity: "warning",
        object: "Node n1",
        evidence: "another program has a BGP connection with 192.168.1.1",
        message: /BGPPeer "tor"/,
        fix: /^let the speaker connect from a second address/,
      },
      (world) => {
        const matchLabels = { rack: "n2" };
        named(world, "BGPPeer", "tor").spec.nodeSelectors = [{ matchLabels }];
      },
    );
    const withCalico = healthy();
    withCalico.nodes[0].peersDown = ["tor"];
    Object.assign(withCalico.nodes[0].network, {
      hasBgpListener: true,
      otherBgpPeers: [addressOf(1)],
    });
    assert.deepEqual(examine(withCalico), []);
    const withFrr = healthy();
    Object.assign(withFrr.nodes[0], { bgpType: "frr-k8s", peersDown: ["tor"] });
    withFrr.nodes[0].network.otherBgpPeers = ["192.168.1.1"];
    assert.deepEqual(examine(withFrr), []);
  });

  it("DOC-17: a BGPPeer that selects a node of another rack", () => {
    const world = healthy();
    world.nodes[2].network.interfaces[1].subnets = ["192.168.2.0/24"];
    assert.deepEqual(examine(world), []);
    world.nodes[2].peersDown = ["tor"];
    const found = examine(world).map(({ code, evidence }) => `${code} ${evidence}`);
    assert.deepEqual(found, ["DOC-17 192.168.1.1 is in no subnet of n3"]);
    named(world, "BGPPeer", "tor").spec.nodeSelectors = [{ matchLabels: { rack: "n1" } }];
    assert.deepEqual(examine(world), []);
  });

  it("notes once that answers bypass a BGP router, which is no fault", () => {
    const world = healthy();
    world.objects.push(own("BGPAdvertisement", "lan", {}));
    const notes = setupNotes({
      cluster: clusterFacts({ ...world, namespace }),
      nodes: world.nodes,
    });
    assert.match(notes.join("\n"), /^clients in 192.168.1.0\/24 .* stateful firewall.*$/);
    assert.deepEqual(examine(world), []);
  });

  it("DOC-10: the exclude label on every node that an advertisement selects", () => {
    const label = (world: World, name: string): void => {
      named(world, "Node", name).metadata.labels[excluded] = "";
    };
    proves(
      (world) => {
        label(world, "n1");
        const nodeSelectors = [{ matchLabels: { rack: "n1" } }];
        named(world, "L2Advertisement", "lan").spec.nodeSelectors = nodeSelectors;
      },
      {
        code: "DOC-10",
        severity: "error",
        object: "Node n1",
        evidence: /exclude-from-external-load-balancers is on every node/,
        message: 'no node may announce addresses of pool "lan"',
        fix: new RegExp(`^kubectl label nodes n1 ${excluded}-; .*speaker.ignoreExcludeLB`),
      },
      (world) => delete named(world, "Node", "n1").metadata.labels[excluded],
    );
    const partly = healthy();
    label(partly, "n1");
    assert.deepEqual(examine(partly), []);
    for (const name of ["n2", "n3"]) label(partly, name);
    assert.match(examine(partly)[0]?.fix ?? "", /^kubectl label nodes --all /);
  });

  it("DOC-11: a pool with the default gateway", () => {
    proves(
      (world) =>
        (named(world, "IPAddressPool", "lan").spec.addresses = [
          "192.168.1.240/28",
          "192.168.1.0-192.168.1.9",
        ]),
      {
        code: "DOC-11",
        severity: "error",
        object: "IPAddressPool metallb-system/lan",
        evidence: 'pool "lan" contains 192.168.1.1, the default gateway of n1, n2, n3',
        message: /cuts/,
        fix: "kubectl edit ipaddresspool -n metallb-system lan, and write 192.168.1.0/32 and 192.168.1.2-192.168.1.9 in place of 192.168.1.0-192.168.1.9 below spec.addresses",
      },
      (world) =>
        (named(world, "IPAddressPool", "lan").spec.addresses = [
          "192.168.1.240/28",
          "192.168.1.0/32",
          "192.168.1.2-192.168.1.9",
        ]),
    );
  });

  it("DOC-12: a pool in the network of pods or of cluster IPs, published or not", () => {
    const expected = {
      code: "DOC-12",
      severity: "error",
      object: "IPAddressPool metallb-system/lan",
      message: /inside the cluster/,
    };
    const pool = (addresses: string[]) => (world: World) => {
      named(world, "IPAddressPool", "lan").spec.addresses = addresses;
    };
    const unpublished = (addresses: string[]) => (world: World) => {
      pool(addresses)(world);
      world.serviceNetworks = [];
      for (const object of world.objects) if (object.kind === "Node") object.spec = {};
    };
    for (const [produce, evidence, fix] of [
      [pool(["10.244.1.0/24"]), /the network of pods on n2/, /remove 10\.244\.1\.0\/24/],
      [
        pool(["10.95.0.0-10.96.0.9"]),
        /10\.96\.0\.0\/12, the network of/,
        /10\.95\.0\.0-10\.95\.255/,
      ],
      [unpublished(["10.96.0.0/16"]), /10\.96\.3\.4, the cluster IP of default\/web/, /write/],
      [unpublished(["10.244.0.0/16"]), /10\.244\.0\.7, the address of a pod of def/, /write/],
    ] as const) {
      proves(produce, { ...expected, evidence, fix }, pool(["192.168.1.240/29"]));
    }
  });

  it("DOC-13: a second controller of the same class, or ServiceLB of k3s or RKE2", () => {
    const expected = {
      code: "DOC-13",
      severity: "error",
      message: /two controllers serve Services without a class/,
    };
    proves(
      (world) => void world.loadBalancers.push(controller("other")),
      {
        ...expected,
        object: "Deployment other/controller",
        evidence: /the same --lb-class/,
        fix: /^kubectl delete deployment -n other controller;/,
      },
      (world) => (world.loadBalancers[1] = controller("other", "--lb-class=other")),
    );
    proves(
      (world) => {
        world.loadBalancers = [
          controller(namespace, "--lb-class=inner"),
          controller("other", "--lb-class=outer", "-lb-class", "inner"),
        ];
      },
      {
        ...expected,
        object: "Deployment other/controller",
        evidence: /the same --lb-class/,
        message: /two controllers serve class inner,/,
        fix: /another --lb-class$/,
      },
      (world) => (world.loadBalancers[1] = controller("other")),
    );
    for (const [program, label, fix] of [
      ["k3s", "svccontroller.k3s.cattle.io/svcname", /list disable in \/etc\/rancher\/k3s\//],
      [
        "rke2",
        "svccontroller.rke2.cattle.io/svcname",
        /enable-servicelb from \/etc\/rancher\/rke2\//,
      ],
    ] as const) {
      const metadata = {
        name: "svclb-web-1",
        namespace: "kube-system",
        labels: { [label]: "web" },
      };
      proves(
        (world) => void world.loadBalancers.push({ kind: "DaemonSet", metadata }),
        {
          ...expected,
          object: "DaemonSet kube-system/svclb-web-1",
          evidence: `the load balancer of ${program} runs for 1 of the Services`,
          fix,
        },
        (world) => void world.loadBalancers.pop(),
      );
    }
  });

  it("DOC-14: addresses that are announced by Wi-Fi", () => {
    proves(
      (world) => (eth0(world).kind = "wifi"),
      {
        code: "DOC-14",
        severity: "warning",
        object: "Node n1",
        evidence: "eth0 is a Wi-Fi interface, and not in promiscuous mode",
        message: /now and then/,
        fix: "use a cable; or run on the node: ip link set eth0 promisc on",
      },
      (world) => (eth0(world).isPromiscuous = true),
    );
  });

  it("DOC-15: an L2Advertisement that names a port of a bridge", () => {
    proves(
      (world) => {
        const port = { ...eth0(world), name: "eno1", master: "eth0", answers: false, subnets: [] };
        world.nodes[0].network.interfaces.push(port);
        named(world, "L2Advertisement", "lan").spec.interfaces = ["eno1"];
      },
      {
        code: "DOC-15",
        severity: "error",
        object: "L2Advertisement metallb-system/lan",
        evidence: "spec.interfaces names eno1, which is a port of eth0 on n1",
        message: /eth0 receives the frames/,
        fix: "kubectl edit l2advertisement -n metallb-system lan, and write eth0 in place of eno1 below spec.interfaces",
      },
      (world) => (named(world, "L2Advertisement", "lan").spec.interfaces = ["eth0"]),
    );
  });

  const advertisement = (world: World): Plain => named(world, "L2Advertisement", "lan");

  it("HINT-1, HINT-4: what lint finds in the stored objects: pools without an advertisement, or with a node's address", () => {
    proves(
      (world) => world.objects.splice(world.objects.indexOf(advertisement(world)), 1),
      {
        code: "HINT-1",
        severity: "warning",
        object: "IPAddressPool metallb-system/lan",
        evidence: "metadata.name",
        message: /clients will not reach/,
        fix: /add an advertisement/,
      },
      (world) => world.objects.push(own("L2Advertisement", "lan", {})),
    );
    proves(
      (world) => named(world, "IPAddressPool", "lan").spec.addresses.push("192.168.1.12/32"),
      {
        code: "HINT-4",
        severity: "warning",
        object: "Node n3",
        evidence: /status\.addresses\[0\]/,
        message: /192\.168\.1\.12, which is the node's own address/,
        fix: /leave the addresses of nodes out/,
      },
      (world) => named(world, "IPAddressPool", "lan").spec.addresses.pop(),
    );
  });

  it("HINT-4, DOC-11: the same for the ConfigMap of v0.9.5", () => {
    const world = healthy();
    world.objects = world.objects.filter(({ apiVersion }) => !apiVersion.startsWith("metallb.io"));
    const pool = (addresses: string): void => {
      const config = `address-pools: [{name: lan, protocol: layer2, addresses: [${addresses}]}]`;
      const metadata = { name: "config", namespace };
      world.objects.push({ apiVersion: "v1", kind: "ConfigMap", metadata, data: { config } });
    };
    named(world, "EndpointSlice", "web-1").endpoints[0].nodeName = "n1";
    pool("192.168.1.240/28");
    assert.deepEqual(examine(world), []);
    pool("192.168.1.0/28, 192.168.1.240/28");
    const codes = examine(world).map(({ code, object }) => `${code} ${object}`);
    const nodes = ["n1", "n2", "n3"].map((name) => `HINT-4 Node ${name}`);
    assert.deepEqual(codes, ["DOC-11 ConfigMap metallb-system/config", ...nodes]);
  });
});
