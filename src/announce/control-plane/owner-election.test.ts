import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OwnerElection, type ElectionEvent, termAt } from "./index.ts";
import { parseReport, successorsAmong } from "./pod-report.ts";
import { inEachOrder } from "../../../test/support/near-misses.ts";

const certificate = { fromMs: 0, toMs: 10, hasAddress: true };
const answers = {
  ready: { kind: "answer", status: 200, body: "", dateMs: 5, certificate },
  unready: { kind: "silent" },
  down: { kind: "refused" },
} as const;

/** The pod of node b among pods of earlier releases. Each call returns what it does, without its reports and requests. */
function pod(others: Record<string, string> = {}, options = {}) {
  const election = new OwnerElection({
    self: "b",
    isInherited: false,
    isRouted: false,
    probeMs: 150,
    ...options,
  });
  let nowMs = 0;
  const send = (event: ElectionEvent): string[] =>
    election.handle(event, nowMs).flatMap((command) => {
      if (command.kind === "publish") own.report = command.report.split(",", 2).join();
      if (command.kind === "hold") return `hold ${command.term}`;
      if (command.kind === "probe") return `probe ${command.waitMs}`;
      return ["publish", "ask", "witness"].includes(command.kind) ? [] : command.kind;
    });
  const own = {
    election,
    report: "",
    pauses: (ms: number) => (nowMs += ms),
    sees: (reports: Record<string, string>) =>
      send({ kind: "members", reports: new Map(Object.entries(reports)) }),
    probed: (port: "open" | "refused" | "silent" | "unsent") => send({ kind: "probed", port }),
    is: (server: keyof typeof answers, ms: number, isReachable = true): string[] =>
      Array.from({ length: ms / 500 }).flatMap(() => {
        nowMs += 500;
        return send({ kind: "checked", check: { answer: answers[server] }, isReachable });
      }),
  };
  own.sees(others);
  return own;
}

const isTaken = ({ election }: ReturnType<typeof pod>) => election.outsideHolder !== undefined;

function standby(options = {}) {
  const b = pod({ a: "ready,3", c: "ready," }, options);
  assert.deepEqual([b.is("ready", 10_000), b.report], [[], "ready,"]);
  return b;
}

function owner() {
  const b = standby();
  b.sees({ c: "ready," });
  b.probed("silent");
  assert.deepEqual([b.is("ready", 10_000), b.report], [Array(5).fill("announce"), "ready,4"]);
  return b;
}

describe("the election of the control plane's address", () => {
  it("CP-13: the first node takes it without an API server, after it has looked for others", () => {
    const b = pod();
    assert.deepEqual([b.is("down", 1000), b.is("down", 2000)], [[], ["probe 1200"]]);
    assert.deepEqual([b.probed("silent"), b.is("unready", 5000)], [["hold 0", "announce"], []]);
    b.sees({ c: "down," });
    assert.deepEqual(b.is("ready", 5000).slice(-2), ["hold 1", "announce"]);
  });

  it("CP-12: a node that has taken it while it was alone gives way, even if its API server seems ready", () => {
    const b = standby();
    b.sees({});
    b.probed("silent");
    b.is("ready", 60_000);
    b.sees({ c: "ready," });
    b.is("ready", 1000);
    assert.deepEqual([b.report, b.sees({ c: "ready,", d: "ready,3" })], ["ready,0", ["release"]]);
  });

  it("CP-13: an unknown machine keeps it, but a router's refusal does not count", () => {
    for (const [port, isRouted, takes] of [
      ["open", false, false],
      ["refused", false, false],
      ["open", true, false],
      ["refused", true, true],
    ] as const) {
      const b = pod({}, { isRouted });
      b.is("ready", 2000);
      assert.deepEqual([b.probed(port).includes("announce"), isTaken(b)], [takes, !takes]);
    }
  });

  it("CP-13: a node without its pod keeps it until its API server stops", () => {
    const b = standby();
    assert.deepEqual(
      [b.sees({ c: "ready," }), b.probed("open"), b.is("ready", 500)],
      [["probe 150"], [], ["probe 150"]],
    );
    assert.deepEqual(b.probed("refused"), ["hold 4", "announce"]);
  });

  it("CP-13: a connection that could not be made is made again, and proves nothing", () => {
    const b = standby();
    b.sees({ c: "ready," });
    assert.deepEqual(
      [b.probed("unsent"), isTaken(b), b.is("ready", 500)],
      [[], false, ["probe 150"]],
    );
  });

  it("CP-13: each successor waits 2 s longer than the one before it, and a late result is ignored", () => {
    const third = pod({ a: "ready,", c: "ready," });
    const rounds = [2000, 2000, 2000].map((ms) =>
      [...third.is("unready", ms), ...third.probed("silent")].join(),
    );
    assert.deepEqual(rounds, ["probe 1200", "probe 1200", "probe 1200,hold 0,announce"]);
    for (const report of ["down,3", "ready,"]) {
      const b = standby();
      b.is("down", 500);
      assert.deepEqual(
        [b.sees({}), b.sees({ a: report }), b.probed("silent")],
        [["probe 150"], [], []],
      );
    }
  });

  it("CP-12: a slow etcd moves nothing, and a server that alone is unready loses it after 5 s", () => {
    const b = standby();
    const done = [
      b.sees({ a: "unready,3" }),
      b.is("ready", 4500),
      b.is("unready", 60_000),
      b.is("ready", 5000),
    ];
    assert.deepEqual([done.flat(), b.is("ready", 500)], [[], ["hold 4", "announce"]]);
  });

  it("CP-12: the times of an unready owner add up, unless it only recovered later than this node", () => {
    for (const [before, expected] of [
      ["ready", ["hold 4", "announce"]],
      ["unready", []],
    ] as const) {
      const b = standby();
      b.is(before, 500);
      b.sees({ a: "unready,3" });
      b.is("ready", 4000);
      b.sees({ a: "ready,3" });
      b.is("ready", 1000);
      b.sees({ a: "unready,3" });
      assert.deepEqual(b.is("ready", 1500), expected);
    }
  });

  it("CP-12: it leaves a dead server, and a node that is cut off, at once", () => {
    for (const a of ["down,3", "cut-off,3", "of-a-later-release,3,x"])
      assert.deepEqual(standby().sees({ a }), ["hold 4", "announce"]);
  });

  it("CP-12: after a partition the better or later owner stays, and tells the clients", () => {
    for (const a of ["ready,", "ready,3", "ready,0"])
      assert.deepEqual(owner().sees({ a, c: "ready," }), ["announce"]);
    assert.deepEqual(owner().sees({ a: "unready,9" }), ["hold 10", "announce"]);
    for (const a of ["ready,4", "ready,5"]) assert.deepEqual(owner().sees({ a }), ["release"]);
  });

  it("CP-13: a restarted pod keeps what its node has, unless another has taken over", () => {
    assert.deepEqual(pod({ a: "ready," }, { isInherited: true }).is("ready", 2000), [
      "hold 1",
      "announce",
    ]);
    assert.deepEqual(pod({ c: "ready,1" }, { isInherited: true }).is("ready", 2000), ["release"]);
  });

  it("CP-15: a pod that starts later has higher terms, also with a wrong clock", () => {
    const [past, now, future] = ["1970", "2026-01-02", "9999"].map((date) =>
      termAt(Date.parse(date)),
    );
    assert.deepEqual([past, now, future], [0, 86_400, 900_000_000]);
    const b = pod({}, { isRouted: true, firstTerm: now });
    b.is("ready", 2000);
    assert.deepEqual(b.probed("silent"), ["hold 86401", "announce"]);
  });

  it("CP-12: after a pause of its process a pod waits for fresh reports", () => {
    const b = standby();
    b.pauses(9000);
    assert.deepEqual(
      [b.sees({ a: "down,3" }), b.is("ready", 1500), b.is("ready", 500)],
      [[], [], ["hold 4", "announce"]],
    );
  });

  it("CP-12: a node with addresses of both families is the better successor, unless it has a fault", () => {
    const first = (faults: string) =>
      successorsAmong([
        { name: "a", ...parseReport("ready,,faults=,addresses=192.0.2.1") },
        { name: "b", ...parseReport(`ready,,faults=${faults},addresses=192.0.2.2+fd00::2`) },
      ])[0]!.name;
    assert.deepEqual(["", "unsteady+blind", "unnamed"].map(first), ["b", "b", "a"]);
  });

  it("CP-11: a blink of the link is not published", () => {
    const b = owner();
    const reports = [1, 2].map(() => b.is("ready", 500, false) && b.report);
    assert.deepEqual(reports, ["ready,4", "cut-off,4"]);
  });

  it("CP-14: without a successor the address outlives the pod for longer", () => {
    assert.deepEqual(
      ["ready,", "unready,"].map((a) => pod({ a }).election.lifetimeAtStopMs),
      [60_000, 600_000],
    );
  });

  it("CP-12, CP-14: the state and the term of each of three other members count", async () => {
    const result = await inEachOrder(["down,7", "ready,", "unready,2"], (reports) => {
      const b = pod(Object.fromEntries(reports.map((report, at) => [`c${at}`, report])));
      b.is("down", 6000);
      return [
        b.is("ready", 5500).find((done) => done.startsWith("hold")),
        b.election.lifetimeAtStopMs,
      ];
    });
    assert.deepEqual(result, ["hold 8", 60_000]);
  });
});

describe("a second fault of the control plane's address", () => {
  it("CP-12: the 5 s for an unready owner begin again after a time without an owner", () => {
    const b = standby();
    b.sees({ a: "unready,3" });
    assert.deepEqual([b.is("ready", 4000), b.sees({ a: "unready," })], [[], []]);
    b.sees({ a: "unready,3" });
    assert.deepEqual([b.is("ready", 4500), b.is("ready", 500)], [[], ["hold 4", "announce"]]);
  });

  it("CP-13: after a member has given it up, the next owner's report has 1 s to arrive", () => {
    const b = standby();
    assert.deepEqual(
      [b.sees({ a: "ready,", c: "ready," }), b.is("ready", 500), b.is("ready", 500)],
      [[], [], ["probe 150"]],
    );
  });

  it("CP-20: an owner lets go for the best pod of another ring, not only for the first", () => {
    const b = pod({}, { isInherited: true });
    const strangers = ["ready,,faults=expired", "ready,,faults="].map((report, at) => ({
      name: `192.0.2.${at}`,
      ...parseReport(report),
    }));
    b.election.handle({ kind: "strangers", strangers }, 0);
    assert.deepEqual(b.is("unready", 7000), ["release"]);
  });

  it("CP-13: each member says that another machine has the address, until one is the owner", () => {
    const b = standby();
    b.sees({ c: "ready," });
    b.probed("open");
    assert.equal(isTaken(b), true);
    b.sees({ a: "ready,", c: "ready," });
    assert.equal(isTaken(b), true);
    b.sees({ a: "ready,4", c: "ready," });
    assert.equal(isTaken(b), false);
  });

  it("CP-12: the owner tells the clients again when a rival gives the address up", () => {
    const b = owner();
    b.sees({ c: "ready,0" });
    b.is("ready", 10_000);
    assert.deepEqual(b.sees({ c: "ready," }), ["announce"]);
  });
});
