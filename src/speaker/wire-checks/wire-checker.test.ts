import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it, type TestContext } from "node:test";
import type { EventNote } from "../../model/kube/index.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { parseAbility, planInterfaces } from "../../protocols/layer2/index.ts";
import { createLogger } from "../../platform/process/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { FakeSocket, link } from "../../../test/support/fake-announcer-sockets.ts";
import type { OwnedService } from "../../announce/wire-checks/index.ts";
import { WireChecker } from "./wire-checker.ts";
import { wireMetrics } from "./metrics.ts";
import type { GossipReach } from "../ring/index.ts";

const foreign = "02:00:00:00:00:99";
const vip = "192.168.1.240";
/** A broadcast ARP announcement: 192.168.1.240 is at 02:00:00:00:00:99. */
const arpAnnouncement =
  "ffffffffffff02000000009908060001080006040002020000000099c0a801f0ffffffffffffc0a801f0";

/** The ARP reply of node n2 to n1 for an address. */
const answerOf = (ip: string): string =>
  `52540000000102000000000208060001080006040002020000000002${ip}525400000001c0a80101`;

/** The wire program of node n1 with a clock that only the test moves, and its reports. */
class Watching {
  nowMs = 1000;
  reach: GossipReach = { port: 7946, members: new Set(["n1"]), missing: [], unreadable: new Set() };
  readonly written: string[] = [];
  readonly notes: EventNote[] = [];
  readonly program: WireChecker;
  readonly #context: TestContext;
  readonly #sockets: FakeSocket[] = [];
  readonly #metrics = new Metrics();

  constructor(context: TestContext, { hasPortChecks = true } = {}) {
    this.#context = context;
    context.mock.timers.enable({ apis: ["setTimeout"] });
    context.mock.method(performance, "now", () => this.nowMs);
    this.program = new WireChecker({
      nodeName: "n1",
      logger: createLogger({ form: "legacy", write: () => undefined }),
      metrics: this.#metrics.add(wireMetrics),
      ownEvents: { record: (note) => void this.notes.push(note) },
      hasRing: true,
      reach: () => this.reach,
      conditions: {
        set: (service, node, { type, status, message }, priority) =>
          void this.written.push([service, node, type, status, priority, message].join(" ")),
        forget: (service) => void this.written.push(`forget ${service}`),
        readEarlier: async (node) => void this.written.push(`read before ${node}`),
        stop: () => undefined,
      },
      openSocket: (options) => {
        const socket = new FakeSocket(options);
        this.#sockets.push(socket);
        return socket;
      },
    });
    const addresses = ["192.168.1.1", "fe80::1"];
    if (hasPortChecks) this.program.followResults(() => undefined);
    this.program.setInterfaces(planInterfaces([link(1, { addresses })]));
  }

  own(more: Partial<OwnedService> & { readonly uid?: string; readonly ip?: string } = {}): void {
    const { uid = "u1", ip = vip, ...initial } = more;
    const service = "shop/web";
    const ips = [parseAddress(ip)!];
    const owned = { service, ips, owner: "n1", interfaces: undefined, ...initial };
    this.program.ownerChanged({ kind: "owner-changed", service, object: { uid }, owned });
  }

  receive(frame: string): void {
    this.#sockets.find(({ options }) => options.etherType === 0x0806)?.receive(frame);
  }

  /** Frames of ARP. */
  sent(): readonly string[] {
    return this.#sockets.find(({ options }) => options.etherType === 0x0806)?.sent ?? [];
  }

  run(ms: number): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 100;
      this.#context.mock.timers.tick(100);
    }
  }

  metrics(): string {
    return this.#metrics.expose().text;
  }

  /** Whether the page shows that this node checks the address. */
  asks(ip: string): boolean {
    const { checks } = this.program.show();
    return checks.some((check) => check.ip === ip);
  }

  taken(): string[] {
    return this.written.splice(0);
  }
}

describe("wire checks and conflicts of a speaker", () => {
  let watching: Watching;

  beforeEach((context) => (watching = new Watching(context as TestContext)));
  afterEach(() => watching.program.close());

  /** RFC 5227 section 2.4. */
  function meetConflict(): void {
    watching.own();
    watching.run(10_000);
    watching.receive(arpAnnouncement);
    watching.run(4000);
  }

  it("RFC 5227 section 2.4: a conflict is reported in an event and a condition, and cleared with the address", () => {
    meetConflict();
    const conflict = `shop/web n1 Conflict True  ${foreign} claims ${vip}`;
    assert.equal(watching.taken().at(-1), conflict);
    assert.equal(watching.notes.filter(({ message }) => message.includes(foreign)).length, 1);
    watching.own({ ip: "192.168.1.241" });
    const written = watching.taken();
    assert.equal(written[0], "forget shop/web");
    assert.match(written.at(-1) ?? "", /^shop\/web n1 Conflict False /);
  });

  it("a conflict in the setup is reported again only after a change, and its end clears the condition", () => {
    const reportsWith = (address: string): [number, string | undefined] => {
      const status = { addresses: [{ type: "InternalIP", address }] };
      watching.program.setNode("n2", { metadata: { name: "n2" }, status });
      watching.own();
      const condition = watching.taken().findLast((text) => text.includes(" Conflict "));
      return [watching.notes.splice(0).length, condition?.split(" ")[3]];
    };
    assert.deepEqual(reportsWith(vip), [1, "True"]);
    assert.deepEqual(reportsWith(vip), [0, undefined]);
    assert.deepEqual(reportsWith("192.168.1.2"), [0, "False"]);
    assert.deepEqual(reportsWith("192.168.1.2"), [0, undefined]);
    assert.deepEqual(reportsWith(vip), [1, "True"]);
    watching.own({ uid: "u2" });
    assert.equal(watching.notes.length, 1, "a Service that is created again gets its own event");
  });

  it("a second announcing node is identified by its own address, and the closed gossip port named as the cause", () => {
    watching.reach = { ...watching.reach, missing: ["192.168.1.2"] };
    const status = { addresses: [{ type: "InternalIP", address: "192.168.1.2" }] };
    watching.program.setNode("n2", { metadata: { name: "n2" }, status });
    watching.own();
    watching.run(10_000);
    watching.receive(arpAnnouncement.replaceAll("020000000099", "020000000002"));
    assert.ok(watching.sent().some((frame) => frame.includes("c0a80102")));
    watching.receive(answerOf("c0a80102"));
    watching.run(4000);
    const cause =
      /02:00:00:00:00:02 of node "n2" claims .*speakers do not hear each other.* port 7946/;
    assert.match(watching.notes.at(-1)?.message ?? "", cause);
    assert.match(watching.taken().at(-1) ?? "", cause);
  });

  it("a node's own address in the pool is reported once, also if the node is added later", () => {
    watching.own();
    const status = { addresses: [{ type: "InternalIP", address: vip }] };
    for (const _ of [1, 2]) watching.program.setNode("n2", { metadata: { name: "n2" }, status });
    const [note, ...more] = watching.notes;
    assert.match(note?.message ?? "", /own address of node "n2"/);
    assert.deepEqual([note?.reason, more], ["AddressConflict", []]);
    assert.match(
      watching.taken().at(-1) ?? "",
      /^shop\/web n1 Conflict True .*own address of node "n2"/,
    );
  });

  it("a queued condition is kept if only the reason for the owner changes", () => {
    meetConflict();
    watching.taken();
    watching.own({ standing: ["KeepsAddress", "and keeps it"] });
    assert.ok(!watching.taken().some((text) => text.startsWith("forget")));
    watching.own({ owner: "n2" });
    assert.deepEqual(watching.taken(), ["forget shop/web"]);
  });

  it("PORT-8: a Service that is created again gets events of its own, and none of the earlier results", () => {
    meetConflict();
    watching.taken();
    watching.own({ uid: "u2" });
    assert.deepEqual(
      watching.taken().map((text) => text.split(" ").slice(2, 4).join(" ")),
      ["Seen Unknown", "Reached Unknown", "Conflict False"],
    );
    assert.deepEqual(watching.program.show().conflicts, []);
    const status = { addresses: [{ type: "InternalIP", address: vip }] };
    watching.program.setNode("n2", { metadata: { name: "n2" }, status });
    watching.own({ uid: "u3" });
    assert.deepEqual(
      watching.notes.map(({ object }) => object.uid),
      ["u1", "u2", "u3"],
    );
  });

  it("conditions known at the start have low priority, later changes have normal priority", () => {
    watching.own();
    watching.program.passedAll();
    watching.program.passedAll();
    watching.run(5000);
    const first = watching.taken();
    assert.deepEqual(first.slice(0, 2), ["forget shop/web", "read before n1"]);
    assert.match(first[3] ?? "", /^shop\/web n1 Seen Unknown initial /);
    watching.own({ ip: "192.168.1.241" });
    watching.run(5000);
    assert.match(watching.taken().at(-1) ?? "", /^shop\/web n1 Seen Unknown change /);
  });

  it("metrics name the addresses for which no machine answers", () => {
    watching.program.setSpeakers(new Set(["n1", "n2"]));
    const status = { addresses: [{ type: "InternalIP", address: "192.168.1.2" }] };
    watching.program.setNode("n2", { metadata: { name: "n2" }, status });
    watching.own({ owner: "n2" });
    watching.run(600);
    // The node answers for its own address, and no machine for the other one.
    watching.receive(answerOf("c0a80102"));
    watching.run(1000);
    watching.receive(answerOf("c0a80102"));
    watching.run(2000);
    watching.program.showMetrics();
    assert.match(
      watching.metrics(),
      /^metallb_speaker_wire_failing(\{ip="192\.168\.1\.240",seen="nobody"\} 1)$[^]*^metallb_speaker_wire_trouble\1$/m,
    );
    watching.own();
    watching.program.showMetrics();
    assert.doesNotMatch(watching.metrics(), /^metallb_speaker_wire_(trouble|failing)\{/m);
  });

  it("checks the addresses of an owner in a network of this node, and leaves those of other networks to other speakers", () => {
    const [lan, far] = ["eth0:192.168.1.0/24", "eth0:10.0.0.0/8"].map(parseAbility);
    const nodes = { n1: lan!, n2: lan!, n3: far!, n4: far! };
    const { program } = watching;
    for (const [name, address] of [
      ["n2", "192.168.1.2"],
      ["n3", "10.0.0.3"],
    ] as const) {
      const status = { addresses: [{ type: "InternalIP", address }] };
      program.setNode(name, { metadata: { name }, status });
    }
    program.setSpeakers(new Set(Object.keys(nodes)), new Map(Object.entries(nodes)));
    const asked = (owner: string, prefix: string): boolean[] =>
      Array.from({ length: 20 }, (_, at) => {
        watching.own({ owner, ip: `${prefix}${at + 200}` });
        watching.run(4000);
        return watching.asks(`${prefix}${at + 200}`);
      });
    assert.ok(asked("n2", "192.168.1.").every((isAsked) => isAsked));
    assert.ok(!asked("n3", "10.0.0.").some((isAsked) => isAsked));
  });

  it("an owner reports at once that it announces, that no other speaker can check, and which conflicts are known", () => {
    const types = () =>
      watching.program.firstConditions("shop/web").map(({ type, reason }) => `${type} ${reason}`);
    assert.deepEqual(types(), []);
    watching.own();
    assert.deepEqual(types(), ["Announced Announcing", "Seen NoOtherSpeaker"]);
    meetConflict();
    assert.deepEqual(types(), [
      "Announced Announcing",
      "Seen NoOtherSpeaker",
      "Conflict AnotherMachine",
    ]);
    watching.program.setSpeakers(new Set(["n1", "n2"]));
    assert.deepEqual(types(), ["Announced Announcing", "Conflict AnotherMachine"]);
    watching.own({ owner: "n2" });
    assert.deepEqual(types(), []);
  });
});

describe("a speaker without port checks", () => {
  it("PORT-6: calls the ports of its Services not checked, at the start with low priority", (context) => {
    const watching = new Watching(context, { hasPortChecks: false });
    context.after(() => watching.program.close());
    watching.own();
    watching.program.passedAll();
    watching.run(5000);
    assert.match(
      watching.taken().at(-1) ?? "",
      /^shop\/web n1 Reached Unknown initial .*--port-check=false/,
    );
  });
});
