import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  covered,
  EgressRig,
  leaseOf,
  podAt,
  pool,
  withEgress,
} from "../../../test/support/egress-feature-rig.ts";
import { ethernet } from "../../../test/support/feature-rig.ts";
import { configOf, poolOf } from "../../../test/support/layer2-config.ts";
import { apiRefusal } from "../../../test/support/rig-api.ts";
import { bgpAdvertisement } from "../../../test/support/bgp-config.ts";
import type { Peer } from "../../model/config/index.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import type { UncheckedJson } from "../../../test/kube-api/api-client.ts";
import { isSameValue } from "../../base/index.ts";

describe("the feature egress", () => {
  it("has no timer, socket or watch while no Service asks for it", async (context) => {
    const rig = await new EgressRig(context).start({});
    assert.deepEqual(
      [rig.clock.pending, rig.kernel.sockets(), rig.api.watched, rig.status()],
      [0, [], [], {}],
    );
  });

  it("EGR-7: the rule ends with a move, and one event follows if that lasts", async (context) => {
    const rig = await new EgressRig(context).start();
    assert.deepEqual([rig.status(), rig.hasTable], [{ egress: [covered] }, true]);
    rig.owner = "n2";
    rig.tell({ kind: "owner-changed", service: "shop/mail" });
    await rig.clock.pass(20);
    assert.deepEqual([rig.hasTable, rig.takeEvents()], [false, []]);
    await rig.clock.pass(30_000);
    assert.match(
      rig.takeEvents().join("\n"),
      /^Warning EgressNotCovered Service\/mail: connections of pod 10.1.0.1 on node n1 do not leave from 192.168.1.240: .*--keep-connections.*$/,
    );
  });

  it("EGR-1: the rule ends with the pool's permission, and the owner says so", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.announced = ["shop/mail"];
    rig.setConfig(configOf(pool));
    await rig.clock.pass(6000);
    assert.equal(rig.hasTable, false);
    assert.match(rig.takeEvents().join(), /pool "lan" does not allow egress/);
  });

  it("EGR-6: a lost table comes back, outlives the speaker, and is removed by the next if nobody needs it", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.kernel.netfilter.table(4, "metallb-ts-egress").remove();
    await rig.clock.pass(1000);
    await rig.assertCloses();
    await rig.start({});
    assert.equal(rig.hasTable, true);
    await rig.clock.pass(1000);
    assert.equal(rig.hasTable, false);
  });

  it("EGR-13: covers a pod only once the watch shows the node's Lease", async (context) => {
    const rig = new EgressRig(context);
    rig.leases = [leaseOf(0, "n2")];
    await rig.start();
    const created = () =>
      rig.api.requests
        .splice(0)
        .flatMap(({ line, body }) =>
          line.startsWith("create leases") ? [body as UncheckedJson] : [],
        );
    const isCovered = () => isSameValue(rig.status(), { egress: [covered] });
    const [{ metadata, spec }] = created();
    assert.deepEqual(
      [metadata.name, metadata.ownerReferences[0].name, spec, isCovered()],
      ["metallb-ts-egress-ports-1", "n1", { holderIdentity: "n1" }, false],
    );
    rig.api.emit("leases", "ADDED", leaseOf(1, "n3", "2"));
    await rig.clock.pass(40);
    assert.deepEqual(
      [created().map((lease) => lease.metadata.name), isCovered()],
      [["metallb-ts-egress-ports-2"], false],
    );
    rig.api.emit("leases", "ADDED", leaseOf(2, "n1", "3"));
    await rig.clock.pass(5000);
    assert.deepEqual([created(), isCovered()], [[], true]);
    assert.deepEqual(rig.blocks, [
      [0, "n2"],
      [1, "n3"],
      [2, "n1"],
    ]);
  });

  it("EGR-13: goes on with a block whose Lease was deleted, unless another node claims it first", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.api.takeLines();
    rig.api.emit("leases", "DELETED", leaseOf(0, "n1", "2"));
    await rig.clock.pass(40);
    assert.deepEqual(
      [rig.api.takeLines(), rig.status()],
      [["create leases metallb-system"], { egress: [covered] }],
    );
    rig.api.emit("leases", "ADDED", leaseOf(0, "n2", "3"));
    await rig.clock.pass(40);
    assert.match(JSON.stringify(rig.status()), /no source ports yet/);
  });

  it("EGR-13: gives the block back ten minutes after its last pod", async (context) => {
    const rig = await new EgressRig(context).start();
    const deletions = () => rig.api.takeLines().filter((line) => line.startsWith("delete"));
    rig.setService("shop/mail", undefined);
    await rig.clock.pass(599_000);
    assert.deepEqual(deletions(), []);
    await rig.clock.pass(1500);
    assert.deepEqual(deletions(), ["delete leases metallb-system/metallb-ts-egress-ports-0"]);
  });

  for (const [verb, title, expected] of [
    [
      "create",
      "says why the node has no block",
      ["the node cannot claim source ports: forbidden", []],
    ],
    [
      "list",
      "goes by the age of the nodes",
      [
        undefined,
        [
          [0, "n1"],
          [1, "n2"],
        ],
      ],
    ],
  ] as const)
    it(`EGR-13: ${title} if it may not ${verb} Leases`, async (context) => {
      const rig = new EgressRig(context);
      const { respond } = rig.api;
      rig.leases = [];
      rig.api.respond = (request) => {
        if (request.line.startsWith(`${verb} leases`)) throw apiRefusal(403, "forbidden");
        return request.line.includes("accessreviews")
          ? { status: { allowed: JSON.stringify(request.body).includes("configmaps") } }
          : respond(request);
      };
      await rig.start();
      await rig.clock.pass(100);
      assert.deepEqual(
        [(rig.status() as UncheckedJson).egress[0]?.uncovered?.problem, rig.blocks],
        expected,
      );
    });

  it("EGR-3: an owner whose Node is deleted still counts as a node of the subnet", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.owner = "n2";
    rig.setNode("n2", undefined);
    await rig.clock.pass(40);
    assert.match(JSON.stringify(rig.status()), /at node n2, which does not forward them/);
  });

  it("FWD-8, EGR-6: an uninstall removes the table, and then the UDP flows", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.api.emit("configmaps", "ADDED", {
      metadata: {
        name: "metallb-ts-uninstall",
        resourceVersion: "2",
        creationTimestamp: new Date().toISOString(),
      },
    });
    await rig.clock.pass();
    const tablesAtSweeps: boolean[] = [];
    rig.kernel.netfilter.refuses = (request) =>
      void (request[5] === 1 && tablesAtSweeps.push(rig.hasTable));
    await rig.clock.result(rig.feature.leave!(), 1000);
    await rig.assertCloses();
    assert.deepEqual([rig.hasTable, tablesAtSweeps], [false, [false]]);
  });

  it("EGR-7: a pod is not shown as covered while the kernel lacks the table", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.kernel.netfilter.table(4, "metallb-ts-egress").remove();
    assert.match(JSON.stringify(rig.status()), /"uncovered".*does not have its rule/);
    await rig.clock.pass(1000);
    assert.deepEqual(rig.status(), { egress: [covered] });
  });

  it("EGR-9, EGR-10: it follows the pods of its node while a Service has egress, and holds while one starts", async (context) => {
    const rig = new EgressRig(context);
    rig.pods = [podAt(undefined)];
    await rig.start();
    const holds = (): boolean =>
      rig.kernel.netfilter.table(4, "metallb-ts-egress").sets.get("hold")?.size === 2;
    assert.match(JSON.stringify(rig.api.requests), /"fieldSelector":"spec.nodeName=n1"/);
    assert.deepEqual([rig.status(), holds()], [{}, true]);
    rig.api.emit("pods", "MODIFIED", podAt("10.1.0.1", "2"));
    await rig.clock.pass(40);
    assert.deepEqual([rig.status(), holds()], [{ egress: [covered] }, false]);
    rig.setService("shop/mail", ["192.168.1.240"]);
    await rig.clock.pass(40);
    assert.deepEqual([rig.hasTable, rig.api.watched], [false, ["configmaps", "leases"]]);
  });

  it("EGR-9: if it may not watch pods, it lists them when the slices change, and holds nothing", async (context) => {
    const rig = new EgressRig(context);
    rig.api.unwatchable.add("pods");
    rig.pods = [podAt(undefined)];
    await rig.start();
    assert.equal(rig.hasTable, false);
    rig.pods = [podAt("10.1.0.1")];
    rig.setPods("shop/mail", ["n1"]);
    await rig.clock.pass(500);
    assert.deepEqual([rig.status(), rig.lines.length], [{ egress: [covered] }, 1]);
    await rig.assertCloses();
  });

  it("EGR-9: if it may not list pods, it covers those of Kubernetes' own slices", async (context) => {
    const rig = new EgressRig(context);
    const { respond } = rig.api;
    rig.api.respond = (request) => {
      if (request.line === "list pods") throw apiRefusal(403);
      return request.line.startsWith("create") ? { status: { allowed: false } } : respond(request);
    };
    await rig.start();
    assert.match(JSON.stringify(rig.status()), /"uncovered".*no selector made/);
    const labels = {
      "kubernetes.io/service-name": "mail",
      "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
    };
    rig.setSlice("shop/mail-v4", {
      metadata: { namespace: "shop", name: "mail-v4", labels },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1" }],
    });
    await rig.clock.pass(40);
    assert.deepEqual(rig.status(), { egress: [covered] });
  });

  it("EGR-12: the further addresses of a node are not outside, also while its speaker is away", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.setInterfaces(ethernet(2, "192.168.1.1/24", "192.168.1.22/32"));
    await rig.clock.pass(40);
    rig.ring.metaOf.set("n2", rig.ring.metaFields.at(-1)!);
    for (const members of [["n1", "n2"], ["n1"]]) {
      rig.setMembers(members);
      await rig.clock.pass(40);
      assert.ok(rig.addressesIn("addresses").includes("192.168.1.22"));
      rig.ring.metaOf.clear();
    }
  });

  it("EGR-3: the BGP advertisements of other nodes count, and none without a session", async (context) => {
    const rig = await new EgressRig(context).start();
    const configFor = (...nodes: string[]) => {
      const bgpAdvertisements = nodes.map((node) => bgpAdvertisement({ nodes: new Set([node]) }));
      return configOf({ ...pool, allowsEgress: true, bgpAdvertisements });
    };
    const peerFor = (nodeSelectors: Peer["nodeSelectors"]) =>
      ({
        name: "r",
        address: parseAddress("192.168.1.254")!,
        nodeSelectors,
      }) as Partial<Peer> as Peer;
    rig.setPods("shop/mail", ["n1"]);
    rig.owner = undefined;
    rig.announced = ["shop/mail"];
    for (const [peers, problem] of [
      [[peerFor([[]])], /replies arrive at node n2/],
      [[peerFor([])], /the address is not announced/],
      [[], /the address is not announced/],
    ] as const) {
      rig.cluster.configOfAllNodes = () => ({ ...configFor("n1", "n2"), peers });
      rig.setConfig(configFor("n1"));
      await rig.clock.pass(40);
      assert.match(JSON.stringify(rig.status()), problem);
    }
  });

  it("EGR-7: without NET_ADMIN no pod is shown as covered", async (context) => {
    const rig = new EgressRig(context);
    rig.kernel.errors.netfilter = "EPERM";
    await rig.start();
    assert.match(JSON.stringify(rig.status()), /"uncovered".*NET_ADMIN/);
  });
});

describe("egress through more than one change", () => {
  const selecting = { annotations: withEgress, spec: { selector: { app: "mail" } } };
  const problems = (rig: EgressRig): unknown[] =>
    (rig.status() as UncheckedJson).egress.map((pod: UncheckedJson) => pod.uncovered?.problem);

  for (const withheld of ["ready", "members"] as const)
    it(`EGR-6: plans nothing before "${withheld}"`, async (context) => {
      const rig = new EgressRig(context);
      rig.withheld = withheld;
      await rig.start();
      assert.deepEqual([rig.hasTable, rig.api.requests], [false, []]);
      if (withheld === "ready") rig.tell({ kind: "ready" });
      else rig.setMembers(["n1"]);
      await rig.clock.pass(40);
      assert.equal(rig.hasTable, true);
    });

  it("EGR-9: follows the pods again for the next Service, and until the last one goes", async (context) => {
    const rig = await new EgressRig(context).start();
    const watches = [];
    for (const [name, ips] of [
      ["mail", undefined],
      ["mail", [covered.address]],
      ["mail2", ["192.168.1.241"]],
      ["mail", undefined],
    ] as const) {
      rig.setService(`shop/${name}`, ips, selecting);
      await rig.clock.pass(40);
      watches.push(rig.api.watched.filter((plural) => plural === "pods").length);
    }
    assert.deepEqual([watches, problems(rig)], [[0, 1, 1, 1], [undefined]]);
  });

  it("EGR-14: tells forwarding when a block goes to another node", async (context) => {
    const rig = await new EgressRig(context).start();
    for (const [version, node] of ["n2", "n3"].entries()) {
      rig.api.emit("leases", "MODIFIED", leaseOf(1, node, String(version + 2)));
      await rig.clock.pass(20);
    }
    assert.deepEqual(rig.blocks, [
      [0, "n1"],
      [1, "n3"],
    ]);
  });

  it("FWD-8: a stop without leaving removes the table after the notice of an uninstall", async (context) => {
    const rig = await new EgressRig(context).start();
    const metadata = { name: "metallb-ts-uninstall", creationTimestamp: new Date().toISOString() };
    rig.api.emit("configmaps", "ADDED", { metadata: { ...metadata, resourceVersion: "2" } });
    await rig.clock.pass();
    await rig.assertCloses();
    assert.equal(rig.hasTable, false);
  });

  it("EGR-11: plans again when the gateways change", async (context) => {
    const rig = await new EgressRig(context).start();
    rig.owner = "n2";
    rig.onPaths([]);
    await rig.clock.pass(20);
    assert.equal(rig.hasTable, false);
  });

  it("EGR-7: a further pod is not shown as covered before the kernel has its rule", async (context) => {
    const rig = await new EgressRig(context).start();
    const lock = Promise.withResolvers<void>();
    const { metadata } = podAt(undefined, "2") as UncheckedJson;
    rig.kernel.lock = lock.promise;
    rig.routing.neighbors.set("10.1.0.10%3", 2);
    rig.api.emit("pods", "ADDED", {
      metadata: { ...metadata, name: "mail2" },
      status: { podIP: "10.1.0.10" },
    });
    await rig.clock.pass(20);
    const before = problems(rig);
    lock.resolve();
    await rig.clock.pass();
    assert.deepEqual(
      [before, problems(rig)],
      [
        [undefined, "the kernel does not have its rule yet"],
        [undefined, undefined],
      ],
    );
  });

  it("EGR-6, EGR-7: a refusal or a loss in one family leaves the pods and flows of the other alone", async (context) => {
    const rig = new EgressRig(context);
    const { netfilter } = rig.kernel;
    rig.pods = [
      { ...podAt(undefined), status: { podIPs: [{ ip: "10.1.0.1" }, { ip: "fd00:a::1" }] } },
    ];
    rig.routing.addMainRoute("fd00:a::/64", 3);
    rig.routing.neighbors.set("fd00:a::1%3", 2);
    netfilter.connections = [
      ["10.1.0.1", "198.51.100.9"],
      ["fd00:a::1", "2001:db8::9"],
    ].map(([source, destination]) => ({
      source: source!,
      destination: destination!,
      secondsLeft: 30,
      isUdp: true,
    }));
    netfilter.refuses = (batch) => (batch[5] === 0 && batch[36] === 10 ? "EINVAL" : undefined);
    await rig.begin();
    rig.setConfig(
      configOf({ ...poolOf("lan", ["192.168.1.240/28", "fd00::240/124"]), allowsEgress: true }),
    );
    rig.setInterfaces(ethernet(2, "192.168.1.1/24", "fd00::1/64"));
    rig.setService("shop/mail", [covered.address, "fd00::240"], selecting);
    await rig.clock.pass(40);
    assert.deepEqual(
      [problems(rig).map(Boolean), netfilter.deleted.splice(0)],
      [[false, true], [0]],
    );
    netfilter.refuses = () => undefined;
    await rig.clock.pass(20_000);
    assert.deepEqual([problems(rig).map(Boolean), netfilter.deleted], [[false, false], [1]]);
    netfilter.table(4, "metallb-ts-egress").remove();
    assert.deepEqual(problems(rig).map(Boolean), [true, false]);
  });

  it("EGR-9: without a watch it lists the pods when an endpoint of this node gets another address", async (context) => {
    const rig = new EgressRig(context);
    rig.api.unwatchable.add("pods");
    await rig.start();
    const lists = [];
    for (const [own, other] of [
      ["1", "2"],
      ["1", "3"],
      ["10", "3"],
    ]) {
      const metadata = {
        namespace: "shop",
        name: "mail-v4",
        labels: { "kubernetes.io/service-name": "mail" },
      };
      const endpoints = [own, other].map((last, at) => ({
        addresses: [`10.1.0.${last}`],
        nodeName: `n${at + 1}`,
      }));
      rig.api.takeLines();
      rig.setSlice("shop/mail-v4", { metadata, addressType: "IPv4", endpoints });
      await rig.clock.pass(500);
      lists.push(rig.api.takeLines().length);
    }
    assert.deepEqual(lists, [1, 0, 1]);
  });

  it("EGR-12: follows the further addresses of other nodes, and forgets those of a deleted one", async (context) => {
    const rig = await new EgressRig(context).start();
    const seen = [];
    for (const last of [22, 23, undefined]) {
      if (last)
        rig.ring.metaOf.set("n2", { ips: Buffer.of(192, 168, 1, last).toString("base64url") });
      else rig.ring.metaOf.clear();
      rig.setNode("n2", last ? ["192.168.1.2"] : undefined);
      await rig.clock.pass(20);
      rig.setNode("n2", ["192.168.1.2"]);
      await rig.clock.pass(20);
      seen.push(rig.addressesIn("addresses").filter((address) => /\.2\d$/.test(address)));
    }
    assert.deepEqual(seen, [["192.168.1.22"], ["192.168.1.23"], []]);
  });

  it("EGR-13: claims no ports without NET_ADMIN, and gives back only the Lease that it has seen", async (context) => {
    const rig = new EgressRig(context);
    rig.kernel.errors.netfilter = "EPERM";
    await rig.start();
    rig.kernel.errors.netfilter = undefined;
    await rig.clock.pass(601_000);
    const deletion = rig.api.requests.find(({ line }) => line.startsWith("delete"));
    assert.deepEqual(deletion?.options, { uid: "metallb-ts-egress-ports-0" });
  });

  it("EGR-6: an uninstall waits a second for the flows, and no change brings the rules back", async (context) => {
    const rig = await new EgressRig(context).start();
    const metadata = { name: "metallb-ts-uninstall", creationTimestamp: new Date().toISOString() };
    rig.api.emit("configmaps", "ADDED", { metadata: { ...metadata, resourceVersion: "2" } });
    await rig.clock.pass();
    rig.kernel.netfilter.connections = [
      { source: "10.1.0.1", destination: "198.51.100.9", secondsLeft: 9 },
    ];
    rig.kernel.trackingLock = new Promise(() => {});
    const left = rig.feature.leave!();
    rig.setNode("n3", ["192.168.1.3"]);
    await rig.clock.result(left, 1000);
    assert.equal(rig.hasTable, false);
  });
});
