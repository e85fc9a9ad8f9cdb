import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { FailoverRig, markedPod, readyPod, sliceWith } from "../../../test/support/failover-rig.ts";
import { ethernet, FeatureRig, rigRing } from "../../../test/support/feature-rig.ts";
import { configOf, poolOf } from "../../../test/support/layer2-config.ts";
import { watchersOf } from "../../protocols/ring/index.ts";
import { type FailoverOffer, nodeFailover } from "./index.ts";

const aboutN2 = { op: "deadNode", node: "n2" };
const why = "2 of 3 speakers get no answer from the node (n1, n3)";
const choosing = ["list endpointslices", "get services shop/web"];
const reading = [...choosing, "list pods", "list namespaces"];
const patchPod = "patch pods shop/web-2";
const writingSlice = [
  "get endpointslices shop/web-x",
  "get services shop/web",
  "patch endpointslices shop/web-x",
];
const returnText = (pods: number): string =>
  `the node answers again: ${pods} of its pods are set Ready again, and its kubelet decides about any others`;
const started = (context: TestContext) => new FailoverRig(context).start();

/** Gives n2 other watchers than n1. */
function leaveToOthers(rig: FailoverRig): void {
  const speakers = Array.from({ length: 40 }, (_, at) => `n${at + 1}`);
  assert.ok(!watchersOf("n2", speakers).includes("n1"));
  rig.setMembers(speakers);
}

/** The time until the next request to n2 begins. It connects after 20 ms, and ends after 200. */
async function assertAsksAfter(rig: FailoverRig, ms: number): Promise<void> {
  const toN2 = (): number => rig.kernel.connects.filter((to) => to === "192.168.1.2 7946").length;
  const before = toN2();
  await rig.clock.pass(ms + 19);
  assert.equal(toN2(), before);
  await rig.clock.pass(1);
  assert.equal(toN2(), before + 1);
  await rig.clock.pass(180);
}

async function withMarkedPod(context: TestContext): Promise<FailoverRig> {
  const rig = await started(context);
  rig.setConfig(configOf());
  rig.setService("shop/web", []);
  rig.setServing(false);
  rig.pods = [markedPod];
  return rig;
}

describe("the feature node failover", () => {
  it("is off without the flag, and without gossip", async (context) => {
    const env: Record<string, string> = {};
    const rig = new FeatureRig(context, { env });
    assert.deepEqual(await rig.open(nodeFailover(rigRing())), { offer: undefined });
    env["METALLB_NODE_FAILOVER"] = "true";
    assert.deepEqual(await rig.open(nodeFailover(rigRing(false))), { offer: undefined });
    await rig.open(nodeFailover(rigRing()));
    assert.deepEqual(rig.series(), ["detoured_services 0"]);
  });

  it("NODE-1: asks at the ports of the kubelet and of gossip, and by ARP", async (context) => {
    const rig = await started(context);
    rig.setInterfaces(ethernet(2, "192.168.1.1/24"));
    rig.setNode("n3", ["192.168.1.3"], {
      status: { daemonEndpoints: { kubeletEndpoint: { Port: 999 } } },
    });
    rig.setNode("n4", ["192.168.1.4"], { status: { daemonEndpoints: {} } });
    rig.kernel.tcpAnswer = () => "refused";
    for (const node of ["n3", "n4"])
      assert.equal((await rig.clock.result(rig.checker.ask(node, false), 50)).isSilent, false);
    const ports = ["3 999", "3 7946", "4 10250", "4 7946"].map((end) => `192.168.1.${end}`);
    assert.deepEqual([rig.kernel.connects, rig.kernel.sent.length], [ports, 4]);
    await rig.clock.pass(5000);
    assert.deepEqual([rig.kernel.connects, rig.api.requests], [ports, []]);
    await rig.assertCloses();
  });

  it("takes a node without a known address as alive", async (context) => {
    const rig = await started(context);
    rig.setNode("n2", undefined);
    assert.deepEqual(await rig.clock.result(rig.checker.ask("n2", false)), { isSilent: false });
  });

  it("asks a silent node every 100 ms as its watcher, and after a minute every 1.5 s", async (context) => {
    const rig = await started(context);
    assert.equal((await rig.clock.result(rig.checker.ask("n2", false), 200)).isSilent, true);
    await assertAsksAfter(rig, 100);
    await rig.clock.pass(59_400);
    await assertAsksAfter(rig, 100);
    await assertAsksAfter(rig, 1500);
    await rig.assertCloses();
  });

  it("asks every 1.5 s if others watch the node, unless it has marked the pods", async (context) => {
    const rig = await started(context);
    leaveToOthers(rig);
    await rig.clock.result(rig.checker.ask("n2", false), 200);
    await assertAsksAfter(rig, 1500);
    await rig.declareDead();
    await assertAsksAfter(rig, 100);
  });

  for (const [silent, ms] of [
    [8, 100],
    [9, 1500],
  ] as const) {
    it(`asks again after ${ms} ms while ${silent} nodes are silent`, async (context) => {
      const rig = await started(context);
      for (let at = 3; at < silent + 2; at++) {
        rig.setNode(`n${at}`, [`192.168.1.${at}`]);
        void rig.checker.ask(`n${at}`, false);
      }
      await rig.clock.result(rig.checker.ask("n2", false), 200);
      await assertAsksAfter(rig, ms);
    });
  }

  it("does nothing with a request that ends after the stop", async (context) => {
    const rig = await started(context);
    const asked = rig.checker.ask("n2", false);
    await rig.close();
    rig.checker.returned("n2");
    await rig.clock.result(asked, 200);
    assert.deepEqual([rig.clock.pending, rig.api.requests], [0, []]);
  });
});

describe("what the ring finds", () => {
  it("NODE-1: a node that answers keeps its pods", async (context) => {
    const rig = await started(context);
    rig.checker.take({ kind: "node-alive", node: "n2" }, assert.fail);
    assert.deepEqual(rig.takeEvents(), [
      "Normal NodeAnswers Node/n2: its speaker is dead, and the node itself answers, so its pods go on serving",
    ]);
    assert.deepEqual(rig.series().toSorted(), [
      'dead_nodes_total{result="node-alive"} 1',
      "detoured_services 0",
    ]);
  });

  it("NODE-3: a majority reports a fault on the silent nodes, a minority on its own", async (context) => {
    const rig = await started(context);
    const nodes = ["n2", "n3"];
    for (const isInMinority of [false, true])
      rig.checker.take({ kind: "network-fault", nodes, speakers: 5, isInMinority }, assert.fail);
    const msg =
      "2 of 5 nodes are silent at once as seen from n1, which counts as a fault of the network: pods stay endpoints until Kubernetes decides";
    const events = ["n2", "n3", "n1"].map((node) => `Warning NetworkFault Node/${node}: ${msg}`);
    assert.deepEqual([rig.takeEvents(), rig.api.requests], [events, []]);
    assert.deepEqual(rig.lines[0], { level: "warn", op: "deadNode", nodes, msg });
  });
});

describe("the pods of a dead node", () => {
  it("NODE-4: are marked in the version that was read", async (context) => {
    const rig = await started(context);
    const unready = { ...readyPod, status: {} };
    const annotations = { "metallb-ts/node-failover": "false" };
    const optedOut = { ...readyPod, metadata: { name: "db", annotations } };
    rig.pods = [readyPod, markedPod, unready, { metadata: { name: "new" } }, optedOut];
    await rig.clock.pass(1000);
    rig.api.respond = (request) => ((rig.clock.nowMs += 2), rig.answer(request));
    await rig.declareDead();
    const [, , list, , patch] = rig.api.requests;
    assert.deepEqual(rig.api.takeLines(), [...reading, patchPod]);
    assert.deepEqual(list?.options, { fieldSelector: "spec.nodeName=n2" });
    assert.deepEqual(patch?.options, { type: "strategic", subresource: "status" });
    const condition = {
      type: "Ready",
      status: "False",
      reason: "NodeDead",
      message: "the node does not answer the speakers of metallb-ts",
      lastTransitionTime: "2026-01-01T00:00:01Z",
    };
    const metadata = { resourceVersion: "7" };
    assert.deepEqual(patch?.body, { metadata, status: { conditions: [condition] } });
    assert.deepEqual(rig.lines, [
      { level: "warn", ...aboutN2, pods: 1, optedOut: 1, spared: 0, ms: 10, msg: why },
    ]);
    assert.deepEqual(rig.takeEvents(), [
      `Warning NodeDead Node/n2: ${why}; Services skip its 1 pod, now marked not Ready`,
    ]);
    assert.deepEqual(rig.marked, ["n2"]);
  });

  for (const status of [404, 409]) {
    it(`are left alone if the API server answers ${status}`, async (context) => {
      const rig = await started(context);
      rig.setServing(true);
      rig.refusals = { "patch pods": status };
      await rig.declareDead();
      await rig.clock.pass(1000);
      assert.deepEqual(
        [rig.api.takeLines(), rig.notes, rig.marked],
        [[...reading, patchPod], [], ["n2"]],
      );
    });
  }

  it("NODE-10: the log names a mistyped choice, and a missing permission", async (context) => {
    const rig = await started(context);
    rig.namespaces = ["no", "true", "false"].map((value) => ({
      metadata: {
        name: value === "no" ? "shop" : value,
        annotations: { "metallb-ts/node-failover": value },
      },
    }));
    await rig.declareDead();
    const msg = `Namespace shop: the annotation metallb-ts/node-failover is "no", which counts as "false": write "true" or "false"`;
    assert.deepEqual(rig.lines.splice(0).slice(0, -1), [{ level: "warn", op: "deadNode", msg }]);
    rig.refusals = { "list namespaces": 403 };
    await rig.declareDead();
    assert.deepEqual(rig.lines[0], {
      level: "warn",
      op: "deadNode",
      error: "refused",
      msg: "the speaker may not list namespaces, so metallb-ts/node-failover counts only on pods: apply manifests/node-failover.yaml",
    });
  });

  it("NODE-5: are tried for 40 s, and each kind of failure is logged once", async (context) => {
    const rig = await started(context);
    rig.refusals = { "list namespaces": 500 };
    await rig.declareDead();
    await rig.clock.pass(699);
    assert.deepEqual(rig.api.takeLines(), reading);
    await rig.clock.pass(1);
    assert.deepEqual(rig.api.takeLines(), reading);
    rig.refusals = { "patch pods": 403 };
    await rig.clock.pass(39_000);
    rig.api.takeLines();
    await rig.clock.pass(2000);
    assert.deepEqual([rig.api.takeLines(), rig.marked], [[...reading, patchPod], []]);
    const failure = { level: "warn", ...aboutN2, error: "refused" };
    assert.deepEqual(rig.lines, [
      { ...failure, msg: "the pods of a dead node cannot be marked, trying again" },
      {
        ...failure,
        msg: "the speaker may not list pods or write their status: apply manifests/node-failover.yaml",
      },
    ]);
  });

  it("NODE-5: stay if the node answers before the next try", async (context) => {
    const rig = await started(context);
    rig.refusals = { "list pods": 500 };
    await rig.declareDead();
    await rig.clock.pass(400);
    rig.refusals = {};
    rig.kernel.tcpAnswer = () => "open";
    await rig.clock.pass(5000);
    assert.deepEqual([rig.api.takeLines(), rig.notes], [[...reading, "list pods"], []]);
  });

  it("stay if the node returns while they are read", async (context) => {
    const rig = await started(context);
    const list = Promise.withResolvers();
    rig.api.respond = (request) =>
      request.line === "list pods" ? list.promise : rig.answer(request);
    await rig.declareDead();
    rig.checker.returned("n2");
    list.resolve([readyPod]);
    await rig.clock.pass(1000);
    assert.deepEqual([rig.api.takeLines(), rig.marked], [[...reading, "list pods"], []]);
  });

  it("are written 16 at a time", async (context) => {
    const rig = await started(context);
    rig.pods = Array.from({ length: 20 }, () => readyPod);
    const never = new Promise(() => {});
    rig.api.respond = (request) => (request.line === patchPod ? never : rig.answer(request));
    await rig.declareDead();
    assert.equal(rig.api.takeLines().filter((line) => line === patchPod).length, 16);
  });
});

describe("the endpoints of marked pods", () => {
  async function marked(context: TestContext): Promise<FailoverRig> {
    const rig = await started(context);
    rig.setServing(true);
    await rig.declareDead();
    await rig.clock.pass(49);
    assert.deepEqual(rig.api.takeLines(), [...reading, patchPod]);
    rig.lines.length = 0;
    return rig;
  }

  it("NODE-6: are marked 50 ms after the pods", async (context) => {
    const rig = await marked(context);
    await rig.clock.pass(1);
    const { body, options } = rig.api.requests[2]!;
    assert.deepEqual(body, {
      metadata: { resourceVersion: "3" },
      endpoints: sliceWith(false).endpoints,
    });
    assert.deepEqual([rig.api.takeLines(), options], [writingSlice, { type: "merge" }]);
    const msg = "marked endpoints ahead of the EndpointSlice controller";
    assert.deepEqual(rig.lines, [{ level: "info", ...aboutN2, slices: 1, msg }]);
  });

  const unchanged: Record<string, (rig: FailoverRig) => unknown> = {
    "is gone": (rig) => (rig.refusals = { "get endpointslices": 404 }),
    "is marked already": (rig) => (rig.slice = sliceWith(false)),
    "has no endpoints": (rig) => Object.assign(rig.slice, { endpoints: undefined }),
    "has no labels": (rig) => Object.assign(rig.slice, { metadata: {} }),
    "names no pods": (rig) => Object.assign(rig.slice, { endpoints: [{ addresses: [] }] }),
  };
  for (const [what, change] of Object.entries(unchanged)) {
    it(`NODE-6: are not written if the slice ${what}`, async (context) => {
      const rig = await marked(context);
      change(rig);
      await rig.clock.pass(1);
      assert.deepEqual([rig.api.takeLines(), rig.lines], [writingSlice.slice(0, 1), []]);
    });
  }

  for (const [status, fix] of [
    [403, ": manifests/node-failover.yaml has the permissions to be faster"],
    [500, ""],
  ] as const) {
    it(`are left to the controller after the answer ${status}`, async (context) => {
      const rig = await marked(context);
      rig.refusals = { "patch endpointslices": status };
      await rig.clock.pass(1000);
      const msg = `endpoints are left to the EndpointSlice controller${fix}`;
      assert.deepEqual(rig.lines, [{ level: "warn", ...aboutN2, error: "refused", msg }]);
      assert.deepEqual(rig.api.takeLines(), writingSlice);
    });
  }

  it("stay if the node has returned meanwhile", async (context) => {
    const rig = await marked(context);
    rig.checker.returned("n2");
    await rig.clock.pass(1000);
    assert.deepEqual(rig.api.takeLines(), ["list pods"]);
    assert.equal(rig.takeEvents()[1], `Normal NodeReturned Node/n2: ${returnText(0)}`);
  });
});

describe("a node that answers again", () => {
  it("NODE-9: its watcher restores pods after 150 ms, and then their endpoints", async (context) => {
    const rig = await withMarkedPod(context);
    rig.setService("shop/mail", []);
    rig.setPods("shop/mail", ["n2", "n3!"]);
    rig.checker.returned("n2");
    await rig.clock.pass(149);
    rig.checker.returned("n2");
    assert.deepEqual(rig.api.takeLines(), []);
    await rig.clock.pass(1000);
    const ready = { type: "Ready", status: "True", reason: null, message: null };
    const conditions = [{ ...ready, lastTransitionTime: "2026-01-01T00:00:00Z" }];
    assert.deepEqual(rig.api.requests[1]?.body, {
      metadata: { resourceVersion: "7" },
      status: { conditions },
    });
    assert.deepEqual(rig.api.takeLines(), ["list pods", patchPod, ...writingSlice]);
    assert.deepEqual(rig.lines, [
      { level: "info", ...aboutN2, pods: 1, msg: returnText(1) },
      {
        level: "info",
        ...aboutN2,
        slices: 1,
        msg: "restored endpoints ahead of the EndpointSlice controller",
      },
    ]);
    assert.deepEqual(rig.takeEvents(), [`Normal NodeReturned Node/n2: ${returnText(1)}`]);
    assert.ok(rig.series().includes('dead_nodes_total{result="node-returned"} 1'));
  });

  it("NODE-9: each return is looked at, and nothing is said without a marked pod", async (context) => {
    const rig = await withMarkedPod(context);
    const ended = { ...markedPod, status: { ...markedPod.status, phase: "Succeeded" } };
    const readyWithReason = { type: "Ready", status: "True", reason: "NodeDead" };
    rig.pods = [ended, { ...readyPod, status: { conditions: [readyWithReason] } }];
    for (const _ of [1, 2]) {
      rig.checker.returned("n2");
      await rig.clock.pass(1000);
    }
    assert.deepEqual([rig.api.takeLines(), rig.lines], [["list pods", "list pods"], []]);
  });

  it("NODE-9: a running pod whose containers are all ready is restored", async (context) => {
    const rig = await withMarkedPod(context);
    const running = { phase: "Running", containerStatuses: [{ ready: true }] };
    rig.pods = [{ ...markedPod, status: { ...markedPod.status, ...running } }];
    rig.checker.returned("n2");
    await rig.clock.pass(150);
    assert.deepEqual(rig.api.takeLines(), ["list pods", patchPod]);
  });

  it("NODE-9: a speaker that does not watch it restores only what it has marked", async (context) => {
    const rig = await withMarkedPod(context);
    leaveToOthers(rig);
    rig.checker.returned("n2");
    await rig.clock.pass(1000);
    assert.deepEqual(rig.api.requests, []);
    await rig.declareDead();
    rig.kernel.tcpAnswer = () => "refused";
    await rig.clock.pass(150);
    assert.deepEqual(rig.api.takeLines(), [...reading, "list pods", patchPod]);
  });

  it("NODE-9: waits up to 40 s for the Node to be Ready", async (context) => {
    const rig = await withMarkedPod(context);
    const status = { conditions: [{ type: "Ready", status: "Unknown" }] };
    const requestsIfReadyAfter = async (ms: number): Promise<number> => {
      rig.setNode("n2", ["192.168.1.2"], { status });
      rig.checker.returned("n2");
      await rig.clock.pass(ms);
      assert.deepEqual(rig.api.requests, []);
      rig.setNode("n2", ["192.168.1.2"]);
      await rig.clock.pass(1000);
      return rig.api.takeLines().length;
    };
    assert.deepEqual(
      [await requestsIfReadyAfter(39_600), await requestsIfReadyAfter(39_700)],
      [5, 0],
    );
    rig.checker.returned("unknown");
    await rig.clock.pass(1000);
    assert.deepEqual([rig.api.requests, rig.lines.length], [[], 2]);
  });

  it("NODE-9: tries again every 500 ms, and logs the failure once", async (context) => {
    const rig = await withMarkedPod(context);
    rig.refusals = { "list pods": 500 };
    rig.checker.returned("n2");
    await rig.clock.pass(1150);
    assert.equal(rig.api.takeLines().length, 3);
    const msg = "the pods of a node that answers again cannot be restored, trying again";
    assert.deepEqual(rig.lines, [{ level: "warn", ...aboutN2, error: "refused", msg }]);
    await rig.assertCloses();
    await rig.clock.pass(1000);
    assert.deepEqual(rig.api.requests, []);
  });

  it("a missing permission is worth a warning only to the speaker that has marked pods", async (context) => {
    const rig = await started(context);
    rig.refusals = { "list pods": 403 };
    rig.checker.returned("n2");
    await rig.clock.pass(2000);
    assert.deepEqual([rig.api.takeLines(), rig.lines], [["list pods"], []]);
    rig.refusals = {};
    await rig.declareDead();
    rig.refusals = { "list pods": 403 };
    rig.checker.returned("n2");
    await rig.clock.pass(600);
    assert.deepEqual(
      [rig.api.takeLines().slice(5), rig.lines.length],
      [["list pods", "list pods"], 2],
    );
  });

  it("NODE-9: a new silence ends the restoring, and the next answer resumes it", async (context) => {
    const rig = await withMarkedPod(context);
    leaveToOthers(rig);
    await rig.declareDead();
    rig.refusals = { "list pods": 500 };
    rig.checker.returned("n2");
    await rig.clock.result(rig.checker.ask("n2", false), 200);
    rig.refusals = {};
    await rig.clock.pass(2000);
    assert.deepEqual(rig.api.takeLines(), [...reading, "list pods"]);
    rig.checker.returned("n2");
    await rig.clock.pass();
    assert.deepEqual(rig.api.takeLines(), ["list pods", patchPod]);
  });
});

describe("a node that may have rebooted", () => {
  async function answeringAfter(context: TestContext, ms: number): Promise<FailoverRig> {
    const rig = await withMarkedPod(context);
    await rig.clock.pass(20_000);
    await rig.declareDead();
    await rig.clock.pass(ms);
    rig.api.takeLines();
    rig.kernel.tcpAnswer = () => "refused";
    await rig.clock.pass(2000);
    return rig;
  }

  it("NODE-9: is none that was silent for less than 10 s", async (context) => {
    assert.equal((await answeringAfter(context, 9500)).api.requests.length, 5);
  });

  for (const [when, change] of Object.entries<(rig: FailoverRig) => unknown>({
    "its speaker listens": (rig) =>
      (rig.kernel.tcpAnswer = (_, port) => (port === 7946 ? "open" : "refused")),
    "its speaker joins": (rig) => rig.checker.returned("n2"),
  })) {
    it(`NODE-9: gets its pods back when ${when}`, async (context) => {
      const rig = await answeringAfter(context, 10_000);
      assert.deepEqual(rig.api.requests, []);
      change(rig);
      await rig.clock.pass(600);
      assert.equal(rig.api.requests.length, 5);
    });
  }
});

describe("detours", () => {
  const tables = (rig: FailoverRig): string[] => rig.kernel.netfilter.tableNames;

  async function withService(context: TestContext): Promise<FailoverRig> {
    const rig = await started(context);
    rig.setConfig(configOf(poolOf("lan", ["192.168.1.240/28", "fd00::240/124"])));
    rig.setService("shop/web", ["192.168.1.240", "fd00::240"]);
    rig.setPods("shop/web", ["n2", "n3", "n4"]);
    rig.setPods("shop/web", ["n2", "n3", "n4"], 6);
    return rig;
  }

  async function detoured(context: TestContext): Promise<FailoverRig> {
    const rig = await withService(context);
    await rig.clock.pass();
    assert.deepEqual(tables(rig), []);
    await rig.clock.result(rig.checker.ask("n2", false), 200);
    return rig;
  }

  it("NODE-7: begin when a node is silent, and end when it answers", async (context) => {
    const rig = await detoured(context);
    assert.deepEqual(tables(rig), ["4 metallb-ts-detours", "6 metallb-ts-detours"]);
    const msg =
      "it gets no answer from n2, and sends new connections of 1 Service only to pods on other nodes";
    assert.deepEqual(rig.takeEvents(), [`Warning Detour Node/n1: ${msg}`]);
    assert.deepEqual(rig.lines, [{ level: "warn", op: "detour", nodes: ["n2"], services: 1, msg }]);
    assert.deepEqual(rig.series(), ["detoured_services 1"]);
    rig.checker.returned("n2");
    await rig.clock.pass();
    assert.deepEqual([tables(rig), rig.series()], [[], ["detoured_services 0"]]);
  });

  it("NODE-7: end with their Service", async (context) => {
    const rig = await detoured(context);
    rig.setService("shop/web", undefined);
    await rig.clock.pass();
    assert.deepEqual(tables(rig), []);
  });

  it("NODE-7: the event names the silent nodes in order", async (context) => {
    const rig = await withService(context);
    rig.setNode("n3", ["192.168.1.3"]);
    for (const node of ["n3", "n2"]) await rig.clock.result(rig.checker.ask(node, false), 200);
    assert.match(rig.takeEvents()[1]!, /from n2, n3, and/);
  });

  it("NODE-7: end a minute after the last pod there has stopped serving", async (context) => {
    const rig = await detoured(context);
    const setPods = async (first: string, ms: number): Promise<number> => {
      for (const family of [4, 6] as const) rig.setPods("shop/web", [first, "n3"], family);
      await rig.clock.pass(ms);
      return tables(rig).length;
    };
    leaveToOthers(rig);
    assert.deepEqual([await setPods("n2!", 1000), await setPods("n2", 60_000)], [2, 2]);
    assert.deepEqual([await setPods("n2!", 59_999), await setPods("n2!", 1)], [2, 0]);
  });

  it("NODE-7: end with the speaker, also with work that waits", async (context) => {
    const rig = await detoured(context);
    for (const family of [4, 6] as const) rig.setPods("shop/web", ["n2!", "n3"], family);
    await rig.clock.pass();
    rig.setPods("shop/web", ["n3"]);
    await rig.assertCloses();
    assert.deepEqual(tables(rig), []);
  });

  it("NODE-7: a kernel that refuses them is known before a node dies", async (context) => {
    const rig = await withService(context);
    const offer = rig.feature.offer as FailoverOffer;
    rig.kernel.netfilter.refuses = () => "EPERM";
    await rig.clock.pass();
    const { problem, fix } = offer.failure!;
    const msg = `no detours around the pods of silent nodes, as ${problem}`;
    assert.deepEqual(rig.lines[0], { level: "warn", op: "detour", msg, fix });
    assert.match(problem, /lacks the capability NET_ADMIN/);
  });

  it("NODE-7: a speaker that may read rules but not write them is not said to lack NET_ADMIN", async (context) => {
    const rig = await withService(context);
    // A transaction begins with a message that belongs to no subsystem.
    rig.kernel.netfilter.refuses = (request) => (request[5] === 0 ? "EPERM" : undefined);
    await rig.clock.pass();
    assert.match((rig.feature.offer as FailoverOffer).failure!.fix, /user namespace/);
  });
});
