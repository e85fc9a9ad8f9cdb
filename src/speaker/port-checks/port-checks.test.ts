import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { ethernet, offering } from "../../../test/support/feature-rig.ts";
import { configOf, poolOf } from "../../../test/support/layer2-config.ts";
import { answerTo, ownerMac, PortRig, web } from "../../../test/support/port-rig.ts";
import { apiRefusal } from "../../../test/support/rig-api.ts";
import { RigRouting } from "../../../test/support/rig-routing.ts";
import { PolicyReader } from "./policy-reader.ts";
import { atEachAwait, failEachRequest, type Run } from "../../../test/support/interruptions.ts";
import { throughTwoFaults } from "../../../test/support/two-faults.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { ACK, encodeTcpPacket, RST, SYN, type TcpSegment } from "../../protocols/tcp/index.ts";
import { portChecks } from "./index.ts";

const title = `${web}:80/TCP`;
const refusedText =
  "refused: the pod does not listen on targetPort 80, or only on localhost; correct targetPort, or give a pod that starts slowly a readinessProbe";
const eventOf = (kind: string, text: string): string =>
  `${kind} Service/web: ${title}: ${text} (checked from node "n1")`;

describe("the feature port checks", () => {
  it("is off with METALLB_PORT_CHECK=false, and without wire checks", async (context) => {
    const env: Record<string, string> = {};
    const rig = new PortRig(context, { env });
    assert.deepEqual(
      await rig.open(portChecks({ ring: rig.ring.ring, wire: offering(undefined) })),
      {},
    );
    env["METALLB_PORT_CHECK"] = "false";
    assert.deepEqual(await rig.open(portChecks({ ring: rig.ring.ring, wire: rig.wire })), {});
  });

  it("writes an unchanged result again for a status object that is new", async (context) => {
    const rig = await new PortRig(context).start();
    await rig.clock.pass(2000);
    const [written] = rig.conditions.splice(0);
    rig.writeAgain("shop/web");
    assert.deepEqual([written, ...rig.conditions], Array(2).fill("shop/web True PodAnswers"));
  });

  it("PORT-2: sends a SYN to the owner's MAC address, and resets the answer", async (context) => {
    const rig = await new PortRig(context).start();
    await rig.clock.pass(1000);
    assert.deepEqual(rig.ports, { counts: {}, checks: [], undecided: [{ service: "shop/web" }] });
    await rig.clock.pass(1);
    const [syn, reset] = rig.segments;
    assert.deepEqual(
      [syn?.flags, syn?.destinationPort, reset?.flags, reset?.seq],
      [SYN, 80, RST, syn!.seq + 1],
    );
    assert.deepEqual([rig.kernel.sent[0]?.interfaceIndex, rig.kernel.sent[0]?.mac], [2, ownerMac]);
    const result = { reached: "True", reason: "PodAnswers", message: "a pod answers" };
    const checks = [{ service: "shop/web", port: title, owner: "n2", ...result }];
    assert.deepEqual(rig.ports, { counts: { PodAnswers: 1 }, checks, undecided: [] });
    assert.deepEqual(rig.series(), [
      'ports{reason="PodAnswers"} 1',
      'port_checks_total{outcome="answered"} 1',
    ]);
    assert.deepEqual(
      [rig.conditions, rig.notes, rig.lines, rig.messages],
      [["shop/web True PodAnswers"], [], [], []],
    );
    assert.deepEqual(rig.kernel.sockets("tcp"), []);
    await rig.assertCloses();
  });

  it("PORT-7: checks a working port once a minute, from another source port", async (context) => {
    const rig = new PortRig(context);
    rig.ip = "fd00::240";
    await rig.start();
    await rig.clock.pass(61_001);
    rig.onResult("shop/web");
    assert.equal(rig.segments.length, 2);
    await rig.clock.pass(1);
    assert.notEqual(rig.segments[2]!.sourcePort, rig.segments[0]!.sourcePort);
    assert.deepEqual([rig.conditions.length, rig.kernel.sockets().length], [1, 1]);
  });

  it("PORT-4: reports a failure after 20 s, and its end", async (context) => {
    const rig = await new PortRig(context).start({
      spec: { ports: [{ port: 81 }, { port: 80 }, { port: 82 }] },
    });
    rig.answer = (port) => (port === 80 ? RST | ACK : SYN | ACK);
    await rig.clock.pass(20_000);
    assert.deepEqual(
      [rig.ports.undecided, rig.notes],
      [[{ service: "shop/web", failure: "Refused" }], []],
    );
    await rig.clock.pass(3000);
    assert.deepEqual(rig.takeEvents(), [eventOf("Warning PortNotReached", refusedText)]);
    assert.deepEqual(
      [rig.ports.checks[0]?.port, rig.ports.counts],
      [title, { PodAnswers: 2, Refused: 1 }],
    );
    const gauges = (): string[] => rig.series().filter((series) => !series.includes("_total"));
    assert.deepEqual(gauges().slice(2), [
      `port_unreached{service="shop/web",port="${title}",reason="Refused"} 1`,
    ]);
    rig.answer = () => SYN | ACK;
    await rig.clock.pass(10_000);
    assert.deepEqual(rig.takeEvents(), [eventOf("Normal PortReached", "a pod answers")]);
    const about = { event: "portCheck", service: "shop/web", port: title };
    assert.deepEqual(rig.lines, [
      { level: "warn", ...about, reason: "Refused", msg: refusedText },
      { level: "info", ...about, reason: "PodAnswers", msg: "a pod answers" },
    ]);
    assert.deepEqual(gauges(), ['ports{reason="PodAnswers"} 3']);
    assert.deepEqual(rig.conditions, ["shop/web False Refused", "shop/web True PodAnswers"]);
  });

  it("names a port that no endpoint has", async (context) => {
    const rig = await new PortRig(context).start();
    rig.setPods("shop/web", ["n2!"]);
    rig.answer = () => RST | ACK;
    await rig.clock.pass(23_000);
    assert.deepEqual(rig.conditions, ["shop/web False NoEndpoint"]);
  });

  it("a port that excludes this node is restricted, which is no warning", async (context) => {
    const rig = await new PortRig(context).start({
      spec: { loadBalancerSourceRanges: ["10.9.0.0/24"] },
    });
    rig.answer = () => undefined;
    await rig.clock.pass(32_000);
    assert.deepEqual(
      rig.notes.map(({ type, reason }) => [type, reason]),
      [["Normal", "PortRestricted"]],
    );
    assert.equal(rig.lines[0]?.["level"], "info");
  });

  it("PORT-6: does not check a balanced Service whose pods all run here", async (context) => {
    const rig = await new PortRig(context).start();
    const isLeftOut = (...pods: string[]): boolean => {
      rig.setPods("shop/web", pods);
      return rig.ports.counts["NotChecked"] === 1;
    };
    assert.equal(isLeftOut("n1"), false);
    const annotations = { "metallb-ts/balance": "true" };
    rig.setService("shop/web", [web], { annotations, spec: { externalTrafficPolicy: "Local" } });
    assert.deepEqual(
      [isLeftOut("n1", "n2"), isLeftOut("n2"), isLeftOut("n1")],
      [false, false, true],
    );
    assert.equal(rig.conditions.at(-1), "shop/web Unknown NotChecked");
  });
});

describe("the Services whose ports are checked", () => {
  const news: Record<string, (rig: PortRig) => void> = {
    "a result of the wire check": (rig) => rig.onResult("shop/web"),
    "a new owner": (rig) => rig.tell({ kind: "owner-changed", service: "shop/web" }),
    "new members": (rig) => rig.setMembers(["n1"]),
  };
  for (const [what, tell] of Object.entries(news)) {
    it(`PORT-1: follow the wire check after ${what}`, async (context) => {
      const rig = await new PortRig(context).start();
      rig.isChecking = false;
      rig.setNode("n3", []);
      assert.equal(rig.ports.undecided.length, 1);
      tell(rig);
      await rig.clock.pass(2000);
      assert.deepEqual([rig.ports.undecided, rig.kernel.sent, rig.clock.pending], [[], [], 0]);
    });
  }

  it("PORT-1: are all given up when the members change", async (context) => {
    const rig = await new PortRig(context).start();
    for (const key of ["shop/web2", "shop/web3"]) rig.setService(key, [web]);
    assert.equal(rig.ports.undecided.length, 3);
    rig.isChecking = false;
    rig.setMembers(["n1"]);
    assert.deepEqual(rig.ports.undecided, []);
  });

  it("PORT-8: lose their results with their uid, and with their deletion", async (context) => {
    const rig = await new PortRig(context).start();
    await rig.clock.pass(1001);
    rig.setService("shop/web", [web], { uid: "new" });
    assert.deepEqual([rig.ports.checks, rig.ports.undecided.length], [[], 1]);
    rig.setService("shop/web", undefined);
    assert.deepEqual(rig.ports.undecided, []);
  });

  it("get a new path after a failure, and not after an answer", async (context) => {
    const rig = await new PortRig(context).start();
    rig.setInterfaces(ethernet(2, "192.168.1.9/24"));
    rig.setMembers(["n1"]);
    await rig.clock.pass(1001);
    rig.answer = () => RST | ACK;
    await rig.clock.pass(61_002);
    assert.deepEqual(
      rig.kernel.sent.map(({ bytes }) => bytes[15]),
      [1, 1, 1, 9],
    );
  });

  it("show at most a thousand ports", async (context) => {
    const portsOf = (protocol: string) =>
      Array.from({ length: 1001 }, (_, at) => ({ port: at + 1, protocol }));
    const rig = await new PortRig(context).start({
      spec: { ports: [...portsOf("UDP"), ...portsOf("TCP")] },
    });
    const { counts, checks, undecided } = rig.ports;
    assert.deepEqual([counts, checks.length, undecided.length], [{ NotTcp: 1001 }, 1000, 1000]);
  });
});

describe("a connection without an answer", () => {
  it("PORT-5: is traced by the owner the next time, whose report decides", async (context) => {
    const rig = await new PortRig(context).start();
    rig.answer = () => undefined;
    await rig.clock.pass(9001);
    assert.deepEqual(
      [rig.segments.length, rig.messages, rig.ports.undecided[0]?.failure],
      [4, [], "Silent"],
    );
    await rig.clock.pass(3001);
    const id = rig.segments[4]!.seq;
    assert.deepEqual(rig.messages, [{ member: "n2", kind: "request", id, from: "n1", ip: web }]);
    rig.hear({ kind: "report", id, trace: { arrivedOn: "eth0" } });
    rig.hear({ kind: "report", id: id + 4, trace: {} });
    rig.hear({ kind: "request", id, from: "n2", ip: web });
    rig.ring.events.emit("message", Buffer.from("other"));
    await rig.clock.pass(8000);
    assert.equal(rig.ports.undecided[0]?.failure, "DroppedOnNode");
  });

  it("ignores what is no packet of an open check", async (context) => {
    const rig = await new PortRig(context).start();
    rig.answer = () => undefined;
    await rig.clock.pass(1001);
    const [socket] = rig.kernel.sockets("packet");
    const [syn] = rig.segments;
    rig.kernel.deliver(socket!, Buffer.alloc(3));
    rig.kernel.deliver(socket!, answerTo({ ...syn!, seq: syn!.seq + 4 }, SYN | ACK));
    rig.kernel.receive(answerTo(syn!, ACK));
    await rig.clock.pass(1000);
    assert.deepEqual(
      rig.segments.map(({ flags }) => flags),
      [SYN, SYN],
    );
    await rig.assertCloses();
    assert.deepEqual(rig.lines, []);
  });

  it("says nothing about the port if this node cannot send, and warns every ten minutes", async (context) => {
    const rig = await new PortRig(context).start();
    rig.kernel.errors.send = "ENETDOWN";
    await rig.clock.pass(600_000);
    const msg = "a port cannot be checked or traced on this node; announcing goes on";
    assert.deepEqual(rig.lines, [
      { level: "warn", op: "checkPort", error: "sendto: ENETDOWN", msg },
    ]);
    assert.deepEqual([rig.ports.undecided, rig.conditions], [[{ service: "shop/web" }], []]);
    await rig.clock.pass(20_000);
    assert.equal(rig.lines.length, 2);
  });
});

describe("the owner of an address", () => {
  function synOf(from: string, to: string, seq = 8): TcpSegment {
    const ends = { source: parseAddress(from)!, destination: parseAddress(to)! };
    return { ...ends, sourcePort: 4000, destinationPort: 80, flags: SYN, seq, ack: 0 };
  }

  async function tracing(context: TestContext, ip = "192.168.1.241") {
    const rig = new PortRig(context);
    rig.isChecking = false;
    await rig.start();
    rig.kernel.sysctls.set("net/ipv4/conf/eth0/rp_filter", 1);
    rig.hear({ kind: "request", id: 8, from: "n3", ip });
    return { rig, routing: new RigRouting(rig.kernel) };
  }

  async function assertReports(rig: PortRig, trace: object): Promise<void> {
    await rig.clock.pass(5999);
    assert.deepEqual([rig.messages, rig.clock.pending], [[], 0]);
    await rig.clock.pass(1);
    assert.deepEqual(rig.messages, [{ member: "n3", kind: "report", id: 8, trace }]);
    assert.deepEqual([rig.kernel.sockets("packet"), rig.lines], [[], []]);
  }

  it("PORT-5: reports after 6 s how far the packets got, and the way back", async (context) => {
    const { rig, routing } = await tracing(context);
    routing.addMainRoute("192.168.1.3/32", 3);
    const [syn, forwarded] = ["192.168.1.241", "10.1.0.2"].map((to) => synOf("192.168.1.3", to));
    rig.kernel.receive(answerTo(forwarded!, SYN | ACK), { interfaceIndex: 9 });
    rig.kernel.receive(encodeTcpPacket(syn!));
    rig.kernel.receive(encodeTcpPacket(synOf("10.0.0.1", "10.1.0.2")), { isOutgoing: true });
    rig.kernel.receive(answerTo(syn!, SYN | ACK), { interfaceIndex: 3, isOutgoing: true });
    const there = { arrivedOn: "eth0", forwardedTo: "10.1.0.2:80" };
    await assertReports(rig, {
      ...there,
      answeredOn: "if9",
      leftBy: "eth1",
      rpFilter: "1",
      routeBack: "eth1",
    });
  });

  it("PORT-5: reports that there is no route back", async (context) => {
    const { rig } = await tracing(context);
    rig.kernel.receive(encodeTcpPacket(synOf("192.168.1.3", "192.168.1.241")));
    await assertReports(rig, { arrivedOn: "eth0", rpFilter: "1" });
  });

  it("PORT-5: knows no rp_filter for IPv6", async (context) => {
    const { rig } = await tracing(context, "fd00::241");
    rig.kernel.receive(encodeTcpPacket(synOf("fd00::3", "fd00::241")));
    await assertReports(rig, { arrivedOn: "eth0" });
  });

  it("PORT-5: traces a check once, only for its own addresses, and not other packets", async (context) => {
    const { rig } = await tracing(context);
    rig.hear({ kind: "request", id: 8, from: "n4", ip: "192.168.1.241" });
    rig.hear({ kind: "request", id: 12, from: "n4", ip: web });
    for (const bytes of [
      Buffer.alloc(3),
      encodeTcpPacket(synOf("192.168.1.3", "192.168.1.241", 12)),
    ])
      rig.kernel.deliver(rig.kernel.sockets("packet")[0]!, bytes);
    await assertReports(rig, {});
  });

  it("runs at most 192 traces, on one socket that stays until the last ends", async (context) => {
    const { rig } = await tracing(context);
    await rig.clock.pass(1);
    for (let id = 12; id < 1000; id += 4)
      rig.hear({ kind: "request", id, from: "n3", ip: "192.168.1.241" });
    await rig.clock.pass(5999);
    assert.equal(rig.kernel.sockets("packet").length, 1);
    await rig.clock.pass(1);
    assert.equal(rig.messages.length, 192);
  });

  it("reports nothing after the stop", async (context) => {
    const { rig } = await tracing(context);
    await rig.assertCloses();
    await rig.clock.pass(6000);
    assert.deepEqual(rig.messages, []);
  });
});

describe("a silent port behind a NetworkPolicy", () => {
  const ingress = [{ from: [{ ipBlock: { cidr: "192.168.1.50/32" } }] }];
  const policy = {
    metadata: { name: "office" },
    spec: { podSelector: { matchLabels: { app: "web" } }, ingress },
  };

  async function checked(context: TestContext, { app = "web", traffic = "Local", refusal = 0 }) {
    const rig = new PortRig(context);
    rig.answer = () => undefined;
    rig.kubeProxyStatus = 200;
    rig.api.respond = ({ line }) => {
      if (refusal > 0) throw apiRefusal(refusal);
      return line.startsWith("list") ? [policy] : { spec: { selector: { app } } };
    };
    await rig.start({ spec: { externalTrafficPolicy: traffic } });
    await rig.clock.pass(35_000);
    return rig;
  }

  it("PORT-9: is restricted, which is no warning, and three checks read the policies twice", async (context) => {
    const rig = await checked(context, {});
    assert.deepEqual([rig.conditions, rig.messages], [["shop/web Unknown NetworkPolicy"], []]);
    assert.match(
      rig.takeEvents().join(),
      /^Normal PortRestricted .*"office" does not admit 192.168.1.1;/,
    );
    const reading = ["list networkpolicies shop", "get services shop/web"];
    assert.deepEqual(rig.api.takeLines(), [...reading, ...reading]);
  });

  for (const [what, setup] of [
    ["the policy is for other pods", { app: "db" }],
    ["clients are masqueraded like the check", { traffic: "Cluster" }],
    ["the API server has no such kind", { refusal: 404 }],
  ] as const) {
    it(`PORT-9: fails if ${what}`, async (context) => {
      assert.deepEqual((await checked(context, setup)).conditions, ["shop/web False Silent"]);
    });
  }

  it("PORT-9: fails and names the permission that the speaker lacks", async (context) => {
    const rig = await checked(context, { refusal: 403 });
    assert.match(rig.takeEvents().join(), /^Warning PortNotReached .* may list networkpolicies/);
  });

  it("PORT-9: causes no alarm while the API server fails", async (context) => {
    const rig = await checked(context, { refusal: 503 });
    assert.deepEqual([rig.conditions, rig.takeEvents()], [[], []]);
  });
});

describe("port checks that are interrupted", () => {
  const ingress = [{ from: [{ ipBlock: { cidr: "192.168.1.50/32" } }] }];
  const local = { spec: { externalTrafficPolicy: "Local" } };

  /** The port is silent, so each check reads the policies, which are for other pods. */
  async function silent(run: Run): Promise<PortRig> {
    const rig = Object.assign(new PortRig(run.context), { kubeProxyStatus: 200 });
    const spec = { podSelector: { matchLabels: { app: "db" } }, ingress };
    rig.answer = () => undefined;
    rig.api.respond = ({ line }) =>
      line.startsWith("list")
        ? [{ metadata: { name: "office" }, spec }]
        : { spec: { selector: { app: "web" } } };
    run.intercept(rig.api, "respond");
    run.failure = () => apiRefusal(503);
    return rig.start(local);
  }

  const events: Record<string, (rig: PortRig) => unknown> = {
    "the speaker stops": (rig) => rig.feature.close?.(),
    "the Service is deleted": (rig) => rig.setService("shop/web", undefined),
    "another speaker takes the check over": (rig) => [(rig.isChecking = false), rig.setMembers([])],
  };
  for (const [what, event] of Object.entries(events)) {
    it(`PORT-8: report nothing and end if ${what} while the policies are read`, async (context) => {
      const left = await atEachAwait(context, async (run) => {
        const rig = await silent(run);
        run.interruptWith(() => {
          event(rig);
          for (const list of [rig.conditions, rig.notes, rig.lines]) list.length = 0;
        });
        await rig.clock.pass(35_000);
        await run.calm();
        await rig.clock.pass(20_000);
        return [rig.conditions, rig.notes, rig.lines, rig.clock.pending, rig.kernel.sockets("tcp")];
      });
      assert.deepEqual(left, [[], [], [], 0, []]);
    });
  }

  it("PORT-9: come to the same result after a request has failed", async (context) => {
    const result = await failEachRequest(context, async (run) => {
      const rig = await silent(run);
      await rig.clock.pass(35_000);
      await run.calm();
      await rig.clock.pass(70_000);
      return [rig.conditions, rig.notes.length];
    });
    assert.deepEqual(result, [["shop/web False Silent"], 1]);
  });

  it("PORT-10: tell the owner nothing if the speaker stops while it asks kube-proxy", async (context) => {
    const rig = await new PortRig(context).start();
    rig.answer = () => RST | ACK;
    const get = () => (rig.feature.close?.(), 200);
    Object.defineProperty(rig, "kubeProxyStatus", { get });
    await rig.clock.pass(2000);
    assert.deepEqual([rig.messages, rig.clock.pending], [[], 0]);
  });

  it("PORT-4: report each fault after 20 s, also while the Service and the ring change", async (context) => {
    await throughTwoFaults<string | undefined>(
      context,
      async (own) => {
        const rig = await new PortRig(own).start();
        return {
          pass: (ms) => rig.clock.pass(ms),
          // A working port rests for a minute, so the fault begins just before a check.
          async begin() {
            await rig.clock.pass(2000);
            const before = rig.kernel.sent.length;
            rig.answer = () => RST | ACK;
            for (let left = 61; rig.kernel.sent.length === before && left > 0; left--)
              await rig.clock.pass(1000);
          },
          end: () => (rig.answer = () => SYN | ACK),
          change(step) {
            rig.setService("shop/web", [web], { annotations: { step: String(step) } });
            rig.setMembers(["n1", `n${step}`]);
          },
          observe: () => rig.notes.at(-1)?.reason.replace("PortReached", "") || undefined,
        };
      },
      {
        stepMs: 12_000,
        phaseMs: 36_000,
        during: [
          [0, undefined],
          [24_000, "PortNotReached"],
        ],
        after: [
          [0, "PortNotReached"],
          [12_000, undefined],
        ],
      },
    );
  });

  it("PORT-2: have a socket for each family, whose filter knows only the open checks", async (context) => {
    const rig = await new PortRig(context).start();
    const filters = [];
    for (const ip of [web, "fd00::240", web]) {
      rig.ip = ip;
      rig.setService("shop/web", [ip]);
      await rig.clock.pass(2000);
      assert.equal(rig.ports.checks[0]?.reason, "PodAnswers");
      filters.push(rig.kernel.sockets("packet")[0]!.filter.length);
    }
    assert.deepEqual([rig.kernel.sockets().length, new Set(filters).size], [2, 1]);
  });

  it("EGR-4: pause while an address is announced for egress only", async (context) => {
    const rig = await new PortRig(context).start({ annotations: { "metallb-ts/egress": "true" } });
    rig.setConfig(configOf({ ...poolOf("lan", ["192.168.1.240/28"]), allowsEgress: true }));
    const reasons = [];
    for (const pod of ["n2!", "n2", "n2!"]) {
      rig.setPods("shop/web", [pod]);
      await rig.clock.pass(2000);
      reasons.push(rig.ports.checks[0]?.reason);
    }
    assert.deepEqual(reasons, ["NoEndpoint", "PodAnswers", "NoEndpoint"]);
  });

  it("PORT-9: read the policies of each namespace and each Service on their own, again after 20 s", async (context) => {
    const rig = new PortRig(context);
    const reader = new PolicyReader(rig.client);
    rig.api.respond = ({ line }) => {
      const app = line.split("/")[1];
      const spec = { podSelector: { matchLabels: { app: "web" } }, ingress };
      return app
        ? { spec: { selector: { app } } }
        : [{ metadata: { name: line.split(" ")[2] }, spec }];
    };
    const read = async (...services: string[]) => {
      const ports = services.map((service) => ({ service, targetPort: 80 }) as never);
      const source = parseAddress("192.168.1.1")!;
      const names = await Promise.all(ports.map((port) => reader.restricting(port, source)));
      return `${names.join()} in ${rig.api.takeLines().length} requests`;
    };
    assert.equal(await read("shop/web", "shop/web2", "shop/web"), "shop,,shop in 3 requests");
    await rig.clock.pass(19_999);
    assert.equal(await read("shop/web", "shop2/web"), "shop,shop2 in 2 requests");
    await rig.clock.pass(1);
    assert.equal(await read("shop/web2", "shop/web", "shop2/web"), ",shop,shop2 in 3 requests");
    await rig.clock.pass(20_000);
    assert.equal(await read("shop/web"), "shop in 2 requests");
  });
});
