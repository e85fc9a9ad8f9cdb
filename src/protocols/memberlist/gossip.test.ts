import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { Gossip } from "./gossip.ts";
import type { GossipCommand } from "./gossip-messages.ts";
import { type AliveMessage, ourVersions, type SocketAddress } from "./member.ts";
import { ownState } from "./push-pull.ts";
import { lanTimings } from "./timings.ts";
import { encodePacket, type PacketMessage } from "./codec/index.ts";

const none = new Uint8Array();
const from: SocketAddress = { address: "10.0.0.1", port: 7946 };

/** The member "self" in a ring with the members "m1", "m2" and so on. */
function ringOf(others: number, timings = lanTimings): Gossip {
  const gossip = new Gossip({
    name: "self",
    addr: Uint8Array.of(10, 0, 0, 0),
    port: 7946,
    timings,
    isEncrypted: false,
    meta: none,
    random: seededRandom(1),
  });
  gossip.step({ kind: "start" }, 0);
  for (let index = 1; index <= others; index++) take(gossip, aliveOf(index), 0);
  if (others === 0) return gossip;
  while (gossip.queuedBroadcasts > 0) gossip.step({ kind: "timer", name: "gossip" }, 0);
  return gossip;
}

function aliveOf(index: number, incarnation = 1): PacketMessage {
  const addr = Uint8Array.of(10, 0, 0, index);
  return {
    kind: "alive",
    node: `m${index}`,
    incarnation,
    addr,
    port: 7946,
    meta: none,
    vsn: ourVersions,
  };
}

/** An "alive" message about a new member. */
function namedOf(node: string, index: number): AliveMessage {
  const addr = Uint8Array.of(10, 1, index >> 8, index & 255);
  return { kind: "alive", node, incarnation: 1, addr, port: 7946, meta: none, vsn: ourVersions };
}

const plainly = {
  keys: [],
  compresses: false,
  withChecksum: false,
  nonce: (length: number) => new Uint8Array(length),
};

function take(gossip: Gossip, message: PacketMessage, nowMs: number): GossipCommand[] {
  return gossip.step({ kind: "packet", from, messages: [message] }, nowMs);
}

/** The sent messages, as `kind>address`. */
function sent(commands: readonly GossipCommand[]): string[] {
  return commands.flatMap((command) =>
    command.kind === "send"
      ? [`${command.messages.map(({ message }) => message.kind).join("+")}>${command.to.address}`]
      : [],
  );
}

function timer(commands: readonly GossipCommand[], name: string): number | undefined {
  const set = commands.find((command) => command.kind === "set-timer" && command.name === name);
  return set?.kind === "set-timer" ? set.ms : undefined;
}

function seqNoIn(commands: readonly GossipCommand[]): number {
  const messages = commands.flatMap((command) => (command.kind === "send" ? command.messages : []));
  const ping = messages.map(({ message }) => message).find(({ kind }) => kind === "ping");
  assert.ok(ping?.kind === "ping");
  return ping.seqNo;
}

const probe = (gossip: Gossip, nowMs: number): GossipCommand[] =>
  gossip.step({ kind: "timer", name: "probe" }, nowMs);
const ring = (gossip: Gossip, name: string, nowMs: number): GossipCommand[] =>
  gossip.step({ kind: "timer", name }, nowMs);

describe("the prober", () => {
  it("ML-80, ML-82: pings one member in each interval, and never itself", () => {
    const commands = probe(ringOf(1), 1000);
    assert.deepEqual(sent(commands), ["ping>10.0.0.1"]);
    assert.equal(timer(commands, "probe"), 1000);
    assert.deepEqual(sent(probe(ringOf(0), 1000)), []);
  });

  it("ML-83: sends three indirect pings and one over TCP if the member does not answer", () => {
    const gossip = ringOf(5);
    probe(gossip, 1000);
    const commands = ring(gossip, "probe-no-answer", 1500);
    assert.equal(sent(commands).filter((message) => message.startsWith("indirect-ping")).length, 3);
    assert.equal(commands.filter(({ kind }) => kind === "dial").length, 1);
  });

  it("ML-84, ML-140: suspects a member that has not answered at the end of the interval, and not before", () => {
    const gossip = ringOf(1);
    assert.equal(timer(probe(gossip, 1000), "probe-deadline"), 1000);
    ring(gossip, "probe-no-answer", 1500);
    const commands = ring(gossip, "probe-deadline", 2000);
    assert.equal(gossip.members.get("m1")!.state, "suspect");
    assert.equal(timer(commands, "suspicion-m1"), 4000);
  });

  it("ML-82: sends the suspicion in the same packet as the ping of a suspect", () => {
    const gossip = ringOf(1);
    take(gossip, { kind: "suspect", node: "m1", incarnation: 1, from: "m2" }, 500);
    assert.deepEqual(sent(probe(gossip, 1000)), ["ping+suspect>10.0.0.1"]);
  });

  it("ML-84, ML-141: accepts an answer over TCP alone, and logs that once until UDP works", () => {
    const gossip = ringOf(1);
    const once = (nowMs: number): number => {
      const seqNo = seqNoIn(probe(gossip, nowMs));
      ring(gossip, "probe-no-answer", nowMs + 500);
      const message = { kind: "ack", seqNo } as const;
      gossip.step({ kind: "stream-answer", stream: `probe-${seqNo}`, message }, nowMs + 600);
      return ring(gossip, "probe-deadline", nowMs + 1000).filter(({ kind }) => kind === "log")
        .length;
    };
    assert.deepEqual([once(1000), once(3000), once(5000)], [1, 0, 0]);
    assert.equal(gossip.members.get("m1")!.state, "alive");
    take(gossip, { kind: "ack", seqNo: seqNoIn(probe(gossip, 7000)) }, 7001);
    assert.equal(once(9000), 1);
  });

  it("ML-88, ML-89: ends a probe only by the ack with its number; a nack improves the health score, silence lowers it", () => {
    const gossip = ringOf(5);
    const seqNo = seqNoIn(probe(gossip, 1000));
    take(gossip, { kind: "ack", seqNo: seqNo + 1 }, 1001);
    ring(gossip, "probe-no-answer", 1500);
    for (let count = 0; count < 2; count++) take(gossip, { kind: "nack", seqNo }, 1800);
    ring(gossip, "probe-deadline", 2000);
    assert.equal(gossip.awareness, 1);
    assert.equal(timer(probe(gossip, 3000), "probe-deadline"), 2000);
  });

  it("ML-85: sends the indirect pings at once if the kernel refuses the packet", () => {
    const gossip = ringOf(3);
    const [ping] = probe(gossip, 1000).filter((command) => command.kind === "send");
    assert.ok(ping?.kind === "send");
    const commands = gossip.step({ kind: "send-failed", to: ping.to }, 1001);
    assert.equal(sent(commands).filter((message) => message.startsWith("indirect-ping")).length, 2);
  });

  it("suspects no member if its first timer was late and its last one is in time", () => {
    const gossip = ringOf(1);
    probe(gossip, 1000);
    ring(gossip, "probe-no-answer", 1990);
    ring(gossip, "probe-deadline", 2000);
    assert.equal(gossip.members.get("m1")!.state, "alive");
  });

  it("suspects no member if its own timer is late, as it did not run itself", () => {
    const gossip = ringOf(1);
    probe(gossip, 1000);
    ring(gossip, "probe-deadline", 4000);
    assert.equal(gossip.members.get("m1")!.state, "alive");
    assert.equal(gossip.awareness, 1);
  });
});

describe("gossip answers", () => {
  it("ML-86: a ping at the address that it contains, and not a ping for another name", () => {
    const source = { sourceAddr: Uint8Array.of(10, 9, 9, 9), sourcePort: 7947, sourceNode: "m1" };
    const ping = { kind: "ping", seqNo: 9, node: "self" } as const;
    assert.deepEqual(sent(take(ringOf(1), { ...ping, ...source }, 1)), ["ack>10.9.9.9"]);
    assert.deepEqual(sent(take(ringOf(1), ping, 1)), ["ack>10.0.0.1"]);
    assert.deepEqual(sent(take(ringOf(1), { ...ping, node: "else" }, 1)), []);
  });

  it("ML-87, ML-176: a request for an indirect ping with the ack, or with a nack", () => {
    const asked = {
      kind: "indirect-ping",
      seqNo: 77,
      target: Uint8Array.of(10, 0, 0, 2),
      port: 0,
      node: "m2",
      nack: true,
    } as const;
    const gossip = ringOf(2);
    const commands = take(gossip, asked, 1);
    assert.deepEqual(sent(commands), ["ping>10.0.0.2"]);
    const seqNo = seqNoIn(commands);
    assert.equal(timer(commands, `relay-${seqNo}`), 500);
    const [ack] = take(gossip, { kind: "ack", seqNo }, 2).filter(
      (command) => command.kind === "send",
    );
    assert.ok(
      ack?.kind === "send" &&
        ack.messages[0]!.message.kind === "ack" &&
        ack.messages[0]!.message.seqNo === 77,
    );
    const other = seqNoIn(take(gossip, asked, 3));
    assert.deepEqual(sent(ring(gossip, `relay-${other}`, 503)), ["nack>10.0.0.1"]);
  });

  it("a report about an old incarnation of this speaker with the newer one", () => {
    const gossip = ringOf(1);
    take(gossip, { kind: "suspect", node: "self", incarnation: 1, from: "m1" }, 1);
    const commands = take(gossip, { kind: "suspect", node: "self", incarnation: 1, from: "m1" }, 2);
    assert.deepEqual(sent(commands), ["alive>10.0.0.1"]);
    assert.equal(gossip.self!.incarnation, 2);
  });

  it("with a warning if a member counts this speaker as dead, but not if that is about an earlier process", () => {
    const levelsFor = (reportedBy: string): string[] => {
      const report = { kind: "dead", node: "self", incarnation: 1, from: reportedBy } as const;
      const commands = take(ringOf(1), report, 1000);
      return commands.flatMap((command) => (command.kind === "log" ? command.level : []));
    };
    assert.deepEqual(levelsFor("m1"), ["warn"]);
    assert.deepEqual(levelsFor("self"), ["info"]);
  });
});

describe("gossip", () => {
  it("ML-90, ML-94: sends one packet to up to three members at a time, and nothing if there is no message", () => {
    const gossip = ringOf(5);
    assert.deepEqual(sent(ring(gossip, "gossip", 1000)), []);
    take(gossip, aliveOf(1, 2), 1000);
    take(gossip, aliveOf(2, 2), 1000);
    const packets = sent(ring(gossip, "gossip", 1200));
    assert.equal(packets.length, 3);
    assert.ok(packets.every((packet) => packet.startsWith("alive+alive>")));
  });

  it("ML-95: has no queue for received messages that could be full, and answers a ping behind them at once", () => {
    const gossip = ringOf(1);
    const added = Array.from({ length: 3000 }, (_, index) => namedOf(`n${index}`, index));
    const messages: PacketMessage[] = [...added, { kind: "ping", seqNo: 5, node: "self" }];
    const commands = gossip.step({ kind: "packet", from, messages }, 1);
    assert.equal(gossip.members.size, 2 + added.length);
    const acks = sent(commands).filter((message) => message.startsWith("ack"));
    assert.equal(acks.length, 1);
  });

  it("ML-177: keeps packets below 1400 bytes before encryption and checksum", () => {
    const gossip = ringOf(5);
    for (let index = 0; index < 200; index++) {
      take(gossip, { ...namedOf(`n${index}`, index), meta: new Uint8Array(index) }, 1);
    }
    const commands = [...ring(gossip, "gossip", 1000), ...probe(gossip, 1000)];
    const sizes = commands.flatMap((command) =>
      command.kind === "send"
        ? [
            encodePacket(
              command.messages.map(({ bytes }) => bytes),
              plainly,
            )[0]!.length,
          ]
        : [],
    );
    assert.equal(sizes.length, 4);
    assert.ok(
      sizes.every((size) => size > 1200 && size <= 1400),
      sizes.join(" "),
    );
  });

  it("ML-90: sends messages to a dead member for 30 s, and none to one that left", () => {
    const gossip = ringOf(1);
    take(gossip, { kind: "dead", node: "m1", incarnation: 1, from: "m9" }, 1000);
    assert.deepEqual(sent(ring(gossip, "gossip", 1200)), ["dead>10.0.0.1"]);
    assert.deepEqual(sent(ring(gossip, "gossip", 31_500)), []);
    const other = ringOf(1);
    take(other, { kind: "dead", node: "m1", incarnation: 1, from: "m1" }, 1000);
    assert.deepEqual(sent(ring(other, "gossip", 1200)), []);
  });

  it("ML-107, ML-140: declares a member dead at the end of a suspicion, and waits for the rest if a timer is early", () => {
    const gossip = ringOf(1);
    take(gossip, { kind: "suspect", node: "m1", incarnation: 1, from: "m2" }, 1000);
    const early = ring(gossip, "suspicion-m1", 4990);
    assert.equal(timer(early, "suspicion-m1"), 10);
    ring(gossip, "suspicion-m1", 5000);
    assert.equal(gossip.members.get("m1")!.state, "dead");
  });

  it("ML-142, ML-143: can decide in 400 ms with fast settings, and a member that answers in time stays alive", () => {
    const fast = {
      ...lanTimings,
      probeIntervalMs: 200,
      probeTimeoutMs: 80,
      suspicionMult: 2,
      gossipIntervalMs: 50,
    };
    const gossip = ringOf(5, fast);
    const commands = take(
      gossip,
      { kind: "suspect", node: "m1", incarnation: 1, from: "m2" },
      1000,
    );
    assert.equal(timer(commands, "suspicion-m1"), 400);
    take(gossip, aliveOf(1, 2), 1300);
    ring(gossip, "suspicion-m1", 1400);
    assert.equal(gossip.members.get("m1")!.state, "alive");
  });

  it("ML-108: informs all members at once that this speaker leaves, and again by gossip", () => {
    const gossip = ringOf(2);
    const commands = gossip.step({ kind: "leave" }, 1000);
    assert.deepEqual(sent(commands), ["dead>10.0.0.1", "dead>10.0.0.2"]);
    assert.equal(timer(commands, "leave"), 1000);
    const rounds = [1200, 1400].map((nowMs) => ring(gossip, "gossip", nowMs));
    assert.ok(rounds[1]!.some(({ kind }) => kind === "departed"));
    assert.ok(
      ringOf(0)
        .step({ kind: "leave" }, 1)
        .some(({ kind }) => kind === "departed"),
    );
  });

  it("ML-110: exchanges tables with one living member at a time", () => {
    const commands = ring(ringOf(3), "push-pull", 30_000);
    assert.equal(commands.filter(({ kind }) => kind === "dial").length, 1);
    assert.equal(timer(commands, "push-pull"), 30_000);
  });
});

describe("an extra exchange of tables", () => {
  const dialled = (gossip: Gossip, last: number): string[] =>
    gossip
      .exchange({ address: `10.0.0.${last}`, port: 7946 })
      .flatMap((command) => (command.kind === "dial" ? [command.stream] : []));

  it("ML-110: is not repeated with the same address before it has ended", () => {
    const gossip = ringOf(2);
    const [stream] = dialled(gossip, 1);
    assert.ok(stream !== undefined);
    assert.deepEqual(dialled(gossip, 1), []);
    assert.equal(dialled(gossip, 2).length, 1);
    gossip.step({ kind: "stream-failed", stream, error: "no answer" }, 2);
    assert.equal(dialled(gossip, 1).length, 1);
  });

  it("ML-110: is refused if sixteen are open; those of a join do not count", () => {
    const gossip = ringOf(2);
    const addresses = Array.from({ length: 20 }, (_, last): SocketAddress => ({
      address: `10.0.0.${last}`,
      port: 7946,
    }));
    gossip.step({ kind: "join", addresses }, 1);
    const streams = addresses.flatMap((_, last) => dialled(gossip, last));
    assert.equal(streams.length, 16);
    gossip.step({ kind: "stream-failed", stream: streams[0]!, error: "no answer" }, 2);
    assert.equal(dialled(gossip, 100).length, 1);
    assert.equal(dialled(gossip, 101).length, 0);
  });
});

describe("a join", () => {
  const addresses = [1, 2, 3].map((last): SocketAddress => ({
    address: `10.0.0.${last}`,
    port: 7946,
  }));

  it("ML-154: exchanges tables with a few addresses at the same time, while MetalLB does so one by one", () => {
    const dials = ringOf(0)
      .step({ kind: "join", addresses }, 1)
      .filter((command) => command.kind === "dial");
    assert.deepEqual(
      dials.map(({ to }) => to),
      addresses,
    );
    for (const { message, timeoutMs } of dials) {
      assert.ok(message.kind === "push-pull" && message.isJoin);
      assert.equal(timeoutMs, lanTimings.tcpTimeoutMs);
    }
  });

  it("ML-154: succeeds if one address answers, and reports both numbers once all are tried", () => {
    const gossip = ringOf(0);
    const [a, b, c] = gossip
      .step({ kind: "join", addresses }, 1)
      .filter((command) => command.kind === "dial");
    const error = "no answer";
    assert.deepEqual(gossip.step({ kind: "stream-failed", stream: a!.stream, error }, 2), []);
    const message = ownState(ringOf(1).members.values(), true);
    gossip.step({ kind: "stream-answer", stream: b!.stream, message }, 3);
    assert.ok(gossip.members.has("m1"));
    const [joined] = gossip.step({ kind: "stream-failed", stream: c!.stream, error }, 4);
    const failed = [addresses[0], addresses[2]].map((to) => ({ to, error }));
    assert.deepEqual(joined, { kind: "joined", reached: 1, failed });
  });

  it("ML-154: fails for an address that answers with an ack, and still ends", () => {
    const gossip = ringOf(0);
    const [dial] = gossip
      .step({ kind: "join", addresses: addresses.slice(0, 1) }, 1)
      .filter((command) => command.kind === "dial");
    const message = { kind: "ack", seqNo: 1 } as const;
    const [joined] = gossip.step({ kind: "stream-answer", stream: dial!.stream, message }, 2);
    const failed = [{ to: addresses[0], error: "answered with ack" }];
    assert.deepEqual(joined, { kind: "joined", reached: 0, failed });
  });

  it("ML-104, ML-105: refutes directly to each member in whose table this speaker is dead or has left", () => {
    const gossip = ringOf(0);
    const dials = gossip
      .step({ kind: "join", addresses }, 1)
      .filter((command) => command.kind === "dial");
    const [self, ...others] = ownState([...ringOf(1).members.values()], true).nodes;
    const table = (state: number) =>
      ({
        kind: "push-pull",
        isJoin: true,
        nodes: [{ ...self!, state }, ...others],
        userState: none,
      }) as const;
    const answers = [3, 2, 0].map((state, at) =>
      gossip.step({ kind: "stream-answer", stream: dials[at]!.stream, message: table(state) }, 2),
    );
    assert.deepEqual(answers.map(sent), [["alive>10.0.0.1"], ["alive>10.0.0.2"], []]);
    assert.equal(gossip.self!.incarnation, 2);
  });

  describe("of many addresses", () => {
    const many = Array.from({ length: 100 }, (_, at) => ({
      address: `10.0.0.${at + 1}`,
      port: 7946,
    }));
    const dialsIn = (commands: readonly GossipCommand[]) =>
      commands.filter((command) => command.kind === "dial");

    it("ML-154: dials eight, and sends one datagram to each other member of the first table", () => {
      const gossip = ringOf(0);
      const dials = dialsIn(gossip.step({ kind: "join", addresses: many }, 1));
      assert.equal(dials.length, 8);
      const message = ownState(ringOf(100).members.values(), true);
      const commands = dials.flatMap(({ stream }) =>
        gossip.step({ kind: "stream-answer", stream, message }, 2),
      );
      const others = many.filter((address) => !dials.some(({ to }) => to === address));
      assert.deepEqual(
        sent(commands),
        others.map(({ address }) => `alive>${address}`),
      );
      assert.deepEqual(dialsIn(commands), []);
      assert.deepEqual(commands.at(-1), { kind: "joined", reached: 100, failed: [] });
    });

    it("ML-154: dials all in growing waves while none answers, and does not wait for a timeout", () => {
      const gossip = ringOf(0);
      const waves = [gossip.step({ kind: "join", addresses: many }, 0)];
      while (timer(waves.at(-1)!, "join-wave-0") === 200)
        waves.push(ring(gossip, "join-wave-0", 200 * waves.length));
      assert.deepEqual(
        waves.map((wave) => dialsIn(wave).length),
        [8, 8, 16, 32, 36],
      );
      assert.deepEqual(new Set(dialsIn(waves.flat()).map(({ to }) => to)), new Set(many));
    });

    it("ML-154: dials the addresses that the first tables lack, and reports those that fail", () => {
      const gossip = ringOf(0);
      const message = ownState(ringOf(80).members.values(), true);
      const commands = gossip.step({ kind: "join", addresses: many }, 1);
      for (const command of commands) {
        if (command.kind !== "dial") continue;
        const { stream, to } = command;
        const answer = { kind: "stream-answer", stream, message } as const;
        const failure = { kind: "stream-failed", stream, error: "refused" } as const;
        commands.push(...gossip.step(many.indexOf(to) < 80 ? answer : failure, 2));
      }
      const joined = commands.filter((command) => command.kind === "joined");
      assert.deepEqual(
        joined.map(({ reached, failed }) => [reached, failed.length]),
        [[80, 20]],
      );
    });
  });

  it("ML-154: without addresses ends at once", () => {
    const [joined] = ringOf(0).step({ kind: "join", addresses: [] }, 1);
    assert.deepEqual(joined, { kind: "joined", reached: 0, failed: [] });
  });
});
