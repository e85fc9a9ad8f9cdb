import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { parseAddress } from "../../protocols/ip/index.ts";
import { viewService } from "../../model/kube/index.ts";
import type { CheckResult } from "../wire-checks/index.ts";
import { maxOpenChecks, PortCheck } from "./port-check.ts";
import { diagnosePort, type PortReason, reachedCondition } from "./port-result.ts";
import { type AnnouncedPort, announcedPorts, type ClientPath } from "./service-ports.ts";

const service = "default/web";
const eth0 = {
  index: 2,
  name: "eth0",
  isUp: true,
  canBroadcast: true,
  hasNoArp: false,
  operState: "up",
  addresses: ["192.0.2.2"],
  subnets: ["192.0.2.0/24"],
};

function portsOf({
  owner = "n1",
  seen = "yes",
  spec = {},
}: { owner?: string; seen?: CheckResult["seen"]; spec?: object } = {}) {
  const view = viewService({ metadata: { name: "web" }, spec: { ports: [{ port: 80 }], ...spec } });
  const result = { seen, answers: [{ on: "eth0", mac: "02:00:00:00:00:01" }], otherAnswers: [] };
  const owned = { service, owner, ips: [parseAddress("192.0.2.240")!], interfaces: undefined };
  const wire = { resultOf: () => result, macOn: () => undefined };
  return announcedPorts(owned, view, { interfaces: [eth0], wire });
}

/** Port checks in simulated time, whose connections end at once. */
class Checks {
  readonly check = new PortCheck();
  nowMs = 0;
  connections = 0;

  constructor(ports = portsOf()) {
    this.check.setPorts(service, ports, 0);
  }

  /** Returns what was reported. */
  pass(seconds: number, find: () => PortReason | undefined): string[] {
    const endMs = this.nowMs + seconds * 1000;
    const reports = [];
    while (this.check.nextMs <= endMs) {
      const nowMs = this.check.nextMs;
      for (const { checked } of this.check.takeDue(nowMs)) {
        const reason = find();
        const text = `connection ${++this.connections}`;
        const news = this.check.finish(checked, reason && { reason, text }, nowMs);
        if (news !== "none") reports.push(`${news} ${reason}`);
      }
    }
    this.nowMs = endMs;
    return reports;
  }
}

describe("port checks", () => {
  it("PORT-8: begin anew for a Service that is created again under its name", () => {
    const checks = new Checks();
    const renew = (uid: string) =>
      checks.check.setPorts(
        service,
        portsOf().map((port) => ({ ...port, uid })),
        checks.nowMs,
      );
    assert.deepEqual(
      checks.pass(60, () => "Refused"),
      ["changed Refused"],
    );
    renew("second");
    assert.equal(reachedCondition(checks.check.portsOf(service)), undefined);
    assert.deepEqual(
      checks.pass(60, () => "Refused"),
      ["changed Refused"],
    );
    renew("third");
    assert.deepEqual(
      checks.pass(60, () => "PodAnswers"),
      ["changed PodAnswers"],
    );
  });

  it("PORT-8: ignore the results about former owners, and get their places back", () => {
    const { check } = new Checks();
    const news = Array.from({ length: maxOpenChecks + 1 }, (_, at) => {
      const nowMs = (at + 1) * 1000;
      const [due] = check.takeDue(nowMs);
      check.setPorts(service, portsOf({ owner: `n1${at}` }), nowMs);
      return due && check.finish(due.checked, { reason: "PodAnswers", text: "" }, nowMs);
    });
    assert.deepEqual(new Set(news), new Set(["none"]));
  });

  it("PORT-4, PORT-7: report a lasting failure once, and its end", () => {
    const checks = new Checks();
    assert.deepEqual(
      checks.pass(600, () => "PodAnswers"),
      ["changed PodAnswers"],
    );
    assert.equal(checks.connections, 10);
    assert.deepEqual(
      checks.pass(600, () => "Refused"),
      ["changed Refused"],
    );
    assert.deepEqual(
      checks.pass(10, () => "PodAnswers"),
      ["recovered PodAnswers"],
    );
  });

  it("ST-64: count a port as undecided before its first result, and while a failure is not certain", () => {
    const checks = new Checks();
    const after = (seconds: number, reason: PortReason): number => {
      checks.pass(seconds, () => reason);
      return checks.check.undecided().length;
    };
    assert.deepEqual(
      [after(0, "PodAnswers"), after(2, "PodAnswers"), after(65, "Refused"), after(30, "Refused")],
      [1, 0, 1, 0],
    );
  });

  it("PORT-4: raise no alarm for a pod that starts, or for a day on which each tenth connection fails", () => {
    const checks = new Checks();
    assert.deepEqual(
      checks.pass(20, () => "Refused"),
      [],
    );
    const random = seededRandom(1);
    assert.deepEqual(
      checks.pass(86_400, () => (random() < 0.1 ? "Silent" : "PodAnswers")),
      ["changed PodAnswers"],
    );
  });

  it("PORT-4: do not count the failures of the former owner, nor a check that was under way", () => {
    const checks = new Checks();
    checks.pass(20, () => "Silent");
    const [due] = checks.check.takeDue(22_000);
    checks.check.setPorts(service, portsOf({ owner: "n3" }), 22_000);
    assert.equal(checks.check.finish(due!.checked, { reason: "Silent", text: "" }, 22_000), "none");
    assert.deepEqual(
      checks.pass(20, () => "Silent"),
      [],
    );
  });

  it("PORT-4: keep the reason if one trace is lost, or if this node cannot send", () => {
    const checks = new Checks();
    checks.pass(30, () => "PodSilent");
    const once: PortReason[] = ["Silent"];
    assert.deepEqual(
      checks.pass(60, () => once.pop() ?? "PodSilent"),
      [],
    );
    assert.deepEqual(
      checks.pass(60, () => undefined),
      [],
    );
  });

  it("PORT-7: keep their rate with a thousand ports, and have at most 64 connections open", () => {
    const ports = portsOf({
      spec: { ports: Array.from({ length: 1000 }, (_, at) => ({ port: at + 1 })) },
    });
    const checks = new Checks(ports);
    assert.equal(checks.pass(101, () => "PodAnswers").length, 1000);
    checks.connections = 0;
    checks.pass(3000, () => "PodAnswers");
    assert.equal(checks.connections, 3000);
    const { check } = new Checks(ports);
    assert.equal(ports.flatMap((_, at) => check.takeDue(at * 1000)).length, 64);
  });

  it("ML-205: begin ten in a wake-up at rest, with 10 ports and with 10,000", () => {
    for (const [count, pauseMs] of [
      [10, 60_000],
      [10_000, 10_000],
    ] as const) {
      const ports = Array.from({ length: count }, (_, at) => ({ port: at + 1 }));
      const { check } = new Checks(portsOf({ spec: { ports } }));
      const wake = (nowMs: number): number => {
        const due = check.takeDue(nowMs);
        for (const { checked } of due)
          check.finish(checked, { reason: "PodAnswers", text: "" }, nowMs);
        return due.length;
      };
      while (!check.isResting) wake(check.nextMs);
      const firstMs = check.nextMs + count * 100;
      assert.deepEqual(
        [wake(firstMs), check.nextMs - firstMs, wake(check.nextMs)],
        [10, pauseMs, 10],
      );
    }
  });

  it("PORT-6: make no connection to an address that two machines answer for", () => {
    const { check } = new Checks(portsOf({ seen: "two" }));
    assert.equal(check.nextMs, Infinity);
    assert.equal(reachedCondition(check.portsOf(service))?.reason, "NotChecked");
  });

  it("PORT-6: count a Service as reached by its TCP port, and show its UDP port as unknown", () => {
    const checks = new Checks(
      portsOf({ spec: { ports: [{ port: 53, protocol: "UDP" }, { port: 53 }] } }),
    );
    assert.equal(reachedCondition(checks.check.portsOf(service)), undefined);
    checks.pass(5, () => "PodAnswers");
    const condition = reachedCondition(checks.check.portsOf(service));
    assert.equal(condition?.status, "True");
    assert.match(condition.message, /53\/UDP: unknown/);
  });

  it("PORT-6: explain silence by source ranges only if those of the family exclude this node", () => {
    const reasonWith = (...loadBalancerSourceRanges: string[]) =>
      diagnosePort(portsOf({ spec: { loadBalancerSourceRanges } })[0]!, {
        outcome: "silent",
        source: parseAddress("192.0.2.2")!,
        trace: undefined,
        hasEndpoint: true,
      }).reason;
    assert.equal(reasonWith("10.0.0.0/8"), "SourceRanges");
    assert.equal(reasonWith("10.0.0.0/8", " 192.0.2.0/24 "), "Silent");
    assert.equal(reasonWith("fd00::/8"), "Silent");
  });
});

describe("the ports that a speaker checks", () => {
  const port = portsOf()[0]!;
  const path = port.path as ClientPath;

  it("PORT-4: begin anew when anything about them changes, and only then", () => {
    const changes: Partial<AnnouncedPort>[] = [
      { name: "http" },
      { targetPort: 81 },
      { isOutsideRanges: true },
      { title: "other" },
      { path: "Pending" },
      { path: { ...path, interfaceIndex: 3 } },
      { path: { ...path, ownerMac: "02:00:00:00:00:02" } },
      { path: { ...path, source: parseAddress("192.0.2.3")! } },
    ];
    const isChanged = (before: AnnouncedPort[], after: AnnouncedPort[]) =>
      new Checks(before).check.setPorts(service, after, 0);
    for (const change of changes) assert.equal(isChanged([port], [{ ...port, ...change }]), true);
    assert.equal(isChanged([port], portsOf()), false);
    assert.equal(isChanged([port], [port, { ...port, title: "other" }]), true);
    assert.equal(isChanged([{ ...port, path: "Pending" }], [{ ...port, path: "OptedOut" }]), true);
  });

  it("are forgotten with their Service, also while a check is under way", () => {
    const { check } = new Checks([port, { ...port, title: "other" }]);
    const [due] = check.takeDue(1000);
    assert.deepEqual([...check.services()], [service]);
    assert.equal(check.setPorts(service, [], 1000), true);
    assert.equal(check.finish(due!.checked, { reason: "PodAnswers", text: "" }, 1000), "none");
    assert.deepEqual(
      [[...check.services()], check.portsOf(service), check.nextMs],
      [[], [], Infinity],
    );
  });

  it("PORT-4: keep an alarm over a change and an unknown result, until a pod answers", () => {
    const checks = new Checks();
    checks.pass(30, () => "Refused");
    checks.check.setPorts(service, portsOf({ owner: "n3" }), checks.nowMs);
    const reasons = ["SourceRanges", "PodAnswers", "SourceRanges", "PodAnswers"] as const;
    assert.deepEqual(
      reasons.flatMap((reason) => checks.pass(120, () => reason)),
      [
        "changed SourceRanges",
        "recovered PodAnswers",
        "changed SourceRanges",
        "changed PodAnswers",
      ],
    );
  });
});

describe("the times of port checks", () => {
  /** Ends the next check with this reason, at once or at `endMs`. */
  function next(check: PortCheck, reason: PortReason | undefined, endMs?: number) {
    const { nextMs } = check;
    assert.deepEqual(check.takeDue(nextMs - 1), []);
    const { checked, isTraced } = check.takeDue(nextMs)[0]!;
    return {
      nextMs,
      isTraced,
      news: check.finish(checked, reason && { reason, text: "" }, endMs ?? nextMs),
    };
  }

  it("PORT-4, PORT-7: a new port waits 1 s, a doubted one 3 s, a failing one 10 s, and one that works 60 s", () => {
    const { check } = new Checks();
    const steps = [
      next(check, "Refused"),
      next(check, "Refused", 20_999),
      next(check, "Refused"),
      next(check, "PodAnswers"),
      next(check, undefined),
      next(check, undefined),
    ];
    assert.deepEqual(
      steps.map(({ nextMs, news }) => `${nextMs} ${news}`),
      ["1000 none", "4000 none", "23999 changed", "33999 recovered", "93999 none", "103999 none"],
    );
  });

  it("PORT-4: a failure is certain after exactly 20 s", () => {
    const { check } = new Checks();
    next(check, "Refused");
    assert.equal(next(check, "Refused", 21_000).news, "changed");
  });

  it("PORT-5: only silence without a known cause is traced", () => {
    const reasons = [
      "PodAnswers",
      "Refused",
      "RejectedOnNode",
      "NoEndpoint",
      "SourceRanges",
      "Silent",
      "PodSilent",
    ] as const;
    const traced = reasons.filter((reason) => {
      const { check } = new Checks();
      next(check, reason);
      return next(check, reason).isTraced;
    });
    assert.deepEqual(traced, ["Silent", "PodSilent"]);
  });

  it("PORT-7: the last free connection goes to the port that has waited longest", () => {
    const { check } = new Checks(
      portsOf({ spec: { ports: Array.from({ length: 66 }, (_, at) => ({ port: at + 1 })) } }),
    );
    const open = Array.from({ length: 64 }, (_, at) => check.takeDue(1000 + at * 100)[0]!);
    assert.equal(check.nextMs, Infinity);
    check.finish(open[0]!.checked, { reason: "Silent", text: "" }, 8000);
    assert.deepEqual(
      check.takeDue(20_000).map(({ checked }) => checked.port.port),
      [65],
    );
  });
});
