import assert from "node:assert/strict";
import { afterEach, describe, it } from "node:test";
import type { EventNote } from "../../model/kube/index.ts";
import { gossipKeys, Keyring, lanTimings } from "../../protocols/memberlist/index.ts";
import { createLogger } from "../../platform/process/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { defaultHeartbeatMs } from "../../protocols/ring/index.ts";
import { eventually, type Patience } from "../../../test/support/eventually.ts";
import { MoveLog } from "../core/move-log.ts";
import { RingMembership } from "./ring-membership.ts";
import { ringMetrics } from "./metrics.ts";

const secret = "a secret of the ring";
const keys = gossipKeys(new TextEncoder().encode(secret), 32);

/** Speakers on loopback addresses of one port, which find each other by a list of pods. */
class Ring {
  readonly #programs: RingMembership[] = [];
  readonly #views = new Map<string, ReadonlySet<string>>();
  readonly #waiting = new Set<() => void>();
  readonly #patience: Patience = {
    wakeOn: (lookAgain) => this.#waiting.add(lookAgain),
    logs: () => this.log.map((line) => JSON.stringify(line)).join("\n"),
  };
  readonly log: Record<string, unknown>[] = [];
  readonly notes: (EventNote & { readonly of: string })[] = [];
  readonly #port: number;
  readonly #addresses: readonly string[];

  constructor(port: number, addresses: readonly string[]) {
    this.#port = port;
    this.#addresses = addresses;
  }

  async start(
    name: string,
    address: string,
    heartbeatMs = defaultHeartbeatMs,
  ): Promise<RingMembership> {
    const items = this.#addresses.map((podIP) => ({ metadata: {}, status: { podIP } }));
    const write = (line: string): void => {
      this.log.push({ of: name, ...JSON.parse(line) });
      this.#wake();
    };
    const program = new RingMembership({
      settings: {
        bindAddress: address,
        advertised: Uint8Array.from(address.split(".").map(Number)),
        port: this.#port,
        namespace: "metallb-system",
        labels: "app=metallb",
        keys: new Keyring(keys),
        timings: lanTimings,
        heartbeatMs,
      },
      nodeName: name,
      client: { list: () => Promise.resolve({ items, resourceVersion: "1" }) } as never,
      logger: createLogger({ form: "modern", level: "all", write }),
      metrics: new Metrics().add(ringMetrics),
      moves: new MoveLog(),
      ownEvents: { record: (note) => void this.notes.push({ of: name, ...note }) },
      onClaims: () => {},
      onMembers: ({ alive }) => {
        this.#views.set(name, alive);
        this.#wake();
      },
    });
    await program.listen();
    this.#programs.push(program);
    program.start();
    return program;
  }

  /** Resolves when `name` counts exactly these as alive. */
  async sees(name: string, ...wanted: string[]): Promise<void> {
    await eventually(
      () => [...(this.#views.get(name) ?? [])].sort(),
      (view) => view.join() === wanted.join(),
      this.#patience,
    );
  }

  /** Resolves with the log line of that message. */
  says(msg: string): Promise<Record<string, unknown>> {
    return eventually(
      () => this.log.find((record) => record["msg"] === msg),
      (line) => line !== undefined,
      this.#patience,
    );
  }

  #wake(): void {
    for (const look of this.#waiting) look();
    this.#waiting.clear();
  }

  hasView(name: string): boolean {
    return this.#views.has(name);
  }

  close(): void {
    for (const program of this.#programs) program.close();
  }
}

describe("the ring as a program", () => {
  const rings: Ring[] = [];
  afterEach(() => {
    for (const ring of rings.splice(0)) ring.close();
  });
  const ringOf = (port: number, ...addresses: string[]): Ring => {
    const ring = new Ring(port, addresses);
    rings.push(ring);
    return ring;
  };

  it("ML-153, ML-155, ML-156: finds the others by their pods, and logs it in MetalLB's words", async () => {
    const ring = ringOf(17_946, "127.0.0.11", "127.0.0.12");
    await ring.start("n1", "127.0.0.11");
    await ring.start("n2", "127.0.0.12");
    await Promise.all([ring.sees("n1", "n1", "n2"), ring.sees("n2", "n1", "n2")]);
    const events = ring.log.filter(({ msg }) => msg === "node event - forcing sync");
    const reported = events.map(
      (line) => `${String(line["of"])}: ${String(line["node event"])} ${String(line["node name"])}`,
    );
    assert.deepEqual(reported.sort(), [
      "n1: NodeJoin n1",
      "n1: NodeJoin n2",
      "n2: NodeJoin n1",
      "n2: NodeJoin n2",
    ]);
    assert.ok(!JSON.stringify(ring.log).includes(secret));
  });

  it("ML-154: joins all together; one answer is enough, and the log has both numbers and the errors", async () => {
    const ring = ringOf(17_951, "127.0.0.21", "127.0.0.22", "127.0.0.23");
    await ring.start("n1", "127.0.0.21");
    await ring.says("reached none of the speakers");
    await ring.start("n2", "127.0.0.22");
    await ring.sees("n2", "n1", "n2");
    const { joined, failed, errors } = await ring.says("joined some of the speakers");
    assert.deepEqual([joined, failed], [1, 1]);
    assert.match(JSON.stringify(errors), /127\.0\.0\.23: .*ECONNREFUSED/);
  });

  it("L2-161, L2-170, ML-158: a speaker that leaves is removed at once, and keeps its own list of members until it stops", async () => {
    const ring = ringOf(17_947, "127.0.0.13", "127.0.0.14");
    const leaver = await ring.start("n1", "127.0.0.13");
    await ring.start("n2", "127.0.0.14");
    await Promise.all([ring.sees("n1", "n1", "n2"), ring.sees("n2", "n1", "n2")]);
    const left = leaver.leave();
    await ring.sees("n2", "n2");
    await left;
    await ring.sees("n1", "n1", "n2");
  });

  it("ML-142, L2-173: a speaker that ends without leaving is declared dead by the others", async () => {
    const ring = ringOf(17_948, "127.0.0.15", "127.0.0.16", "127.0.0.17");
    const dying = await ring.start("n1", "127.0.0.15");
    await ring.start("n2", "127.0.0.16");
    await ring.start("n3", "127.0.0.17");
    await Promise.all(["n1", "n2", "n3"].map((name) => ring.sees(name, "n1", "n2", "n3")));
    dying.close();
    await Promise.all([ring.sees("n2", "n2", "n3"), ring.sees("n3", "n2", "n3")]);
    const verdicts = ring.log.filter(({ op }) => op === "failureDetector");
    assert.ok(verdicts.length > 0, "the detector found it, not gossip's own time");
  });

  it("one speaker writes events about a speaker that left, died or returned, on that speaker's Node", async () => {
    const ring = ringOf(17_951, "127.0.0.21", "127.0.0.22", "127.0.0.23");
    const leaver = await ring.start("n1", "127.0.0.21");
    await ring.start("n2", "127.0.0.22");
    const dying = await ring.start("n3", "127.0.0.23");
    await Promise.all(["n1", "n2", "n3"].map((name) => ring.sees(name, "n1", "n2", "n3")));
    assert.equal(ring.notes.length, 0, "the first meeting is no news");
    const left = leaver.leave();
    await Promise.all([ring.sees("n2", "n2", "n3"), ring.sees("n3", "n2", "n3")]);
    await left;
    leaver.close();
    await ring.start("n1", "127.0.0.21");
    await Promise.all(["n1", "n2", "n3"].map((name) => ring.sees(name, "n1", "n2", "n3")));
    dying.close();
    await Promise.all([ring.sees("n1", "n1", "n2"), ring.sees("n2", "n1", "n2")]);
    const reported = ring.notes.map(
      ({ reason, object }) => `${reason} ${object.kind} ${object.name}`,
    );
    assert.deepEqual(reported, [
      "SpeakerLeft Node n1",
      "SpeakerReturned Node n1",
      "SpeakerDead Node n3",
    ]);
    const line = ring.log.find(
      (record) => record["node name"] === "n3" && record["node event"] === "NodeLeave",
    );
    assert.match(String(line?.["why"]), /^(silent for \d+ ms, )?found by node n[12]/);
  });

  it("the silence limit is that of the watchers' detector, and undefined without watchers", async () => {
    const ring = ringOf(17_952, "127.0.0.24", "127.0.0.25", "127.0.0.26");
    const fast = await ring.start("n1", "127.0.0.24");
    const stock = await ring.start("n3", "127.0.0.26", 0);
    await ring.sees("n1", "n1", "n3");
    assert.deepEqual([fast.silenceLimitMs, stock.silenceLimitMs], [undefined, undefined]);
    await ring.start("n2", "127.0.0.25");
    await ring.sees("n1", "n1", "n2", "n3");
    // Watchers are chosen with the next heartbeat.
    await eventually(
      () => fast.silenceLimitMs,
      (limitMs) => limitMs !== undefined,
    );
    assert.equal(fast.silenceLimitMs, 2 * defaultHeartbeatMs + 40);
    assert.equal(stock.silenceLimitMs, undefined);
  });

  it("a speaker reports no members before its first join, and waits for that at most three seconds", async (context) => {
    context.mock.timers.enable({ apis: ["setTimeout"] });
    const ring = ringOf(17_949, "127.0.0.18", "127.0.0.19");
    await ring.start("n1", "127.0.0.18");
    assert.ok(!ring.hasView("n1"));
    context.mock.timers.tick(3000);
    await ring.sees("n1", "n1");
  });

  it("shows members and what changed, never a key", async () => {
    const ring = ringOf(17_950, "127.0.0.20");
    const program = await ring.start("n1", "127.0.0.20");
    await ring.sees("n1", "n1");
    const page = JSON.stringify(program.members());
    assert.partialDeepStrictEqual(program.members(), {
      self: "n1",
      encryption: "AES-256",
      fastFailover: true,
      members: [{ name: "n1", address: "127.0.0.20:17950", state: "alive", isOurs: true }],
      changes: [{ what: "join", member: "n1" }],
    });
    for (const key of keys) {
      assert.ok(!page.includes(Buffer.from(key).toString("hex")));
      assert.ok(!page.includes(Buffer.from(key).toString("base64")));
    }
    assert.ok(!page.includes(secret));
  });
});
