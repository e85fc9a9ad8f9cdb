import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { defaultHolds } from "../../base/index.ts";
import { canAnswerNow, parseAbility } from "./answering-ability.ts";
import { LinkWatch } from "./link-watch.ts";
import { type NetworkInterface, planInterfaces } from "./interface-plan.ts";

function link(name: string, more: Partial<NetworkInterface> = {}): NetworkInterface {
  return {
    index: 2,
    name,
    mac: "02:00:00:00:00:01",
    isUp: true,
    canBroadcast: true,
    hasNoArp: false,
    operState: "up",
    addresses: ["192.168.1.9", "fe80::1"],
    subnets: ["192.168.1.0/24", "fe80::/64"],
    ...more,
  };
}

const noCarrier = { operState: "lowerlayerdown" };

/** A link watch with its last report. */
class Reports {
  readonly watch: LinkWatch;
  text = "";
  count = 0;
  againMs: number | undefined;

  readonly #exclusion: RegExp | undefined;

  constructor({
    reportsLinks = true,
    exclusion,
  }: { reportsLinks?: boolean; exclusion?: RegExp } = {}) {
    this.watch = new LinkWatch({ reportsLinks });
    this.#exclusion = exclusion;
  }

  at(nowMs: number, ...interfaces: NetworkInterface[]): string {
    this.watch.setInterfaces(planInterfaces(interfaces, this.#exclusion), nowMs);
    return this.pass(nowMs);
  }

  pass(nowMs: number): string {
    const { text, againMs } = this.watch.report(nowMs);
    if (text !== undefined) this.count++;
    this.text = text ?? this.text;
    this.againMs = againMs;
    return this.text;
  }
}

describe("the report about the interfaces", () => {
  it("PORT-10: has working links as settling while kube-proxy is down", () => {
    const reports = new Reports();
    const healthy = reports.at(0, link("eth0"), link("eth1", { ...noCarrier, subnets: [] }));
    reports.watch.isKubeProxyDown = true;
    assert.equal(reports.pass(1000), "eth0?:192.168.1.0/24;eth1!carrier;kube-proxy!down");
    assert.deepEqual(parseAbility(reports.text), reports.watch.ability(1000));
    reports.watch.isKubeProxyDown = false;
    assert.equal(reports.pass(2000), healthy);
  });

  it("has the interfaces that take part, with the subnets of their global addresses", () => {
    const reports = new Reports();
    const text = reports.at(
      0,
      link("lo", { canBroadcast: false, subnets: ["127.0.0.0/8", "::1/128"], addresses: [] }),
      link("eth0", { subnets: ["192.168.1.0/24", "fe80::/64", "2001:db8::/64"] }),
      link("eth1", { addresses: [], subnets: [] }),
      link("port0", { masterIndex: 9 }),
      link("br0", { subnets: ["10.1.0.0/16", "10.9.9.9/32", "2001:db8::5/128"] }),
    );
    assert.equal(text, "br0:10.1.0.0/16;eth0:192.168.1.0/24,2001:db8::/64;eth1/4");
    assert.equal(reports.againMs, undefined);
  });

  it("L2-85: leaves out excluded interfaces, and the host sides of container interfaces", () => {
    const reports = new Reports({ exclusion: /^mgmt/ });
    const others = ["mgmt0", "cali12345678901", "veth0", "docker0", "br-0123456789ab", "cni0"];
    assert.equal(
      reports.at(0, link("lom1"), ...others.map((name) => link(name))),
      "lom1:192.168.1.0/24",
    );
  });

  it("has a failure at once, with its reason and the last subnets", () => {
    for (const [now, text] of [
      [[link("eth0", noCarrier)], "eth0!carrier:192.168.1.0/24"],
      [[link("eth0", { isUp: false, subnets: [] })], "eth0!down:192.168.1.0/24"],
      [[], "eth0!gone:192.168.1.0/24"],
      [[link("eth0", { masterIndex: 7 })], "eth0!gone:192.168.1.0/24"],
      [[link("eth0", { operState: "dormant" })], "eth0!carrier:192.168.1.0/24"],
      [[link("eth0", { operState: "unknown" })], "eth0:192.168.1.0/24"],
    ] as const) {
      const reports = new Reports();
      reports.at(0, link("eth0"));
      assert.equal(reports.at(1000, ...now), text);
    }
  });

  it("has a return after a second, and marks the interface as settling for the hold time", () => {
    const reports = new Reports();
    reports.at(0, link("eth0"));
    reports.at(1000, link("eth0", noCarrier));
    assert.equal(reports.at(5000, link("eth0")), "eth0!carrier:192.168.1.0/24");
    assert.equal(reports.againMs, 1000);
    assert.equal(reports.pass(6000), "eth0?:192.168.1.0/24");
    assert.equal(reports.againMs, defaultHolds.linkReturnMs - 1000);
    assert.equal(reports.pass(5000 + defaultHolds.linkReturnMs), "eth0:192.168.1.0/24");
    assert.equal(reports.againMs, undefined);
  });

  it("has a flapping link only once, and begins the hold time again each time", () => {
    const reports = new Reports();
    reports.at(0, link("eth0"));
    for (let ms = 1000; ms < 20_000; ms += 500) {
      reports.at(ms, link("eth0", ms % 1000 === 0 ? noCarrier : {}));
    }
    assert.equal(reports.count, 2);
    assert.equal(reports.text, "eth0!carrier:192.168.1.0/24");
    assert.equal(reports.pass(19_000 + defaultHolds.linkReturnMs), "eth0?:192.168.1.0/24");
    assert.equal(reports.pass(19_500 + defaultHolds.linkReturnMs), "eth0:192.168.1.0/24");
  });

  it("counts a link that is down at the start of the speaker as failed", () => {
    const reports = new Reports();
    assert.equal(reports.at(0, link("eth0", noCarrier)), "eth0!carrier:192.168.1.0/24");
    reports.at(100, link("eth0"));
    assert.equal(reports.pass(1100), "eth0?:192.168.1.0/24");
  });

  it("has the families that an interface answers for", () => {
    const reports = new Reports();
    assert.equal(reports.at(0, link("eth0", { addresses: [] })), "eth0/4:192.168.1.0/24");
    assert.equal(reports.at(1000, link("eth0", { canBroadcast: false })), "eth0/6:192.168.1.0/24");
  });

  it("says that links do not count if the operator wants that", () => {
    const reports = new Reports({ reportsLinks: false });
    assert.equal(reports.at(0, link("eth0")), "+eth0:192.168.1.0/24");
    assert.equal(reports.at(1000, link("eth0", noCarrier)), "+eth0!carrier:192.168.1.0/24");
  });

  it("comes at once the first time, and then at most five times a second; the last change is always reported", () => {
    const step = fc.tuple(fc.integer({ min: 0, max: 120 }), fc.nat(4));
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const reports = new Reports();
        reports.at(0, link("eth0"));
        let [ms, lastMs] = [10_000, -1000];
        const look = (nowMs: number): void => {
          const before = reports.count;
          reports.pass(nowMs);
          if (reports.count === before) return;
          assert.ok(nowMs - lastMs >= 200);
          lastMs = nowMs;
        };
        for (const [waitMs, number] of steps) {
          const dueMs = ms + (reports.againMs ?? Infinity);
          if (dueMs <= ms + waitMs) look(dueMs);
          ms += waitMs;
          const subnets = [`10.${number}.0.0/16`];
          reports.watch.setInterfaces(planInterfaces([link("eth0", { subnets })]), ms);
          look(ms);
        }
        for (let left = 5; reports.againMs !== undefined && left > 0; left--) {
          ms += reports.againMs;
          look(ms);
        }
        const last = steps.at(-1);
        if (last !== undefined) assert.equal(reports.text, `eth0:10.${last[1]}.0.0/16`);
      }),
    );
  });

  it("counts an interface as able only if it is up, and has been for the hold time since it failed", () => {
    const step = fc.tuple(fc.integer({ min: 1, max: 40_000 }), fc.boolean());
    fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        const watch = new LinkWatch({ reportsLinks: true });
        watch.setInterfaces(planInterfaces([link("eth0")]), 0);
        let [ms, isUp, sinceMs] = [0, true, -defaultHolds.linkReturnMs];
        for (const [waitMs, next] of steps) {
          ms += waitMs;
          watch.setInterfaces(planInterfaces([link("eth0", next ? {} : noCarrier)]), ms);
          if (next && !isUp) sinceMs = ms;
          isUp = next;
          const eth0 = watch.ability(ms).interfaces.get("eth0")!;
          assert.equal(eth0.link === "up", isUp && ms - sinceMs >= defaultHolds.linkReturnMs);
          if (!isUp) assert.ok(!canAnswerNow(eth0));
        }
      }),
    );
  });

  it("has a limited length, and needs limited memory, however many interfaces come and go", () => {
    const reports = new Reports();
    for (let index = 0; index < 300; index++) {
      reports.at(
        index * 1000,
        link("eth0"),
        link(`vlan${index}`, { subnets: [`10.0.${index % 250}.0/24`] }),
      );
    }
    assert.ok(reports.text.length <= 256);
    assert.ok(reports.watch.ability(0).interfaces.size <= 64);
    assert.equal(parseAbility(reports.text).interfaces.get("eth0")?.link, "up");
  });
});

describe("a link that fails for a moment", () => {
  const [up, down] = [planInterfaces([link("eth0")]), planInterfaces([link("eth0", noCarrier)])];

  function failedAt1000(): LinkWatch {
    const watch = new LinkWatch({ reportsLinks: true, blinkMs: 500 });
    watch.setInterfaces(up, 0);
    watch.report(0);
    watch.setInterfaces(down, 1000);
    assert.deepEqual(watch.report(1000), { text: undefined, againMs: 500 });
    return watch;
  }

  it("L2-235: is never reported if it is back within the failover time", () => {
    const watch = failedAt1000();
    watch.setInterfaces(up, 1499);
    assert.deepEqual(watch.report(1500), { text: undefined, againMs: undefined });
  });

  it("L2-235: is reported after that time, and has to settle when it is back", () => {
    const watch = failedAt1000();
    assert.equal(watch.report(1500).text, "eth0!carrier:192.168.1.0/24");
    watch.setInterfaces(up, 2000);
    assert.equal(watch.report(3000).text, "eth0?:192.168.1.0/24");
  });
});

describe("the interfaces that a link watch knows", () => {
  const linksOf = (...states: NetworkInterface[][]) => {
    const watch = new LinkWatch({ reportsLinks: true });
    for (const interfaces of states) watch.setInterfaces(planInterfaces(interfaces), 0);
    return [...watch.ability(0).interfaces.values()].map((nic) => `${nic.name} ${nic.link}`);
  };

  it("count as gone when they can no longer answer, and are not known if they never could", () => {
    const { mac: _, ...withoutMac } = link("eth0", noCarrier);
    const changes = [{ canBroadcast: false }, { hasNoArp: true }, { masterIndex: 9 }];
    for (const unfit of [
      withoutMac,
      ...changes.map((change) => link("eth0", { ...noCarrier, ...change })),
    ]) {
      assert.deepEqual([linksOf([unfit]), linksOf([link("eth0")], [unfit])], [[], ["eth0 gone"]]);
    }
  });

  it("are 64 at most, as the oldest deleted ones are forgotten", () => {
    const lasting = [link("up"), link("cut", noCarrier)];
    const passing = Array.from({ length: 63 }, (_, index) => link(`eth${index}`));
    const links = linksOf([...lasting, ...passing], lasting);
    assert.deepEqual(
      [links.length, ...links.slice(0, 3)],
      [64, "up up", "cut carrier", "eth1 gone"],
    );
  });
});
