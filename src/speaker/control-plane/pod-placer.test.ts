import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { describe, it, type TestContext } from "node:test";
import { controlPlaneIp, ControlPlaneRig } from "../../../test/support/control-plane-rig.ts";
import { atEachAwait, failEachRequest, Run } from "../../../test/support/interruptions.ts";
import { nearAddresses } from "../../../test/support/near-misses.ts";
import { throughTwoFaults } from "../../../test/support/two-faults.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { Session } from "../../protocols/bgp/index.ts";
import { Ring } from "../../protocols/ring/index.ts";
import { PeerConnection } from "../peering/peer-connection.ts";
import { http } from "../../platform/http/node-http.ts";
import type { PodOptions } from "./control-plane-pod.ts";
import { runControlPlanePod } from "./main.ts";
import { podPages } from "./pod-pages.ts";

function calmRig(context: TestContext) {
  const run = new Run(context);
  void run.calm();
  context.after(() => run.end());
  const rig = new ControlPlaneRig(run);
  return { rig, n1: rig.nodes[0]!, n2: rig.nodes[1]!, n3: rig.nodes[2]! };
}

const messagesOf = (lines: readonly Record<string, unknown>[], level: string): unknown[] =>
  lines.filter((line) => line["level"] === level).map(({ msg }) => msg);

describe("the control plane pod", () => {
  it("CP-14: does nothing more after a stop at any moment, and leaves no timer or socket", async (context) => {
    const result = await atEachAwait(context, async (run) => {
      const rig = new ControlPlaneRig(run);
      const n1 = rig.nodes[0]!;
      const actions = () => rig.writes.length + rig.kernel.sent.length + n1.log.lines.length;
      let actionsAtStop = NaN;
      // A signal comes in a turn of its own, so not before `start` has returned.
      run.interruptWith(() =>
        Promise.resolve().then(async () => {
          await n1.stop();
          actionsAtStop = actions();
        }),
      );
      n1.start();
      await rig.clock.pass(2900);
      await run.calm();
      await rig.clock.pass(1500);
      return { left: rig.left, later: actions() - actionsAtStop, failures: n1.failures };
    });
    assert.deepEqual(result, { left: 0, later: 0, failures: [] });
  });

  it("CP-13: gets the address whichever request fails, if need be after a restart", async (context) => {
    const result = await failEachRequest(context, async (run) => {
      const rig = new ControlPlaneRig(run);
      const n1 = rig.nodes[0]!;
      n1.start();
      await rig.clock.pass(400);
      await run.calm();
      if (n1.failures.length > 0) await n1.stop().then(() => n1.start());
      await rig.clock.pass(2900);
      const { owner } = n1.placer!.status();
      await rig.clock.result(n1.stop());
      await rig.clock.pass();
      return { owner, writes: rig.writes, left: rig.left };
    });
    const writes = ["eth # 60", "lo # 600", "eth # 0"].map(
      (write) => `n1 ${write.replace("#", controlPlaneIp)}`,
    );
    assert.deepEqual(result, { owner: "n1", writes, left: 0 });
  });

  it("CP-12, CP-13: of three pods one has the address, through a restart, a dead server and a cut link", async (context) => {
    const { rig, n1, n2, n3 } = calmRig(context);
    const after = async (ms: number) => rig.clock.pass(ms).then(() => rig.owners);
    for (const node of [n3, n2, n1]) node.start();
    assert.equal(await after(6000), "n1");
    await n1.stop();
    assert.deepEqual([await after(2000), n1.lifetimes.get(controlPlaneIp)], ["n1", 60]);
    assert.match(
      n2.placer!.problem!,
      /node n1 has the address, and its pod is not in the ring.* 7947 and 7948/,
    );
    [n1.delayMs, rig.writes.length] = [900, 0];
    n1.start();
    assert.deepEqual(
      [...new Set(rig.writes)],
      [`n1 eth ${controlPlaneIp} 60`, `n1 lo ${controlPlaneIp} 0`],
    );
    assert.deepEqual([await after(2000), n2.placer!.problem], ["n1", undefined]);
    assert.ok(rig.writes.every((write) => write.startsWith("n1")));
    [n1.server, n1.delayMs] = ["ECONNREFUSED", 0];
    rig.kernel.sent.length = 0;
    assert.equal(await after(1500), "n2");
    const fromN2 = rig.kernel.sent.filter(({ interfaceIndex }) => interfaceIndex === n2.link.index);
    // Gratuitous ARP is a request and a reply.
    assert.deepEqual(new Set(fromN2.map(({ bytes }) => bytes[21])), new Set([1, 2]));
    n2.change({ operState: "down" });
    assert.equal(await after(2000), "n3");
    assert.deepEqual(
      messagesOf(n2.log.lines, "info").filter((msg) => String(msg).startsWith("this")),
      [
        "this node has the address: the API server of node n1 is down",
        "this node gives up the address: node n3 has it",
      ],
    );
    await Promise.all(rig.nodes.map((node) => node.stop()));
    await rig.clock.pass();
    assert.equal(rig.left, 0);
  });

  it("CP-14: renews the address every 10 s, and is not Ready from a refusal to the next success", (context) => {
    const world = async (context: TestContext) => {
      const { rig, n1 } = calmRig(context);
      n1.start();
      await rig.clock.pass(3000);
      return {
        pass: (ms: number) => rig.clock.pass(ms),
        begin: () => (n1.refusal = "EPERM"),
        end: () => (n1.refusal = undefined),
        change: () => n1.change(),
        observe: () => n1.placer!.problem?.split(":")[0],
      };
    };
    const problem = `cannot set ${controlPlaneIp} on eth0`;
    return throughTwoFaults<string | undefined>(context, world, {
      stepMs: 1000,
      phaseMs: 10_000,
      during: [
        [0, undefined],
        [10_000, problem],
      ],
      after: [
        [0, problem],
        [10_000, undefined],
      ],
    });
  });

  it("CP-10: waits for its interface, logs each problem once, and ends if the node's address changes", async (context) => {
    const { rig, n1 } = calmRig(context);
    const { addresses } = n1.link;
    n1.link = { ...n1.link, addresses: [] };
    n1.start();
    for (const fields of [{}, { addresses }, { addresses: [] }]) {
      n1.change(fields);
      await rig.clock.pass(4000);
    }
    const problem = `no interface is in the subnet of ${controlPlaneIp}: choose an address in the nodes' subnet, or give --interface`;
    assert.deepEqual([messagesOf(n1.log.lines, "warn"), n1.failures], [[problem, problem], []]);
    assert.match(JSON.stringify(n1.placer!.status()), /"state":"cut-off"/);
    n1.change({ addresses: ["192.0.2.10"] });
    assert.deepEqual(n1.failures, ["the node has lost its address 192.0.2.1"]);
  });

  it("CP-14: writes both families, puts a removed one back, and survives frames that cannot be sent", async (context) => {
    const { rig, n1 } = calmRig(context);
    rig.kernel.errors.send = "ENETDOWN";
    n1.link = { ...n1.link, addresses: [...n1.link.addresses, ...nearAddresses(controlPlaneIp)] };
    n1.start({ addresses: [controlPlaneIp, "fd00::200"].map((ip) => parseAddress(ip)!) });
    await rig.clock.pass(3000);
    n1.written.delete("fd00::200");
    n1.change();
    assert.deepEqual(Object.fromEntries(n1.lifetimes), { [controlPlaneIp]: 60, "fd00::200": 60 });
    assert.deepEqual(messagesOf(n1.log.lines, "warn"), ["cannot send gratuitous ARP"]);
  });

  it("CP-11, CP-13: takes the address only after three silent probes, and warns once of checks that it cannot send", async (context) => {
    const { rig, n1 } = calmRig(context);
    const answers = ["silent", "silent", "open"] as const;
    rig.kernel.tcpAnswer = () => answers[(rig.kernel.connects.length - 1) % 3]!;
    n1.server = "EMFILE";
    n1.start();
    await rig.clock.pass(3000);
    const { members } = n1.placer!.status();
    assert.deepEqual(
      [rig.owners, members],
      ["", [{ name: "n1", state: "unready", term: undefined }]],
    );
    assert.equal(n1.log.lines.filter(({ error }) => error !== undefined).length, 1);
  });

  it("CP-10: joins the listed nodes, also after their restart, and names a pod with another key or behind a firewall", async (context) => {
    const { rig, n1, n2, n3 } = calmRig(context);
    rig.firewalled.add("192.0.2.2").add("192.0.2.3");
    n3.start({ key: new Uint8Array(32).fill(1), nodes: [parseAddress("192.0.2.1")!] });
    for (const node of [n1, n2]) node.start();
    await rig.clock.pass(11_500);
    const { problems } = n1.placer!.status();
    assert.deepEqual(
      problems!.slice(0, 2).map(({ message }) => message),
      ["the pod at 192.0.2.3 has another key", "the pod at 192.0.2.2 does not join"],
    );
    rig.firewalled.delete("192.0.2.3");
    await rig.clock.pass(1000);
    await n1.stop();
    await rig.clock.pass(3000);
    n1.start();
    await rig.clock.pass(1000);
    const { members } = n1.placer!.status();
    assert.deepEqual(members!.map(({ name }) => name).sort(), ["n1", "n3"]);
  });

  it("CP-10: joins all listed nodes that are no living members, and names a member that a firewall has cut off", async (context) => {
    const { rig, n1, n2 } = calmRig(context);
    const listed = ["192.0.2.2", "192.0.2.20", "192.0.2.3"];
    const step = context.mock.method(Ring.prototype, "step");
    const joinedWithin = async (ms: number): Promise<string[]> => {
      step.mock.resetCalls();
      await rig.clock.pass(ms);
      const joins = step.mock.calls.flatMap(({ arguments: [event] }) =>
        event.kind === "join" ? event.addresses.map(({ address }) => address) : [],
      );
      return [...new Set(joins)].filter((address) => listed.includes(address)).sort();
    };
    n1.start({ nodes: listed.map((ip) => parseAddress(ip)!) });
    n2.start();
    await rig.clock.pass(1500);
    assert.deepEqual(await joinedWithin(1000), listed.slice(1));
    step.mock.restore();
    rig.firewalled.add("192.0.2.2");
    await rig.clock.pass(15_000);
    assert.match(n1.placer!.problem!, /^the pod at 192.0.2.2 does not join/);
  });

  it("CP-15: begins when a route to a router comes, gives all routers the route, and ends all sessions", async (context) => {
    const { rig, n1 } = calmRig(context);
    const events = new Map<Session, string[]>();
    context.mock.getter(Session.prototype, "isEstablished", () => true);
    context.mock.method(
      Session.prototype,
      "step",
      function (this: Session, { kind }: { kind: string }) {
        events.set(this, [...(events.get(this) ?? []), kind]);
        return [];
      },
    );
    const peers = ["192.0.2.251", "192.0.2.252", "192.0.2.253"].map((name) => ({
      name,
      address: parseAddress(name)!,
      port: 179,
      localAsn: 64_512,
      peerAsn: 64_513,
      holdTimeSeconds: 30,
      nodeSelectors: [],
      password: "",
      ebgpMultiHop: false,
    }));
    assert.match(n1.start({ peers }).problem!, /no route to a router/);
    rig.routerInterface = n1.link.index;
    await rig.clock.pass(5000);
    const followed = context.mock.method(PeerConnection.prototype, "followInterfaces");
    n1.change();
    assert.equal(followed.mock.callCount(), 3);
    await n1.stop();
    assert.deepEqual([rig.owners, rig.kernel.sent], ["n1", []]);
    assert.deepEqual([...events.values()].map(String), Array(3).fill("start,routes,stop"));
  });

  it("CP-10: the ring learns of each return of the link", async (context) => {
    const { rig, n1 } = calmRig(context);
    n1.start();
    await rig.clock.pass();
    const step = context.mock.method(Ring.prototype, "step");
    for (const operState of ["down", "up", "up", "down", "up"] as const) n1.change({ operState });
    const kinds = step.mock.calls.map(({ arguments: [event] }) => event.kind);
    assert.deepEqual(kinds, ["link-returned", "link-returned"]);
  });
});

describe("the pages of the control plane pod", () => {
  it("CP-22, CP-24: other hosts get metrics and health, and only a command moves the address", async (context) => {
    const { rig, n1, n2 } = calmRig(context);
    const [first, second] = [podPages(n1.start()), podPages(n2.start())];
    const ask = async (pages: typeof first, url: string, isLocal = true, isCommand = isLocal) => {
      const [path = "", query] = url.split("?");
      const page = Promise.resolve(
        pages(path, { query: new URLSearchParams(query), isLocal, isCommand }),
      );
      const { status = 200, text } = (await rig.clock.result(page))!;
      return `${status} ${text.replaceAll(/\s+/g, " ")}`;
    };
    n2.server = 500;
    await rig.clock.pass(6000);
    assert.match(await ask(first, "/move"), /^409 .*no other node can serve/);
    assert.match(await ask(second, "/readyz"), /^503 .*status 500/);
    assert.doesNotMatch(await ask(second, "/readyz", false), /status 500/);
    assert.match(
      await ask(second, "/metrics", false),
      /_owner\S+ 0 .*_serving\S+ 0 .*_members\S+ 2 .*code="server-unready"} 1/,
    );
    n2.server = 200;
    await rig.clock.pass(1000);
    assert.match(await ask(first, "/status", false), /^403/);
    assert.match(await ask(first, "/move", true, false), /^403/);
    assert.match(await ask(first, "/move?to=n9"), /^409 .*host name \\"n9/);
    assert.match(await ask(second, "/move"), /^200 .*"moved": false/);
    assert.equal(rig.owners, "n1");
    // The rig has no route to the other node, as between two subnets.
    assert.match(
      await ask(first, "/move"),
      /^200 .*"owner": "n2", "moved": true, "keepsConnections": false/,
    );
    assert.equal(rig.owners, "n2");
    assert.match(await ask(second, "/metrics"), /_owner\S+ 1 (?!.*code=).*_takeovers_total\S+ 1/);
  });
});

describe("the program of the control plane pod", () => {
  it("CP-14: closes its pod, its health page and its watch after a signal and after a failure", async (context) => {
    for (const fails of [false, true]) {
      const { rig, n1 } = calmRig(context);
      const closed: string[] = [];
      const server = Object.assign(new EventEmitter(), {
        listen: (_place: object, listening: () => void) => listening(),
        address: () => ({ port: 1 }),
        close: (done: () => void) => (closed.push("health"), done()),
        closeAllConnections() {},
      });
      context.mock.method(http, "createServer", () => server);
      rig.kernel.rtnetlink = () => [];
      if (fails) rig.kernel.errors.rtnetlink = "EMFILE";
      const others = process.listeners("SIGTERM");
      const own = () => process.listeners("SIGTERM").filter((it) => !others.includes(it));
      const ended = runControlPlanePod({ logger: n1.log.logger } as PodOptions).then(
        () => "stopped",
        () => "failed",
      );
      await rig.clock.pass(100);
      if (!fails) own()[0]!("SIGTERM");
      assert.deepEqual(
        [await rig.clock.result(ended), closed, rig.left, own()],
        [fails ? "failed" : "stopped", ["health"], 0, []],
      );
      context.mock.reset();
    }
  });
});
