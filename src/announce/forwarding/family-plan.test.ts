/** What the plan of forwarding writes, reports and leaves alone as the cluster changes. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  dayMs,
  eth0,
  ForwardingPlanRig,
  keeping,
  nodes,
  other,
  refusal,
  tag,
  web,
} from "../../../test/support/forwarding-rig.ts";
import type { ForwardingEvent } from "./index.ts";

const local = { externalTrafficPolicy: "Local" } as const;
const addressOf = (node: number) => Uint8Array.of(192, 168, 1, node);
const nodeWith = (name: string, ...addresses: string[]): ForwardingEvent => ({
  kind: "node",
  name,
  node: {
    metadata: { name },
    status: { addresses: addresses.map((address) => ({ type: "InternalIP", address })) },
  },
});
const logsOf = (rig: ForwardingPlanRig) =>
  rig.take("log").map(({ level, msg }) => `${level}: ${msg}`);

/** Both families have a table, and all nodes an address in each. */
function dualStack(): ForwardingPlanRig {
  const rig = new ForwardingPlanRig({ keepsConnections: true, hasGossip: false });
  rig.services.add("web", [web, "fd00::240"], ["n1", "n2"], local);
  rig.setLinks({ ...eth0, subnets: [...eth0.subnets, "fd00::/64"] });
  for (const at of [1, 2, 3]) rig.send(nodeWith(`n${at}`, `192.168.1.${at}`, `fd00::${at}`));
  rig.send({ kind: "ready" });
  return rig;
}

describe("the work of the plan of forwarding", () => {
  it("FWD-8: begins when all objects are known, with a write that does not wait", () => {
    const rig = new ForwardingPlanRig({ keepsConnections: true });
    rig.send({ kind: "service", key: "web" });
    rig.setMembers(nodes);
    const { plan } = rig;
    assert.deepEqual([plan.isStarted, [...plan.covered], rig.commands], [false, [], []]);
    assert.deepEqual(plan.handle({ kind: "ready" }, 0), [{ kind: "write-now" }]);
    assert.deepEqual(
      [plan.isStarted, [...plan.covered], plan.needsWrite],
      [true, ["web", "other"], true],
    );
  });

  it("is none for an event that changes nothing", () => {
    const rig = keeping();
    rig.isPaused = true;
    rig.setNode("n2");
    rig.setLinks(eth0);
    const all = [eth0, { ...eth0, name: "veth1", index: 9 }];
    const events: ForwardingEvent[] = [
      { kind: "interfaces", plan: { all, arp: [eth0], ndp: [], asking: [eth0] } as never },
      { kind: "service", key: "other" },
      { kind: "endpoints", key: "other" },
      { kind: "timer", name: "filter" },
      { kind: "tried", family: 4, obstacle: undefined },
      { kind: "write-ports" },
    ];
    for (const event of events)
      assert.deepEqual([rig.plan.handle(event, 0), rig.plan.needsWrite], [[], false], event.kind);
  });

  it("FWD-1: is none without a reason, whatever moves or changes", () => {
    const rig = new ForwardingPlanRig().start();
    rig.step({ kind: "moved", move: { ips: [web], from: "n2", to: "n1" } });
    rig.step({ kind: "service", key: "web" });
    assert.equal(rig.plan.needsWrite, false);
    assert.deepEqual(
      rig.plan.handle({ kind: "commit" }, 0),
      [4, 6].map((family) => ({ kind: "set-table", family, table: undefined })),
    );
  });

  it("FWD-12: writes the ports of a Local Service when it changes, and not with each change of paths", () => {
    const rig = keeping();
    rig.step({ kind: "proofs" });
    rig.step({ kind: "write-paths" });
    assert.equal(rig.plan.hasWaitingPorts, false);
    rig.services.add("other", [other], ["n2"], local);
    rig.send({ kind: "service", key: "other" });
    assert.deepEqual(rig.table.addressesIn("local"), [web, other]);
  });

  it("asks to be woken only for a refused table or a balanced Service, while no filter is in the way", () => {
    const [plain, refused, balancing] = [keeping(), keeping(), keeping()];
    refused.step({ kind: "table-failed", family: 4, problem: { problem: "no", fix: "none" } });
    balancing.balance("web");
    const timers = [plain, refused, balancing].map(({ plan }) =>
      plan.handle({ kind: "commit" }, 0).filter(({ kind }) => kind === "start-timer"),
    );
    const retry = { kind: "start-timer", name: "retry", ms: 20_000 };
    assert.deepEqual(timers, [[], [retry], [retry]]);
  });
});

describe("the reasons for forwarding", () => {
  it("FWD-1, EVAC-6: are logged once when they begin, and when they end", () => {
    const rig = new ForwardingPlanRig().start();
    for (const key of ["web", "other"]) rig.balance(key);
    for (const node of ["n2", "n3"]) rig.setNode(node, true);
    for (const key of ["web", "other"]) rig.balance(key, false);
    rig.timers.pass(1);
    for (const node of ["n2", "n3"]) rig.setNode(node);
    rig.timers.pass(dayMs);
    assert.deepEqual(logsOf(rig), [
      "info: a Service is balanced: its packets are forwarded to the nodes with its pods",
      "info: a node is evacuated: open connections are forwarded to their nodes",
      "info: the last Service was balanced a day ago",
      "info: the last evacuation ended a day ago",
    ]);
  });

  it("FWD-1: balancing lasts while any Service with an address is balanced", () => {
    const rig = new ForwardingPlanRig().start();
    rig.services.add("pending", [], ["n1"], local);
    for (const key of ["web", "other", "pending"]) rig.balance(key);
    rig.balance("other", false);
    rig.timers.pass(dayMs);
    assert.deepEqual([[...rig.plan.balanced], rig.addresses], [["web"], [web, other]]);
  });

  it("EVAC-6: an evacuation lasts until its last node is restored or deleted", () => {
    const rig = new ForwardingPlanRig().start();
    for (const node of ["n2", "n3"]) rig.setNode(node, true);
    rig.setNode("n2");
    rig.timers.pass(dayMs);
    assert.equal(rig.plan.coversAll, true);
    rig.send({ kind: "node", name: "n3", node: undefined });
    rig.setMembers(["n1", "n2"]);
    assert.deepEqual(
      [[...rig.plan.around.nodes.keys()], rig.reached("ask")],
      [["n1", "n2"], ["n2"]],
    );
    rig.timers.pass(dayMs);
    assert.deepEqual([rig.plan.coversAll, [...rig.plan.covered]], [false, []]);
  });

  it("EVAC-6: a node that is first seen while it leaves begins one, which keeps a lasting table", () => {
    const rig = keeping();
    rig.setNode("n4", true);
    assert.deepEqual([rig.take("try"), rig.table.created], [[{ kind: "try", family: 4 }], 1]);
    rig.setNode("n4");
    rig.timers.pass(dayMs);
    assert.deepEqual([rig.addresses, rig.table.created], [[web, other], 1]);
  });
});

describe("the table of a family", () => {
  it("FWD-2: an address takes its former owner along when it goes", () => {
    const rig = keeping();
    rig.send({ kind: "moved", move: { ips: [web, "192.168.1.99"], from: "n2", to: "n1" } });
    rig.services.known.delete("web");
    rig.send({ kind: "service", key: "web" });
    assert.deepEqual(
      [rig.table.addressesIn("former-owners"), [...rig.plan.covered]],
      [[], ["other"]],
    );
    rig.table.remove();
    rig.send({ kind: "table-lost", family: 4 });
    assert.deepEqual(logsOf(rig), [
      "warn: another program has removed or replaced the table t of nftables: writing it again",
    ]);
    assert.deepEqual(rig.addresses, [other]);
  });

  it("FWD-6: passes on the probes of each neighbour only while it has a lease", () => {
    const evacuating = new ForwardingPlanRig().start();
    evacuating.setNode("n2", true);
    assert.deepEqual(
      [keeping(), evacuating].map(({ table }) =>
        [2, 3].map((at) => table.mentions("probe", addressOf(at))),
      ),
      [
        [true, true],
        [false, false],
      ],
    );
  });

  it("FWD-6: probes anew when a neighbour gets another address, and not when Nodes come in another order", () => {
    const rig = keeping();
    rig.prove("n2", "n3");
    rig.take("probe");
    rig.send(nodeWith("n2", "192.168.1.22"));
    assert.deepEqual(
      rig.take("probe").map((probe) => probe.nodes),
      [["n2", "n3"]],
    );
    rig.takeHold();
    rig.step({ kind: "node", name: "n2", node: undefined });
    rig.setNode("n2");
    assert.equal(rig.takeHold(), false);
  });

  it("FWD-6, EVAC-6: uses no failed path, not even in an evacuation, and each new failure gets a trial", () => {
    const rig = keeping();
    rig.setNode("n3", true);
    rig.send({ kind: "tried", family: 4, obstacle: undefined });
    rig.take("try");
    const trials = [0, 120_000].map((startMs) => {
      const { proofs } = rig.plan.tables.get(4)!;
      for (const nowMs of [startMs, startMs + 10_000]) proofs.takeDue(nowMs);
      rig.prove("n3");
      const found = [rig.reached("ask"), rig.take("try").length];
      rig.prove("n2");
      return [...found, rig.take("try").length];
    });
    assert.deepEqual(trials, [
      [["n3"], 1, 0],
      [["n3"], 1, 0],
    ]);
  });

  it("BAL-4: gets a trial when the kernel refuses it, and not before", () => {
    const rig = keeping();
    assert.deepEqual(rig.take("try"), []);
    rig.send({ kind: "table-failed", family: 4, problem: refusal });
    assert.deepEqual(rig.take("try"), [{ kind: "try", family: 4 }]);
  });

  it("FWD-2: leaves a MetalLB speaker out of the round", () => {
    const rig = keeping();
    rig.prove("n2", "n3");
    const forwarding = new Map(nodes.map((node) => [node, tag]));
    rig.send({
      kind: "members",
      alive: new Set(nodes),
      speakers: new Set(["n1", "n3"]),
      forwarding,
      absent: new Set(),
    });
    rig.timers.pass(500);
    assert.deepEqual(
      [2, 3].map((at) => rig.table.mentions("unknown", addressOf(at))),
      [false, true],
    );
  });

  it("BAL-4: reports nothing and probes nobody without a subnet of its own", () => {
    const rig = keeping();
    rig.send(nodeWith("n1", "10.0.0.1"));
    assert.deepEqual([rig.state, rig.take("probe").at(-1)?.nodes], ["+,e", []]);
  });

  it("BAL-4: is not ready before the members are known", () => {
    const rig = new ForwardingPlanRig({ keepsConnections: true });
    rig.send({ kind: "ready" });
    assert.equal(rig.state, "subnet?,+,e");
  });

  it("BAL-4: a refusal is worse than strict rp_filter, which names both interfaces", () => {
    const rig = new ForwardingPlanRig().start();
    rig.rpFilter = 1;
    rig.setLinks(eth0, { name: "eth1", index: 3, addresses: [], subnets: ["10.7.0.0/24"] });
    rig.services.add("web", ["10.7.0.9"], ["n1"], local);
    rig.balance("web");
    assert.deepEqual(
      [rig.plan.filtered?.clientsOn, rig.plan.filtered?.forwardedOn],
      ["eth1", "eth0"],
    );
    rig.send({ kind: "table-failed", family: 4, problem: refusal });
    rig.timers.pass(2000);
    assert.equal(rig.state, "subnet!,+,e");
  });

  it("BAL-2: all pods of a Service that is balanced again count at once", () => {
    const rig = new ForwardingPlanRig().start();
    rig.balance("web");
    rig.balance("web", false);
    rig.services.pods.set("web", nodes);
    rig.balance("web");
    assert.deepEqual(
      [...rig.plan.tables.get(4)!.ports.byService.get("web")![0]!.first.weights.keys()],
      nodes,
    );
  });
});

describe("the tables of both families, without gossip", () => {
  it("FWD-6: probe all Ready nodes, and belong to the speaker by name and family", () => {
    const rig = dualStack();
    assert.deepEqual(
      rig.take("probe").map((probe) => [probe.family, probe.nodes]),
      [
        [4, ["n2", "n3"]],
        [6, ["n2", "n3"]],
      ],
    );
    const layouts = rig.plan
      .handle({ kind: "commit" }, 0)
      .flatMap((command) =>
        command.kind === "set-table"
          ? `${command.table?.layout.name} ${command.table?.layout.family}`
          : [],
      );
    assert.deepEqual(layouts, ["t 4", "t 6"]);
  });

  it("FWD-2: each keeps a deleted node in its round for half a second", () => {
    const rig = dualStack();
    for (const node of ["n2", "n3"]) rig.plan.tables.get(6)!.proofs.answered(node, 0);
    rig.send({ kind: "proofs" });
    rig.send({ kind: "node", name: "n2", node: undefined });
    rig.setMembers(["n1", "n3"]);
    const isNext = () =>
      rig.tables[6].mentions("unknown", Uint8Array.of(0xfd, ...Array<number>(14).fill(0), 2));
    assert.equal(isNext(), true);
    rig.timers.pass(500);
    assert.equal(isNext(), false);
  });

  it("BAL-4: a new try of one leaves the addresses of the other as they are", () => {
    const rig = dualStack();
    rig.send({ kind: "table-failed", family: 4, problem: refusal });
    rig.timers.pass(20_000);
    assert.deepEqual(
      [rig.take("stop-probes"), rig.addresses],
      [[{ kind: "stop-probes", family: 4 }], [web, other]],
    );
    rig.services.known.delete("web");
    rig.send({ kind: "service", key: "web" });
    assert.deepEqual([rig.addresses, rig.tables[6].addressesIn("addresses", 16)], [[other], []]);
  });
});

describe("the tables through a second change", () => {
  const move = (rig: ForwardingPlanRig, from: string, ...ips: string[]): void =>
    rig.send({ kind: "moved", move: { service: "web", ips, from, to: "n1" } });
  const owners = (rig: ForwardingPlanRig, ...names: string[]): void => {
    for (const owner of names)
      rig.send({ kind: "owner-changed", service: "web", owned: { owner } });
  };

  it("FWD-15: each address of a move counts, and a second move prolongs only its own", () => {
    const rig = keeping();
    move(rig, "n2", web, other);
    rig.timers.pass(20_000);
    assert.deepEqual(rig.table.addressesIn("moved"), [web, other]);
    move(rig, "n3", other);
    rig.timers.pass(10_000);
    assert.deepEqual(rig.table.addressesIn("moved"), [other]);
    rig.timers.pass(15_000);
    assert.deepEqual(rig.table.addressesIn("moved"), []);
  });

  it("FWD-15: an owner that is named again pushes out no earlier one, and a deleted Service has none", () => {
    const rig = keeping();
    const hasSecond = (): boolean => rig.table.sets.get("former-owners-2")!.size > 0;
    owners(rig, "n3", "n2", "n2", "n2", "n2");
    move(rig, "n2", web);
    assert.equal(hasSecond(), true);
    rig.services.known.delete("web");
    rig.send({ kind: "service", key: "web" });
    rig.services.add("web", [web], ["n1"]);
    rig.send({ kind: "service", key: "web" });
    move(rig, "n2", web);
    assert.equal(hasSecond(), false);
  });

  it("FWD-4: segments are held back when one node takes the place of another", () => {
    const rig = keeping();
    rig.setMembers(["n1", "n2"]);
    rig.takeHold();
    rig.setMembers(["n1", "n3"]);
    assert.equal(rig.takeHold(), true);
  });

  it("BAL-2: the shares follow when kube-proxy is down on another node than before", () => {
    const rig = keeping();
    rig.balance("web");
    const sharing = ["n2", "n1"].map((node) => {
      rig.setMembers(nodes, {}, { abilities: new Map([[node, { isKubeProxyDown: true }]]) });
      return [...rig.plan.tables.get(4)!.ports.byService.get("web")![0]!.first.weights.keys()];
    });
    assert.deepEqual(sharing, [["n1"], ["n2"]]);
  });

  it("BAL-4: both families are tried again together, after each refusal", () => {
    const rig = keeping();
    rig.services.add("six", ["fd00::240"], []);
    rig.send({ kind: "service", key: "six" });
    const exist = () => [rig.tables[4], rig.tables[6]].map(({ handle }) => handle !== undefined);
    for (const _ of [1, 2]) {
      for (const family of [4, 6] as const)
        rig.send({ kind: "table-failed", family, problem: refusal });
      assert.deepEqual(exist(), [false, false]);
      rig.timers.pass(20_000);
      assert.deepEqual(exist(), [true, true]);
    }
  });
});
