/** One LeaseKeeper in simulated time: its requests, its terms and its log. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { loggedLines } from "../../test/support/logged-lines.ts";
import { MemoryApi } from "../../test/support/memory-api.ts";
import { SteppedClock } from "../../test/support/stepped-clock.ts";
import { resourceOf } from "../model/kube/index.ts";
import { LeaseKeeper, type Term } from "./lease-keeper.ts";
import { atEachAwait, failEachRequest } from "../../test/support/interruptions.ts";
import { throughTwoFaults } from "../../test/support/two-faults.ts";

const leases = "/apis/coordination.k8s.io/v1/namespaces/lb/leases";
const path = `${leases}/metallb-controller`;
const about = { op: "leaderElection", lease: "lb/metallb-controller" };
const ofAnother = { spec: { holderIdentity: "other", leaseDurationSeconds: 3, renewTime: "then" } };
const settled = { stop: async () => {}, isSettled: true };
const never = new Promise<never>(() => {});

function keeperOf(context: TestContext) {
  const clock = new SteppedClock(context);
  const api = new MemoryApi(context);
  const log = loggedLines();
  const terms: Term[] = [];
  const keeper = new LeaseKeeper({
    client: api.client,
    logger: log.logger,
    namespace: "lb",
    loadBalancerClass: "",
    identity: "me",
    deployment: "controller",
    onTerm: (term) => terms.push(term),
  });
  const start = (): Promise<void> => (keeper.start(), clock.pass());
  const roles = () => terms.map(({ role }) => role);
  const writeTimes = () => api.takeWrites().map(({ atMs }) => atMs);
  return { clock, api, log, terms, keeper, start, roles, writeTimes };
}

const write = (term: Term | undefined, name = "written") =>
  term!.client.create(resourceOf("ConfigMap", "lb"), { metadata: { name } });

describe("the Lease in simulated time", { timeout: 60_000 }, () => {
  it("K8S-7: nothing happens before the start; then the Lease is created for the Deployment, and watched", async (context) => {
    const { api, log, keeper, start, clock } = keeperOf(context);
    api.put("/apis/apps/v1/namespaces/lb/deployments/controller", { metadata: { uid: "u1" } });
    void keeper.untilWritable();
    await clock.pass();
    assert.equal(api.requests.length, 0);
    await start();
    const time = "2026-01-01T00:00:00.000000Z";
    const owner = { apiVersion: "apps/v1", kind: "Deployment", name: "controller", uid: "u1" };
    assert.deepEqual(api.seen("POST")[0]?.body, {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "metallb-controller", annotations: {}, ownerReferences: [owner] },
      spec: {
        holderIdentity: "me",
        acquireTime: time,
        renewTime: time,
        leaseDurationSeconds: 3,
        leaseTransitions: 0,
      },
    });
    assert.deepEqual(
      api.seen("WATCH").map(({ query }) => query["fieldSelector"]),
      ["metadata.name=metallb-controller"],
    );
    assert.deepEqual(log.lines, [
      { level: "info", ...about, role: "leader", holder: "me", msg: "this controller allocates" },
    ]);
  });

  it("K8S-10: at rest it is not renewed, and the next write waits for a renewal", async (context) => {
    const { api, clock, keeper, start, terms } = keeperOf(context);
    await start();
    api.takeWrites();
    await clock.pass(60_000);
    assert.equal(api.takeWrites().length, 0);
    await clock.timed(write(terms[0]), 0);
    assert.deepEqual(
      api.takeWrites().map(({ line }) => line),
      [`PUT ${path}`, "POST /api/v1/namespaces/lb/configmaps"],
    );
    assert.equal(keeper.untilWritable(), undefined);
  });

  it("K8S-7: it is renewed every second while the watch is broken, and no longer", async (context) => {
    const { api, clock, start, writeTimes } = keeperOf(context);
    await start();
    api.answer = ({ line }) => (line.startsWith("WATCH") ? 503 : undefined);
    api.endWatches();
    await clock.pass(3500);
    assert.deepEqual(writeTimes(), [0, 1000, 2000, 3000]);
    api.answer = () => undefined;
    await clock.pass(30_000);
    writeTimes();
    await clock.pass(30_000);
    assert.deepEqual(writeTimes(), []);
  });

  it("K8S-9, K8S-25: a standby takes over after three seconds, and knows that the holder has failed", async (context) => {
    const { api, clock, log, start, roles, terms } = keeperOf(context);
    api.put(path, ofAnother);
    await start();
    assert.deepEqual(log.lines, [
      { level: "info", ...about, role: "standby", holder: "other", msg: "waiting for the Lease" },
    ]);
    const dropped = assert.rejects(write(terms[0]), {
      message: "this controller no longer holds the Lease",
      code: "ERR_KUBE_GIVEN_UP",
      status: 0,
      reason: "",
    });
    await clock.pass(2999);
    assert.deepEqual(roles(), ["standby"]);
    await clock.timed(dropped, 1);
    assert.deepEqual([roles(), terms[1]?.followsFailure], [["standby", "leader"], true]);
    assert.equal(api.watches.length, 1);
  });

  it("K8S-9: a holder at rest stands by as soon as it sees another one", async (context) => {
    const { api, clock, start, roles } = keeperOf(context);
    await start();
    api.put(path, ofAnother);
    await clock.pass();
    assert.deepEqual(roles(), ["leader", "standby"]);
  });

  it("K8S-12: without the permission it warns and stops watching, until that is back", async (context) => {
    const { api, clock, log, start, roles } = keeperOf(context);
    api.put(path, ofAnother);
    await start();
    log.take();
    api.answer = () => 403;
    await clock.pass(15_000);
    const [{ error, ...line } = {}, ...more] = log.take();
    assert.match(String(error), /403 as scripted/);
    const msg =
      "allocating without a Lease, so only one controller may run: give its Role get, list, watch, create and update on leases.coordination.k8s.io";
    assert.deepEqual([line, more], [{ level: "warn", ...about, role: "unguarded", msg }, []]);
    assert.deepEqual(api.watches, []);
    api.answer = () => undefined;
    await clock.pass(60_000);
    assert.deepEqual([roles(), api.watches.length], [["standby", "unguarded", "leader"], 1]);
  });

  it("gives a request up after 1.5 s, and logs the second failure only", async (context) => {
    const { api, clock, log, start, keeper } = keeperOf(context);
    api.answer = () => never;
    await start();
    await clock.pass(4499);
    assert.deepEqual(log.lines, []);
    await clock.pass(20_000);
    const error = "the API server does not answer in time";
    assert.deepEqual(log.lines, [{ level: "error", ...about, error, msg: "retrying" }]);
    assert.deepEqual(
      api.requests.slice(0, 2).map(({ atMs, call }) => [atMs, call.signal?.aborted]),
      [
        [0, true],
        [1500, true],
      ],
    );
    await clock.timed(keeper.release(settled), 1500);
  });

  it("repeats a request that fails every 500 ms, and logs the server's error", async (context) => {
    const { api, clock, log, start, keeper } = keeperOf(context);
    api.answer = () => 500;
    await start();
    await clock.pass(1200);
    assert.deepEqual(
      api.requests.map(({ atMs }) => atMs),
      [0, 500, 1000],
    );
    assert.equal(log.lines[0]?.["error"], `GET ${path}: 500 as scripted`);
    await clock.timed(keeper.release(settled), 0);
    assert.deepEqual([clock.pendingMs, api.requests.length], [[], 3]);
  });

  it("K8S-11: the release is one write, after which nothing runs", async (context) => {
    const { api, clock, start, keeper } = keeperOf(context);
    await start();
    api.takeWrites();
    await clock.timed(keeper.release(settled), 0);
    void keeper.untilWritable();
    assert.deepEqual([api.watches, clock.pendingMs], [[], []]);
    await clock.pass(10_000);
    assert.deepEqual(
      api.requests.map(({ body }) => body.spec.holderIdentity),
      [""],
    );
  });

  it("K8S-11: the release is tried three times if others keep changing the Lease", async (context) => {
    const { api, clock, start, keeper } = keeperOf(context);
    await start();
    api.takeWrites();
    api.answer = ({ line }) => (line.startsWith("PUT") ? 409 : undefined);
    await clock.timed(keeper.release(settled), 0);
    assert.deepEqual(
      api.requests.map(({ call }) => call.method),
      ["PUT", "GET", "PUT", "GET", "PUT", "GET"],
    );
  });

  it("K8S-11: waits 2.5 s for the last writes and 1.5 s for the release", async (context) => {
    const { api, clock, start, keeper, writeTimes } = keeperOf(context);
    await start();
    api.answer = () => never;
    const [, tookMs] = await clock.timed(keeper.release({ ...settled, stop: () => never }), 5000);
    assert.deepEqual([writeTimes(), tookMs], [[0, 2500], 4000]);
  });

  it("K8S-11: a standby that gets the Lease while it ends begins no term", async (context) => {
    const { api, clock, start, keeper, roles } = keeperOf(context);
    api.put(path, ofAnother);
    await start();
    await clock.pass(2000);
    await clock.timed(keeper.release({ ...settled, stop: () => never }), 2500);
    assert.deepEqual([roles(), api.read(path).spec.holderIdentity], [["standby"], ""]);
  });
});

describe("the Lease under interruptions", { timeout: 60_000 }, () => {
  for (const [whose, before] of [
    ["a new Lease", undefined],
    ["that of a failed holder", ofAnother],
  ] as const) {
    it(`K8S-11: an end at any moment releases ${whose}, begins no term and leaves nothing running`, async (context) => {
      const result = await atEachAwait(context, async (run) => {
        const { api, clock, keeper, terms, start } = keeperOf(run.context);
        if (before) api.put(path, before);
        api.disturb(run);
        let termsAtEnd = NaN;
        run.interruptWith(async () => {
          // A signal comes in a turn of its own.
          await Promise.resolve();
          termsAtEnd = terms.length;
          await keeper.release(settled);
        });
        await start();
        await clock.pass(3000);
        await clock.timed(run.calm(), 0);
        const isHeld = api.read(path)?.spec.holderIdentity === "me";
        const late = terms.length - termsAtEnd;
        return { isHeld, late, watches: api.watches, timers: clock.pendingMs };
      });
      assert.deepEqual(result, { isHeld: false, late: 0, watches: [], timers: [] });
    });
  }

  it("K8S-7, K8S-10: whichever request fails, there is one term, and its write waits for a renewal", async (context) => {
    const result = await failEachRequest(context, async (run) => {
      const { api, clock, keeper, terms, roles, start } = keeperOf(run.context);
      api.disturb(run, /^(?!WATCH).*leases/);
      await start();
      await clock.pass(2500);
      const early = terms[0] && write(terms[0]);
      await clock.pass(1000);
      await run.calm();
      await clock.pass(1000);
      await clock.timed(early ?? write(terms[0]), 1000);
      const ageMs =
        api.seen("POST /api/v1")[0]!.atMs -
        Date.parse(api.read(path).spec.renewTime) +
        Date.now() -
        clock.nowMs;
      return { roles: roles(), isAllocating: keeper.isAllocating, isFresh: ageMs < 2000 };
    });
    assert.deepEqual(result, { roles: ["leader"], isAllocating: true, isFresh: true });
  });

  it("K8S-10: a holder that loses the Lease during a renewal stands by, and its term writes no more", async (context) => {
    const result = await atEachAwait(context, async (run) => {
      const { api, clock, keeper, terms, roles, start } = keeperOf(run.context);
      await start();
      await clock.pass(5000);
      api.disturb(run, /leases/);
      run.interruptWith(() => api.put(path, ofAnother));
      void keeper.untilWritable();
      await clock.pass();
      await run.calm();
      await clock.pass(1000);
      await assert.rejects(write(terms[0]), /no longer holds the Lease/);
      const mayWrite = keeper.untilWritable() === undefined;
      return [roles(), api.read(path).spec.holderIdentity, mayWrite, api.watches.length];
    });
    assert.deepEqual(result, [["leader", "standby"], "other", false, 1]);
  });

  it("K8S-11: makes its last writes before it releases the Lease, or lets it expire if one may still arrive", async (context) => {
    const { api, clock, keeper, terms, start } = keeperOf(context);
    await start();
    await clock.pass(5000);
    const user = {
      isSettled: true,
      stop: async () => void (user.isSettled = !(await write(terms[0]))),
    };
    await clock.timed(keeper.release(user), 0);
    assert.deepEqual(
      [api.seen("POST /api/v1").length, api.read(path).spec.holderIdentity],
      [1, "me"],
    );
    await assert.rejects(write(terms[0], "late"), /no longer holds the Lease/);
  });

  it("K8S-11: takes the rest out of a Lease that it lets expire", async (context) => {
    const { api, clock, keeper, start } = keeperOf(context);
    await start();
    const { metadata, spec } = api.read(path);
    api.put(path, { metadata: { ...metadata, annotations: { "metallb-ts/standby": "b" } }, spec });
    await clock.pass(5000);
    assert.equal(api.read(path).spec.leaseDurationSeconds, 7);
    await clock.timed(keeper.release({ ...settled, isSettled: false }), 0);
    const { holderIdentity, leaseDurationSeconds } = api.read(path).spec;
    assert.deepEqual([holderIdentity, leaseDurationSeconds], ["me", 3]);
  });

  for (const [status, rule, afterMs, seen] of [
    [503, "MET-31", 1500, "leader false"],
    [403, "K8S-12", 11_000, "unguarded true"],
  ] as const) {
    it(`${rule}: each time that the API server answers ${status} for ${afterMs} ms it is "${seen}", and logs that`, (context) => {
      const world = async (context: TestContext) => {
        const { api, clock, keeper, log, roles, start } = keeperOf(context);
        await start();
        let logsBefore = 0;
        const pass = (ms: number) => (void keeper.untilWritable(), clock.pass(ms));
        const logs = () => log.lines.filter(({ level }) => level !== "info").length;
        return {
          pass,
          begin() {
            logsBefore = logs();
            api.answer = ({ line }) => (line.startsWith("PUT") ? status : undefined);
          },
          // Once the Lease is renewed again, the next renewal is a second away.
          async end() {
            api.answer = () => undefined;
            while (`${roles().at(-1)} ${keeper.isAllocating}` === seen && clock.nowMs < 60_000)
              await pass(500);
            logsBefore = logs();
          },
          change: (step: number) => api.put(`${path}2`, { spec: { holderIdentity: `${step}` } }),
          observe: () => `${roles().at(-1)} ${keeper.isAllocating} ${logs() - logsBefore}`,
        };
      };
      return throughTwoFaults(context, world, {
        stepMs: 500,
        phaseMs: Math.ceil(afterMs / 1000) * 1000,
        during: [
          [0, "leader true 0"],
          [afterMs, `${seen} 1`],
        ],
        after: [[0, "leader true 0"]],
      });
    });
  }
});
