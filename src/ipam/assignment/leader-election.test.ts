import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import {
  answerOfError,
  LeaderElection,
  leaderLeaseName,
  type Lease,
  type LeaseAnswer,
  type LeaseRequest,
} from "./leader-election.ts";

const tickMs = 50;

/** A controller, and its connection to the API server. */
class Member {
  readonly machine: LeaderElection;
  /** `paused`: it does not run. `cut`: it runs, and reaches nobody. `unheard`: its requests arrive, and the answers do not. */
  fault: "none" | "paused" | "cut" | "unheard" | "refused" | "unwatched" = "none";
  latencyMs = 0;
  seen: Lease | undefined;
  underWay: { request: LeaseRequest; sentMs: number; answer?: LeaseAnswer } | undefined;

  constructor(identity: string) {
    this.machine = new LeaderElection("lease", identity);
  }
}

/** Controllers and one stored Lease, in simulated time. */
class World {
  readonly members: Member[] = [];
  stored: Lease | undefined;
  writes = 0;
  nowMs = 0;

  join(): Member {
    const member = new Member(`controller-${this.members.length}`);
    this.members.push(member);
    this.run(5 * tickMs);
    return member;
  }

  run(ms: number, check = (): void => {}): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += tickMs;
      for (const member of this.members) if (member.fault !== "paused") this.#turn(member);
      check();
    }
  }

  store(lease: Lease): LeaseAnswer {
    const { resourceVersion } = lease.metadata;
    if (resourceVersion !== this.stored?.metadata.resourceVersion) return { kind: "conflict" };
    const metadata = { ...lease.metadata, resourceVersion: String(++this.writes) };
    this.stored = { ...lease, metadata };
    return { kind: "stored", lease: this.stored };
  }

  roles(): string[] {
    return this.members.map(({ machine }) => machine.role);
  }

  #turn(member: Member): void {
    const { machine, fault } = member;
    if (fault === "none" && member.seen !== this.stored) {
      machine.watched((member.seen = this.stored), this.nowMs);
    }
    if (member.underWay === undefined) {
      const request = machine.next(this.nowMs, String(this.nowMs));
      if (typeof request === "number") return;
      member.underWay = { request, sentMs: this.nowMs };
    }
    const { request, sentMs } = member.underWay;
    const tookMs = this.nowMs - sentMs;
    if (tookMs >= member.latencyMs / 2) member.underWay.answer ??= this.#answer(member, request);
    const isLate = tookMs >= machine.timeoutMs;
    if (tookMs < member.latencyMs && !isLate) return;
    const answer = isLate || fault === "unheard" ? undefined : member.underWay.answer;
    member.underWay = undefined;
    machine.answered(request, answer ?? { kind: "failed" }, sentMs, this.nowMs);
  }

  #answer({ fault }: Member, request: LeaseRequest): LeaseAnswer {
    if (fault === "cut") return { kind: "failed" };
    if (fault === "refused") return { kind: "refused" };
    if (request.kind === "read") return { kind: "stored", lease: this.stored };
    return this.store(request.lease);
  }
}

function worldOfTwo(): { world: World; first: Member; second: Member } {
  const world = new World();
  const [first, second] = [world.join(), world.join()];
  world.run(10_000);
  assert.deepEqual(world.roles(), ["leader", "standby"]);
  return { world, first, second };
}

function untilRenewed(world: World): void {
  const { writes } = world;
  for (let ms = 0; ms < 8_000 && world.writes === writes; ms += tickMs) world.run(tickMs);
}

describe("LeaderElection", () => {
  it("K8S-10: a controller alone writes nothing at rest, and renews before it writes to a Service", () => {
    const world = new World();
    const { machine } = world.join();
    world.run(600_000);
    assert.deepEqual([machine.role, world.writes], ["leader", 1]);
    assert.equal(machine.mayWrite(world.nowMs), false);
    world.run(tickMs);
    assert.equal(machine.mayWrite(world.nowMs), true);
  });

  it("K8S-7, K8S-10: beside a standby the holder keeps the Lease by a write in 5 s, and rests when that one is gone", () => {
    const { world, second } = worldOfTwo();
    const before = world.writes;
    world.run(300_000, () => assert.deepEqual(world.roles(), ["leader", "standby"]));
    assert.equal(world.writes - before, 65);
    assert.ok((world.writes - before) * 288 < 21_600);
    second.fault = "paused";
    world.run(61_000);
    const last = world.writes;
    world.run(300_000);
    assert.equal(world.writes, last);
  });

  it("K8S-10: a Lease at rest allows no longer writes than a short one, and is renewed 2 s before its end", () => {
    const { world, first } = worldOfTwo();
    untilRenewed(world);
    const { machine } = first;
    assert.equal(world.stored?.spec?.leaseDurationSeconds, 7);
    assert.equal(machine.next(world.nowMs, ""), world.nowMs + 5_000);
    assert.deepEqual(
      [1_999, 2_000].map((ms) => machine.mayWrite(world.nowMs + ms)),
      [true, false],
    );
  });

  it("K8S-9: a holder at rest is replaced 7 s after its last renewal", () => {
    const { world, first, second } = worldOfTwo();
    untilRenewed(world);
    first.fault = "paused";
    world.run(6_950, () => assert.equal(second.machine.role, "standby"));
    world.run(100);
    assert.equal(second.machine.role, "leader");
  });

  it("K8S-9: a standby without a watch needs at most a second more, whenever the holder fails", () => {
    for (let afterMs = 0; afterMs < 24_000; afterMs += 1_500) {
      const { world, first, second } = worldOfTwo();
      second.fault = "unwatched";
      second.machine.watchWorks(false);
      world.run(afterMs, () => assert.equal(second.machine.role, "standby"));
      first.fault = "paused";
      world.run(8_100);
      assert.equal(second.machine.role, "leader");
    }
  });

  it("K8S-10: a holder at rest keeps the Lease if the answers to its renewals are lost or slow", () => {
    for (const fault of [{ fault: "unheard" }, { latencyMs: 1_400 }]) {
      const { world, first } = worldOfTwo();
      const check = (): void => assert.deepEqual(world.roles(), ["leader", "standby"]);
      untilRenewed(world);
      Object.assign(first, fault);
      world.run(6_000, check);
      first.fault = "none";
      world.run(130_000, check);
    }
  });

  it("K8S-11: a Lease that must expire is first cut to 3 s", () => {
    const { world, first, second } = worldOfTwo();
    untilRenewed(world);
    assert.equal(second.machine.letExpire("end"), undefined);
    world.store(first.machine.letExpire("end")!);
    assert.equal(first.machine.mayWrite(world.nowMs), false);
    first.fault = "paused";
    world.run(3_000, () => assert.equal(second.machine.role, "standby"));
    world.run(100);
    assert.deepEqual([second.machine.role, second.machine.followsFailure], ["leader", true]);
  });

  it("K8S-12: two short refusals do not add up, also for a standby that has never written", () => {
    const { world } = worldOfTwo();
    const third = world.join();
    third.machine.watchWorks(false);
    for (const fault of ["refused", "none", "refused"] as const) {
      third.fault = fault;
      world.run(8_000, () => assert.deepEqual(world.roles(), ["leader", "standby", "standby"]));
    }
  });

  for (const fault of ["paused", "cut"] as const) {
    it(`K8S-9: a standby takes over 3 s after a holder at work was ${fault}, and that one then stands by`, () => {
      const { world, first, second } = worldOfTwo();
      world.run(2_000, () => void first.machine.mayWrite(world.nowMs));
      first.fault = fault;
      world.run(1_900);
      assert.equal(second.machine.role, "standby");
      world.run(1_200);
      assert.equal(second.machine.mayWrite(world.nowMs), true);
      assert.equal(first.machine.mayWrite(world.nowMs), false);
      first.fault = "none";
      world.run(10_000);
      assert.deepEqual(world.roles(), ["standby", "leader"]);
    });
  }

  it("K8S-9: the holder creates a deleted Lease again, and a standby waits for that", () => {
    const { world, first, second } = worldOfTwo();
    first.fault = "paused";
    world.stored = undefined;
    world.run(1_000);
    assert.equal(second.machine.role, "standby");
    first.fault = "none";
    world.run(10_000);
    assert.deepEqual(world.roles(), ["leader", "standby"]);
  });

  it("K8S-9: allocates with an API server that takes 5 s for each request, and is quick again after it", () => {
    const world = new World();
    const only = world.join();
    only.latencyMs = 5_000;
    world.run(60_000, () => void only.machine.mayWrite(world.nowMs));
    world.run(60_000, () => assert.ok(only.machine.mayWrite(world.nowMs)));
    only.latencyMs = 0;
    world.run(10_000);
    assert.equal(world.stored?.spec?.leaseDurationSeconds, 3);
  });

  it("K8S-10: a holder without a watch keeps renewing", () => {
    const world = new World();
    const first = world.join();
    first.fault = "unwatched";
    first.machine.watchWorks(false);
    world.join();
    world.run(30_000, () => assert.deepEqual(world.roles(), ["leader", "standby"]));
  });

  it("K8S-11: a released Lease is taken at once", () => {
    const { world, first, second } = worldOfTwo();
    assert.equal(second.machine.resign(), undefined);
    world.store(first.machine.resign() as Lease);
    first.fault = "paused";
    world.run(tickMs);
    assert.deepEqual(
      [first, second].map(({ machine }) => machine.mayWrite(world.nowMs)),
      [false, true],
    );
  });

  it("K8S-25: tells a Lease that has expired from one that was released or is new", () => {
    const { world, first, second } = worldOfTwo();
    assert.equal(first.machine.followsFailure, false);
    first.fault = "paused";
    world.run(8_100);
    assert.deepEqual([second.machine.role, second.machine.followsFailure], ["leader", true]);
    world.store(second.machine.resign() as Lease);
    second.fault = "paused";
    const third = world.join();
    assert.deepEqual([third.machine.role, third.machine.followsFailure], ["leader", false]);
  });

  it("K8S-12: without the permission it allocates at once, and stands by when it gets the permission", () => {
    const world = new World();
    world.join();
    const late = new Member("late");
    late.fault = "refused";
    world.members.push(late);
    world.run(tickMs);
    assert.equal(late.machine.mayWrite(world.nowMs), true);
    world.run(600_000);
    late.fault = "unwatched";
    world.run(62_000);
    assert.deepEqual(world.roles(), ["leader", "standby"]);
  });

  it("K8S-12: the refusals of an API server that has just started let no standby allocate; lasting ones do", () => {
    const { world, first, second } = worldOfTwo();
    first.fault = second.fault = "refused";
    world.run(9_000, () => assert.deepEqual(world.roles(), ["leader", "standby"]));
    world.run(6_000);
    assert.deepEqual(world.roles(), ["unguarded", "unguarded"]);
  });

  it("MET-31: a holder allocates after one failure, not after two, and again only when a write works", () => {
    const world = new World();
    const { machine } = world.join();
    const hold = { kind: "hold", lease: world.stored! } as const;
    const stored = { kind: "stored", lease: world.stored } as const;
    const after = (request: LeaseRequest, answer: LeaseAnswer): boolean => {
      machine.answered(request, answer, world.nowMs, world.nowMs);
      return machine.isAllocating;
    };
    assert.equal(after(hold, { kind: "failed" }), true);
    assert.equal(after({ kind: "read" }, { kind: "failed" }), false);
    assert.equal(after({ kind: "read" }, stored), false);
    assert.equal(after(hold, stored), true);
    assert.equal(after(hold, { kind: "failed" }), true);
  });

  it("MET-31: a standby does not count as allocating, and a controller without the permission does", () => {
    const { world, second } = worldOfTwo();
    assert.equal(second.machine.isAllocating, false);
    second.fault = "refused";
    world.members[0]!.fault = "paused";
    world.run(20_000);
    assert.deepEqual([second.machine.role, second.machine.isAllocating], ["unguarded", true]);
  });

  it("K8S-9: a late version from the watch does not undo a takeover", () => {
    const { world, first, second } = worldOfTwo();
    const old = world.stored;
    first.fault = "paused";
    world.run(8_100);
    second.machine.watched(old, world.nowMs);
    assert.deepEqual([second.machine.role, second.machine.holder], ["leader", "controller-1"]);
  });

  it("K8S-11: only the holder releases the Lease, and it may not write afterwards", () => {
    const { world, first, second } = worldOfTwo();
    untilRenewed(world);
    assert.equal(second.machine.resign(), undefined);
    assert.equal(first.machine.mayWrite(world.nowMs), true);
    assert.equal(first.machine.resign()?.spec?.holderIdentity, "");
    assert.equal(first.machine.mayWrite(world.nowMs), false);
  });

  it("K8S-12: only an error that would come again is a refusal, and a deleted Lease is none", () => {
    const read = { kind: "read" } as const;
    const create = { kind: "hold", lease: { metadata: { name: "lease" } } } as const;
    const update = { ...create, lease: { metadata: { name: "lease", resourceVersion: "7" } } };
    const answersTo = (status: number): string =>
      [read, create, update].map((request) => answerOfError(request, status).kind).join(" ");
    assert.equal(answersTo(404), "stored refused conflict");
    assert.equal(answersTo(409), "conflict conflict conflict");
    for (const status of [400, 403, 405, 422])
      assert.equal(answersTo(status), "refused refused refused");
    for (const status of [0, 401, 429, 500, 503])
      assert.equal(answersTo(status), "failed failed failed");
  });

  it("K8S-7: classes that differ only in a character that no name may have get two Leases", () => {
    const names = ["", "example.com/lb", "example.com-lb"].map(leaderLeaseName);
    assert.equal(names[0], "metallb-controller");
    assert.notEqual(names[1], names[2]);
    assert.match(names[1]!, /^metallb-controller-[\da-f]{8}$/);
  });

  it("K8S-7, K8S-10: whatever happens, a second lies between the writes of two controllers, and one leads in the end", () => {
    const change = fc.record({
      who: fc.nat(2),
      fault: fc.constantFrom("none", "paused", "cut", "unheard", "unwatched"),
      latencyMs: fc.constantFrom(0, 0, 200, 1_200, 4_000),
      forMs: fc.nat(12_000),
      isBusy: fc.boolean(),
    });
    const property = fc.property(fc.array(change, { maxLength: 20, size: "max" }), (changes) => {
      const world = new World();
      const members = [world.join(), world.join(), world.join()];
      let last = { member: members[0], atMs: 0 };
      const check = (): void => {
        for (const member of members.filter(({ machine }) => machine.mayWrite(world.nowMs))) {
          assert.ok(member === last.member || world.nowMs - last.atMs >= 1_000);
          last = { member, atMs: world.nowMs };
        }
      };
      for (const { who, forMs, isBusy, ...fault } of changes) {
        Object.assign(members[who] as Member, fault);
        // The question whether it may write ends a holder's rest.
        world.run(forMs, isBusy ? check : undefined);
      }
      for (const member of members) Object.assign(member, { fault: "none", latencyMs: 0 });
      world.run(65_000, check);
      assert.deepEqual(world.roles().sort(), ["leader", "standby", "standby"]);
      assert.equal(last.atMs, world.nowMs);
    });
    fc.assert(property, { numRuns: 100 });
  });
});
