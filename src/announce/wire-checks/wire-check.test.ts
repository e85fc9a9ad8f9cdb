import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import {
  formatAddress,
  type IpAddress,
  parseAddress,
  parsePrefix,
} from "../../protocols/ip/index.ts";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { SimulatedWire } from "../../../test/support/simulated-wire.ts";
import { judge } from "./check-result.ts";
import { seenOfService } from "./seen-condition.ts";
import { WireCheck } from "./wire-check.ts";

const ip = (text: string): IpAddress => parseAddress(text) as IpAddress;
const ownerMac = "02:00:00:00:00:01";
const foreign = "02:00:00:00:00:99";
const second = "02:00:00:00:00:98";

for (const [family, VIP, NODE] of [
  ["IPv4", "192.168.1.240", "192.168.1.1"],
  ["IPv6", "fd00::240", "fd00::1"],
] as const) {
  describe(`wire check, ${family}`, () => {
    /** n2 is the asker and n1 the owner, whose kernel answers for its own address. */
    function cluster(answers: string[] = [ownerMac]): SimulatedWire {
      const wire = new SimulatedWire();
      wire.step({ kind: "node", name: "n1", addresses: [ip(NODE)] });
      wire.answers.set(NODE, [ownerMac]);
      wire.answers.set(VIP, answers);
      wire.own(VIP);
      return wire;
    }

    it("asks shortly after a takeover, and with few addresses again every two seconds", () => {
      const wire = cluster();
      wire.run(5000);
      const times = wire.asked.filter((request) => request.ip === VIP).map(({ atMs }) => atMs);
      assert.deepEqual(times, [500, 2500, 4500]);
      assert.deepEqual(wire.found(), [`${VIP} yes`]);
    });

    it("ML-204: asks less often after 30 s, and still finds a second machine within ten", () => {
      const wire = cluster();
      const lastGapMs = () => {
        const times = wire.asked.filter((request) => request.ip === VIP).map(({ atMs }) => atMs);
        return times.at(-1)! - times.at(-2)!;
      };
      wire.run(58_600);
      assert.equal(lastGapMs(), 7500);
      wire.answers.set(VIP, [ownerMac, foreign]);
      wire.run(9500);
      assert.equal(wire.check.resultOf(VIP)?.seen, "two");
      wire.run(60_000);
      assert.equal(lastGapMs(), 2000);
    });

    it("blames nobody for requests that it could not send", () => {
      const wire = cluster();
      wire.run(2000);
      wire.answers.clear();
      for (let ms = 0; ms < 10_000; ms += 100) {
        wire.run(100);
        wire.step({ kind: "unsent", ip: ip(VIP), on: ["eth0"] });
      }
      const seen = seenOfService("n1", [[VIP, wire.check.resultOf(VIP)!]]);
      assert.deepEqual([seen?.status, seen?.reason], ["Unknown", "RequestNotSent"]);
    });

    it("keeps its result if only the reason for the owner changes", () => {
      const wire = cluster();
      wire.run(1600);
      const [before] = wire.check.assignments.servicesWith(VIP).values();
      wire.step({ kind: "owner-changed", owned: { ...before!, standing: ["KeepsAddress", ""] } });
      assert.equal(wire.check.resultOf(VIP)?.seen, "yes");
      const [after] = wire.check.assignments.servicesWith(VIP).values();
      assert.equal(after?.standing?.[0], "KeepsAddress");
    });

    it("with many addresses sends ten questions at a time, so that it is woken twice a second", () => {
      const wire = cluster();
      const others = Array.from({ length: 99 }, (_, at) =>
        VIP.replace(/[^.:]+$/, String(at + 100)),
      );
      for (const other of others) wire.own(other);
      wire.run(20_000);
      const routine = wire.asked.filter(({ ip, atMs }) => atMs > 10_000 && ip !== NODE);
      const moments = new Set(routine.map(({ atMs }) => atMs));
      assert.ok(moments.size <= 24, `${moments.size} moments`);
      const ofOne = routine.filter(({ ip }) => ip === others[0]).length;
      assert.ok(ofOne <= 3 && ofOne >= 2, `${ofOne} questions for one`);
    });

    it("reports a result only when it changes, and none after one lost answer", () => {
      const wire = cluster();
      wire.run(1600);
      wire.answers.set(VIP, []);
      wire.run(1000);
      wire.answers.set(VIP, [ownerMac]);
      wire.run(5000);
      assert.deepEqual(wire.found(), [`${VIP} yes`]);
    });

    it("reports within five seconds that no machine answers, and that the owner does again", () => {
      const wire = cluster();
      wire.run(2600);
      wire.answers.set(VIP, []);
      wire.run(5000);
      assert.deepEqual(wire.found(), [`${VIP} yes`, `${VIP} nobody`]);
      wire.answers.set(VIP, [ownerMac]);
      wire.run(5000);
      assert.deepEqual(wire.found().at(-1), `${VIP} yes`);
    });

    it("names a machine that answers instead of the owner, or beside it, within five seconds", () => {
      for (const [answers, seen, received] of [
        [[foreign], "wrong", `${VIP} ${foreign} instead`],
        [[foreign, ownerMac], "two", `${VIP} ${foreign}`],
      ] as const) {
        const wire = cluster();
        wire.run(2600);
        wire.answers.set(VIP, [...answers]);
        wire.run(5000);
        assert.deepEqual(wire.found(), [`${VIP} yes`, `${VIP} ${seen}`]);
        assert.deepEqual(wire.otherAnswers(), [received]);
      }
    });

    it("reports a machine again if it returns or answers alone now, and not without a change", () => {
      const wire = cluster([ownerMac, foreign]);
      const news = (): string[] =>
        wire.commands
          .splice(0)
          .flatMap((command) =>
            command.kind === "other-answer" && command.isNewProblem
              ? [command.isInstead ? "instead" : "too"]
              : [],
          );
      wire.run(20_000);
      assert.deepEqual(news(), ["too"]);
      wire.answers.set(VIP, [foreign]);
      wire.run(20_000);
      assert.deepEqual(news(), ["instead"]);
      wire.answers.set(VIP, [ownerMac]);
      wire.run(20_000);
      wire.answers.set(VIP, [ownerMac, foreign]);
      wire.run(20_000);
      assert.deepEqual(news(), ["too"]);
    });

    it("L2-183: with 5 % packet loss there is no false report for an hour, and another machine is reported once", () => {
      const random = seededRandom(5227);
      const wire = cluster();
      wire.loses = () => random() < 0.05;
      wire.run(3_600_000);
      assert.deepEqual(wire.found(), [`${VIP} yes`]);
      wire.answers.set(VIP, [ownerMac, foreign]);
      wire.run(3_600_000);
      assert.deepEqual(wire.found(), [`${VIP} yes`, `${VIP} two`]);
    });

    it("reports nothing during a handover, in which both nodes answer", () => {
      const wire = cluster([ownerMac, second]);
      wire.run(1000);
      wire.answers.set(VIP, [ownerMac]);
      wire.run(6000);
      assert.deepEqual([wire.found(), wire.otherAnswers()], [[`${VIP} yes`], []]);
    });

    it("reports no problem for an owner in another network, since silence means nothing there", () => {
      const wire = cluster([]);
      wire.answers.set(NODE, []);
      wire.run(6000);
      assert.deepEqual(wire.found(), [`${VIP} unknown apart`]);
    });

    it("L2-184: silence counts on an interface where the owner is known, even if a machine answers on another one", () => {
      for (const isSaid of [false, true]) {
        const { seen } = judge({
          answers: [{ mac: second, on: "eth1" }],
          owners: ["n1"],
          macsOf: (_, on) => new Set(on === "eth0" ? [ownerMac] : []),
          knownMacsOf: (_, on) => new Set(on === "eth0" ? [ownerMac] : []),
          isGossipedBy: () => isSaid,
          isExcludedBy: () => false,
          wasSeenOn: (_, on) => on === "eth0",
          where: ["eth0", "eth1"],
        });
        assert.equal(seen, "nobody");
      }
    });

    it("L2-183: silence on an interface where the owner was known has its own reason, even if it answers in another network", () => {
      const { seen, why } = judge({
        answers: [{ mac: second, on: "eth1" }],
        owners: ["n1"],
        macsOf: () => new Set(),
        knownMacsOf: (_, on) => new Set(on === "eth0" ? [ownerMac] : []),
        isGossipedBy: () => true,
        isExcludedBy: () => false,
        wasSeenOn: (_, on) => on === "eth0",
        where: ["eth0", "eth1"],
      });
      assert.deepEqual([seen, why], ["unknown", "silent"]);
    });

    it("L2-183: if the owner's node does not answer for its own address either, the result is unknown, with the reason", () => {
      const wire = cluster([ownerMac]);
      wire.run(10_000);
      for (const silent of [VIP, NODE]) wire.answers.set(silent, []);
      wire.run(10_000);
      assert.deepEqual(wire.found(), [`${VIP} yes`, `${VIP} unknown silent`]);
      const result = wire.check.resultOf(VIP)!;
      const condition = seenOfService("n1", [[VIP, result]]);
      assert.deepEqual([condition?.status, condition?.reason], ["Unknown", "OwnerSilent"]);
      wire.answers.set(VIP, [ownerMac]);
      wire.answers.set(NODE, [ownerMac]);
      wire.run(10_000);
      assert.equal(wire.found().at(-1), `${VIP} yes`);
    });

    it("only records answers on an interface where the owner's own address is not answered", () => {
      const wire = cluster([foreign]);
      wire.answers.set(NODE, []);
      wire.run(6000);
      assert.deepEqual([wire.found(), wire.otherAnswers()], [[`${VIP} unknown stranger`], []]);
    });

    it("L2-100 L2-191: an answer is the owner's if its own speaker publishes the MAC address, and not if another one does", () => {
      for (const node of [[], [ownerMac]]) {
        const wire = cluster([second, ...node]);
        wire.answers.set(NODE, node);
        const macs = [second, ownerMac].map((mac) => [mac, "n1"] as const);
        wire.step({ kind: "macs", macs: new Map(macs) });
        wire.run(6000);
        assert.deepEqual([wire.found(), wire.otherAnswers()], [[`${VIP} yes`], []]);
      }
      const wire = cluster([second, ownerMac]);
      wire.step({ kind: "macs", macs: new Map([[second, "n3"]]) });
      wire.run(6000);
      assert.deepEqual([wire.found(), wire.otherAnswers()], [[`${VIP} two`], [`${VIP} ${second}`]]);
    });

    it("a machine that answers for the node and its addresses alike (proxy ARP) is recognised, as the owner's speaker publishes its MAC addresses", () => {
      const wire = cluster([ownerMac, foreign]);
      wire.answers.set(NODE, [ownerMac, foreign]);
      wire.step({ kind: "macs", macs: new Map([[ownerMac, "n1"]]) });
      wire.run(6000);
      assert.deepEqual(
        [wire.found(), wire.otherAnswers()],
        [[`${VIP} two`], [`${VIP} ${foreign}`]],
      );
      assert.equal(wire.check.nodeWith(foreign), undefined);
    });

    it("expects no answer on interfaces that the advertisements do not list", () => {
      const wire = cluster([]);
      wire.own(VIP, "n1", { interfaces: ["eth7"] });
      wire.run(6000);
      assert.deepEqual(wire.found(), [`${VIP} unknown apart`]);
    });

    it("a single speaker reports an unknown result, but still finds other machines that answer", () => {
      const wire = new SimulatedWire("n1", ["n1"]);
      wire.answers.set(VIP, [foreign]);
      wire.own(VIP);
      wire.run(5000);
      assert.deepEqual(wire.found(), [`${VIP} unknown alone`]);
      assert.deepEqual(wire.otherAnswers(), [`${VIP} ${foreign}`]);
    });

    it("after a change of the owner the result is reported again, even if the answer is the same", () => {
      const wire = cluster();
      wire.run(3000);
      wire.step({ kind: "speakers", names: new Set(["n2", "n3"]) });
      wire.step({ kind: "node", name: "n3", addresses: [ip(NODE)] });
      wire.own(VIP, "n3");
      wire.run(3000);
      assert.deepEqual(wire.found(), [`${VIP} yes`, `${VIP} yes`]);
    });

    it("a MAC address from an unsolicited message does not count as a node's", () => {
      const wire = cluster();
      wire.run(3000);
      wire.step({ kind: "answer", ip: ip(NODE), on: "eth0", mac: foreign });
      wire.answers.set(VIP, [foreign, ownerMac]);
      wire.run(5000);
      assert.deepEqual(wire.found().at(-1), `${VIP} two`);
    });

    it("other changes of a Node object cause no question, and its known MAC addresses remain", () => {
      const wire = cluster();
      wire.run(10_000);
      for (let turn = 0; turn < 10; turn++) {
        wire.step({ kind: "node", name: "n1", addresses: [ip(NODE)] });
        assert.equal(wire.check.nodeWith(ownerMac), "n1");
        wire.run(4000);
      }
      assert.equal(wire.asked.filter((request) => request.ip === NODE).length, 1);
      wire.step({ kind: "node", name: "n1", addresses: [] });
      assert.equal(wire.check.nodeWith(ownerMac), undefined);
    });

    it("forged answers that change each time are reported once, and cause a limited number of questions", () => {
      const wire = cluster();
      wire.run(2600);
      for (let turn = 0; turn < 30_000; turn++) {
        const mac = `02:00:00:00:${(turn >> 8).toString(16)}:${(turn & 255).toString(16)}`;
        wire.step({ kind: "answer", ip: ip(VIP), on: "eth0", mac });
        wire.run(2);
      }
      assert.ok(wire.found().length <= 3, wire.found().join());
      assert.deepEqual(wire.otherAnswers(), []);
      assert.ok(wire.asked.length < 150, String(wire.asked.length));
    });
  });
}

describe("wire check", () => {
  it("exactly one speaker checks a Service, never its owner, after any sequence of joins and leaves", () => {
    const names = fc.constantFrom("a", "b", "c", "d", "e");
    const owned = fc.record({ number: fc.integer({ min: 0, max: 20 }), owner: names });
    const changes = fc.array(
      fc.oneof(fc.record({ alive: fc.uniqueArray(names, { minLength: 1 }) }), owned),
      { minLength: 1, maxLength: 30 },
    );
    fc.assert(
      fc.property(changes, (history) => {
        const speakers = new Map(
          ["a", "b", "c", "d", "e"].map((name) => [name, new WireCheck(name)]),
        );
        let alive: ReadonlySet<string> = new Set();
        const owners = new Map<string, string>();
        for (const change of history) {
          for (const [name, check] of speakers) {
            if ("alive" in change) {
              alive = new Set(change.alive);
              check.step({ kind: "speakers", names: new Set([...alive, name]), nowMs: 0 });
              continue;
            }
            const { number, owner } = change;
            const address = `192.0.2.${number}`;
            owners.set(address, owner);
            const ips = [ip(address)];
            const of = { service: `shop/${address}`, ips, owner, interfaces: undefined };
            check.step({ kind: "owner-changed", owned: of, nowMs: 0 });
          }
        }
        for (const [address, owner] of owners) {
          const askers = [...alive].filter((name) =>
            speakers.get(name)?.assignments.isCheckedHere(address),
          );
          const others = [...alive].filter((name) => name !== owner);
          if (others.length > 0) assert.equal(askers.filter((name) => name !== owner).length, 1);
          if (others.length > 0) assert.ok(!askers.includes(owner), `${askers.join()} ${owner}`);
        }
      }),
    );
  });

  it("a speaker in a network with the owner asks, and stops when it loses that network", () => {
    const subnets = (far: string) =>
      new Map([
        ["n1", [parsePrefix("192.168.1.0/24")!]],
        ["n2", [parsePrefix("192.168.1.0/24")!]],
        ["n3", [parsePrefix(far)!]],
      ]);
    const names = new Set(["n1", "n2", "n3"]);
    const wires = ["n2", "n3"].map((self) => new SimulatedWire(self, [...names]));
    const vips = Array.from({ length: 20 }, (_, at) => `192.168.1.${at + 200}`);
    const asked = (far: string): boolean[] =>
      wires.map((wire) => {
        wire.step({ kind: "speakers", names, subnets: subnets(far) });
        return vips.some((vip) => wire.check.assignments.isCheckedHere(vip));
      });
    for (const wire of wires) {
      wire.step({ kind: "node", name: "n1", addresses: [ip("192.168.1.1")] });
      for (const vip of vips) wire.own(vip);
    }
    assert.deepEqual(asked("10.0.0.0/24"), [true, false]);
    assert.deepEqual(asked("192.168.1.0/24"), [true, true]);
    assert.deepEqual(asked("10.0.0.0/24"), [true, false]);
    wires[1]?.run(5000);
    assert.deepEqual(wires[1]?.asked, []);
  });

  it("a node sends at most 50 questions in any second, for takeovers first, however many addresses there are", () => {
    const wire = new SimulatedWire("n2", ["n2"]);
    const first = parseAddress("10.0.0.0") as IpAddress;
    const address = (index: number): string =>
      formatAddress({ family: 4, value: first.value + BigInt(index) });
    for (let index = 0; index < 2000; index++) wire.own(address(index));
    wire.run(1000);
    const moved = Array.from({ length: 10 }, (_, index) => address(1990 + index));
    for (const ip of moved) wire.own(ip, "n9");
    wire.run(1000);
    const late = wire.asked
      .filter(({ atMs }) => atMs >= 1500 && atMs < 2000)
      .map((request) => request.ip);
    assert.deepEqual(late.slice(0, 10), moved);
    wire.run(20_000);
    for (const { atMs } of wire.asked) {
      const within = wire.asked.filter(
        (request) => request.atMs >= atMs && request.atMs < atMs + 1000,
      );
      assert.ok(within.length <= 61, `${within.length} from ${atMs}`);
    }
  });

  it("two services of v0.9.5 on one address have two owners, and both may answer (L2-49)", () => {
    const wire = new SimulatedWire("n3", ["n1", "n2", "n3"]);
    for (const [node, mac] of [
      ["n1", ownerMac],
      ["n2", second],
    ] as const) {
      const own = `192.168.1.${node.slice(1)}`;
      wire.step({ kind: "node", name: node, addresses: [ip(own)] });
      wire.answers.set(own, [mac]);
      wire.step({ kind: "speakers", names: new Set(["n3", node]) });
      wire.own("192.168.1.240", node, { service: `shop/${node}` });
    }
    wire.step({ kind: "speakers", names: new Set(["n3"]) });
    wire.answers.set("192.168.1.240", [ownerMac, second]);
    wire.run(5000);
    assert.deepEqual(wire.found().at(-1), "192.168.1.240 yes");
  });

  it("the condition of a Service has the worst result of its addresses and names all", () => {
    const good = {
      seen: "yes",
      answers: [{ mac: ownerMac, on: "eth0" }],
      otherAnswers: [],
    } as const;
    const bad = { ...good, seen: "two", otherAnswers: [{ mac: foreign, on: "eth0" }] } as const;
    assert.deepEqual(seenOfService("n1", []), undefined);
    const both = [
      ["192.168.1.240", good],
      ["fd00::240", bad],
    ] as const;
    const named = seenOfService("n1", both, (mac) => (mac === foreign ? "n3" : undefined));
    assert.match(named?.message ?? "", new RegExp(`and so does ${foreign} of node "n3"$`));
    assert.deepEqual(seenOfService("n1", both), {
      type: "Seen",
      status: "False",
      reason: "TwoAnswer",
      message:
        `192.168.1.240 is answered by ${ownerMac}; ` +
        `${ownerMac} of node "n1" answers for fd00::240, and so does ${foreign}`,
    });
    const alone = { seen: "unknown", why: "alone", answers: [], otherAnswers: [] } as const;
    assert.equal(seenOfService("n1", [["192.168.1.240", alone]])?.reason, "NoOtherSpeaker");
  });
});

describe("what a wire check keeps", () => {
  const vip = "192.168.1.240";
  const node = "192.168.1.1";
  function checked(answers = [ownerMac], ms = 1600): SimulatedWire {
    const wire = new SimulatedWire();
    wire.step({ kind: "node", name: "n1", addresses: [ip(node)] });
    wire.answers.set(node, [ownerMac]).set(vip, answers);
    wire.own(vip);
    wire.run(ms);
    return wire;
  }
  const timesOf = (wire: SimulatedWire) =>
    wire.asked.flatMap((request) => (request.ip === vip ? request.atMs : []));

  it("counts and shows its results, and lists the failures", () => {
    const wire = checked();
    wire.own("192.168.1.241");
    wire.run(3000);
    const { check } = wire;
    assert.deepEqual(check.counts(), { yes: 1, nobody: 1, wrong: 0, two: 0, unknown: 0 });
    assert.deepEqual([...check.failures()], [["192.168.1.241", "nobody"]]);
    assert.deepEqual([...check.show()][0], {
      ip: vip,
      owners: ["n1"],
      seen: "yes",
      answers: [{ on: "eth0", mac: ownerMac }],
      otherAnswers: [],
    });
  });

  it("forgets an address with its last Service, and asks no more", () => {
    const wire = checked();
    wire.own(vip, "n1", { service: "shop/twin" });
    assert.equal(wire.check.resultOf(vip), undefined);
    wire.run(1600);
    wire.step({ kind: "no-owner", service: "shop/twin" });
    assert.equal(wire.check.resultOf(vip)?.seen, "yes");
    for (const service of [`shop/${vip}`, "shop/unknown"]) wire.step({ kind: "no-owner", service });
    assert.equal(wire.check.resultOf(vip), undefined);
    wire.run(10_000);
    assert.deepEqual(timesOf(wire), [500, 2100]);
  });

  it("forgets the former address of a Service, and begins anew with other interfaces", () => {
    const wire = checked();
    for (const interfaces of [["eth0"], ["eth0", "eth1"]]) {
      wire.own(vip, "n1", { interfaces });
      assert.equal(wire.check.resultOf(vip), undefined);
      wire.run(1600);
    }
    wire.own("192.168.1.241", "n1", { service: `shop/${vip}` });
    assert.equal(wire.check.resultOf(vip), undefined);
  });

  it("hands an address to a speaker that is nearer to its owner, and takes it back", () => {
    const wire = checked();
    const subnets = new Map([["n3", [parsePrefix("192.168.1.0/24")!]]]);
    wire.step({ kind: "speakers", names: new Set(["n1", "n2", "n3"]), subnets });
    assert.equal(wire.check.resultOf(vip), undefined);
    wire.run(10_000);
    wire.step({
      kind: "speakers",
      names: new Set(["n1", "n2", "n3"]),
      subnets: subnets.set("n2", [parsePrefix("10.0.0.0/24")!]),
    });
    wire.step({ kind: "node", name: "n1", addresses: [ip("10.0.0.1")] });
    wire.run(500);
    assert.deepEqual(timesOf(wire), [500, 12_100]);
  });

  it("takes no answer for a node's former address as that of the node", () => {
    const wire = checked();
    wire.step({ kind: "node", name: "n1", addresses: [ip("192.168.1.7")] });
    wire.run(1000);
    wire.step({ kind: "answer", ip: ip(node), on: "eth0", mac: foreign });
    assert.equal(wire.check.nodeWith(foreign), undefined);
  });

  it("L2-183: asks five times in the second round while the owner is silent, and once if it answers", () => {
    assert.deepEqual(timesOf(checked([], 2600)), [500, 1500, 1700, 1900, 2100, 2300]);
    assert.deepEqual(timesOf(checked([ownerMac, foreign], 2600)), [500, 1500]);
  });

  it("L2-183: asks as often before it believes that another machine has gone", () => {
    const wire = checked([ownerMac, foreign], 2600);
    wire.answers.set(vip, [ownerMac]);
    wire.run(2899);
    assert.deepEqual(
      [timesOf(wire).slice(2), wire.found()],
      [[3500, 4500, 4700, 4900, 5100, 5300], [`${vip} two`]],
    );
    wire.run(1);
    assert.equal(wire.check.resultOf(vip)?.seen, "yes");
  });

  it("does not carry a doubt or an open request over to the next owner", () => {
    const wire = checked([], 1600);
    wire.step({ kind: "node", name: "n3", addresses: [ip(node)] });
    wire.step({ kind: "speakers", names: new Set(["n2", "n3"]) });
    wire.own(vip, "n3");
    wire.run(1600);
    assert.deepEqual([timesOf(wire), wire.found()], [[500, 1500, 2100, 3100], []]);
  });

  it("as the only speaker reports after one request, and replaces its timer only by an earlier one", () => {
    const { check } = new SimulatedWire("n1", ["n1"]);
    const own = (service: string, nowMs: number) =>
      check.step({
        kind: "owner-changed",
        owned: { service, ips: [ip(service)], owner: "n1", interfaces: undefined },
        nowMs,
      });
    assert.deepEqual([own(vip, 0), own(vip, 100)], [[{ kind: "set-timer", ms: 500 }], []]);
    assert.deepEqual(check.step({ kind: "timer", nowMs: 500 }), [
      { kind: "ask", ip: ip(vip) },
      { kind: "set-timer", ms: 1000 },
    ]);
    assert.deepEqual(
      check.step({ kind: "answer", ip: ip(node), on: "eth0", mac: foreign, nowMs: 600 }),
      [],
    );
    assert.deepEqual(check.step({ kind: "timer", nowMs: 1500 }), [
      {
        kind: "found",
        ip: vip,
        result: { seen: "unknown", why: "alone", answers: [], otherAnswers: [] },
        before: undefined,
      },
      { kind: "set-timer", ms: 1000 },
    ]);
  });
});
