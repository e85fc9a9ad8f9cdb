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
import { judge } from "./check-result.ts";
import { seenOfService } from "./seen-condition.ts";
import { WireCheck, type WireCommand, type WireEvent } from "./wire-check.ts";

const ip = (text: string): IpAddress => parseAddress(text) as IpAddress;
const ownerMac = "02:00:00:00:00:01";
const foreign = "02:00:00:00:00:99";
const second = "02:00:00:00:00:98";

type Unstamped<E> = E extends WireEvent ? Omit<E, "nowMs"> : never;

/** A simulated network with its own clock: machines answer for their addresses after a millisecond. */
class Wire {
  nowMs = 0;
  readonly check: WireCheck;
  readonly answers = new Map<string, string[]>();
  readonly asked: { atMs: number; ip: string }[] = [];
  readonly commands: WireCommand[] = [];
  /** Whether the next packet, a request or an answer, is lost. */
  loses: () => boolean = () => false;
  readonly #heard: { atMs: number; ip: string; mac: string }[] = [];
  #timerMs: number | undefined;

  constructor(self = "n2", speakers = ["n1", "n2"]) {
    this.check = new WireCheck(self);
    this.step({ kind: "speakers", names: new Set(speakers) });
    this.step({ kind: "interfaces", names: { 4: ["eth0"], 6: ["eth0"] } });
  }

  step(event: Unstamped<WireEvent>): void {
    for (const command of this.check.step({ ...event, nowMs: this.nowMs })) {
      this.commands.push(command);
      if (command.kind === "set-timer") this.#timerMs = this.nowMs + command.ms;
      if (command.kind !== "ask") continue;
      const text = formatAddress(command.ip);
      this.asked.push({ atMs: this.nowMs, ip: text });
      for (const mac of this.answers.get(text) ?? []) {
        if (this.loses() || this.loses()) continue;
        this.#heard.push({ atMs: this.nowMs + 1, ip: text, mac });
      }
    }
  }

  own(address: string, owner = "n1", more: { service?: string; interfaces?: string[] } = {}): void {
    const { service = `shop/${address}`, interfaces } = more;
    const on = interfaces && new Set(interfaces);
    this.step({
      kind: "owner-changed",
      owned: { service, ips: [ip(address)], owner, interfaces: on },
    });
  }

  run(ms: number): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const heard = this.#heard[0];
      const nextMs = Math.min(heard?.atMs ?? Infinity, this.#timerMs ?? Infinity);
      if (nextMs > endMs) break;
      this.nowMs = nextMs;
      if (heard?.atMs === nextMs) {
        this.#heard.shift();
        this.step({ kind: "answer", ip: ip(heard.ip), on: "eth0", mac: heard.mac });
      } else {
        this.#timerMs = undefined;
        this.step({ kind: "timer" });
      }
    }
    this.nowMs = endMs;
  }

  found(): string[] {
    return this.commands.flatMap((command) =>
      command.kind === "found"
        ? [
            [command.ip, command.result.seen, command.result.why]
              .filter((word) => word !== undefined)
              .join(" "),
          ]
        : [],
    );
  }

  otherAnswers(): string[] {
    const received = this.commands.flatMap((command) =>
      command.kind === "other-answer"
        ? [`${command.ip} ${command.answer.mac}${command.isInstead ? " instead" : ""}`]
        : [],
    );
    return [...new Set(received)];
  }
}

for (const [family, VIP, NODE] of [
  ["IPv4", "192.168.1.240", "192.168.1.1"],
  ["IPv6", "fd00::240", "fd00::1"],
] as const) {
  describe(`wire check, ${family}`, () => {
    /** n2 is the asker and n1 the owner, whose kernel answers for its own address. */
    function cluster(answers: string[] = [ownerMac]): Wire {
      const wire = new Wire();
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
      const wire = new Wire("n1", ["n1"]);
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
    const wires = ["n2", "n3"].map((self) => new Wire(self, [...names]));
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
    const wire = new Wire("n2", ["n2"]);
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
    const wire = new Wire("n3", ["n1", "n2", "n3"]);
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
