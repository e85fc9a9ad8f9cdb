/** Packets byte for byte, and two sessions that talk over a line that can fail. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { type ControlPacket, decodeControlPacket, encodeControlPacket } from "./control-packet.ts";
import { decodeEchoFrame, encodeEchoFrame } from "./echo-packet.ts";
import { type BfdCommand, type BfdOptions, BfdSession, type BfdSettings } from "./session.ts";

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const packet: ControlPacket = {
  state: "down",
  diagnostic: 0,
  isPoll: false,
  isFinal: false,
  detectMultiplier: 3,
  myDiscriminator: 1,
  yourDiscriminator: 0,
  desiredMinTx: 1_000_000,
  requiredMinRx: 300_000,
  requiredMinEchoRx: 0,
};

describe("BFD packets", () => {
  for (const [name, change, bytes] of [
    ["E39", {}, "2040031800000001 00000000 000f4240 000493e0 00000000"],
    [
      "E40",
      { state: "init", yourDiscriminator: 42 },
      "2080031800000001 0000002a 000f4240 000493e0 00000000",
    ],
    [
      "E41",
      { state: "up", isPoll: true, yourDiscriminator: 42, desiredMinTx: 300_000 },
      "20e0031800000001 0000002a 000493e0 000493e0 00000000",
    ],
    ["E44", { diagnostic: 1 }, "2140031800000001 00000000 000f4240 000493e0 00000000"],
    [
      "E46",
      { state: "admin-down", diagnostic: 7, yourDiscriminator: 42 },
      "2700031800000001 0000002a 000f4240 000493e0 00000000",
    ],
  ] as const) {
    it(`BFD-9: ${name} is written and read`, () => {
      const wanted = { ...packet, ...change };
      assert.equal(hex(encodeControlPacket(wanted)), bytes.replaceAll(" ", ""));
      assert.deepEqual(decodeControlPacket(encodeControlPacket(wanted)), wanted);
    });
  }

  it("BFD-15: what cannot be right is dropped, and nothing throws", () => {
    const good = encodeControlPacket(packet);
    const change = (at: number, value: number) =>
      decodeControlPacket(good.map((byte, index) => (index === at ? value : byte)));
    for (const [at, value] of [
      [0, 0x40],
      [1, 0x44],
      [1, 0x41],
      [1, 0xc0],
      [2, 0],
      [3, 23],
      [3, 25],
      [7, 0],
    ] as const) {
      assert.equal(change(at, value), undefined, `byte ${at}`);
    }
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 30 }), (bytes) => void decodeControlPacket(bytes)),
    );
  });
});

describe("a BFD session that is up", () => {
  const up = (more: Partial<BfdSettings> = {}) => {
    const settings = { receiveMs: 300, transmitMs: 300, detectMultiplier: 3, isPassive: false };
    const session = new BfdSession({ ...settings, ...more, discriminator: 7, random: () => 0.5 });
    session.step({ kind: "received", packet: { ...packet, state: "init", yourDiscriminator: 7 } });
    return session;
  };
  const packetsOf = (commands: readonly BfdCommand[]) =>
    commands.flatMap((command) =>
      command.kind === "send" ? (decodeControlPacket(command.bytes) ?? []) : [],
    );

  it("BFD-17: sends AdminDown three times at once when it stops", () => {
    const states = packetsOf(up().step({ kind: "stop" })).map(({ state }) => state);
    assert.deepEqual(states, ["admin-down", "admin-down", "admin-down"]);
  });

  it("BFD-21: invites no more echo packets after the router has missed them, unless echoMode asks for them", () => {
    const invitedAfter = (diagnostic: number, more: Partial<BfdSettings> = {}) => {
      const session = up({ returnedEchoMs: 50, ...more });
      const commands = session.step({ kind: "received", packet: { ...packet, diagnostic } });
      return packetsOf(commands).at(-1)?.requiredMinEchoRx;
    };
    assert.deepEqual(
      [invitedAfter(2), invitedAfter(1), invitedAfter(2, { echoMs: 50 })],
      [0, 50_000, 50_000],
    );
  });
});

/** Two ends of a line, with one clock. */
function line(more: [Partial<BfdOptions>, Partial<BfdOptions>] = [{}, {}]) {
  const options = { receiveMs: 300, transmitMs: 300, detectMultiplier: 3, isPassive: false };
  const random = () => 0.5;
  const ends = more.map((overrides, index) => ({
    session: new BfdSession({ ...options, discriminator: index + 1, random, ...overrides }),
    timers: new Map<string, number>(),
    changes: [] as string[],
    sent: 0,
    failures: 0,
    echoes: 0,
    missing: 0,
  }));
  let nowMs = 0;
  let isCut = false;
  let isLost = (_sent: number): boolean => false;
  const arrives = (sent: number): boolean => !isCut && !isLost(sent);
  let returnsEchoes = true;
  const run = (at: number, commands: readonly BfdCommand[]): void => {
    const end = ends[at]!;
    for (const command of commands) {
      if (command.kind === "set-timer") end.timers.set(command.name, nowMs + command.ms);
      else if (command.kind === "cancel-timer") end.timers.delete(command.name);
      else if (command.kind === "state") {
        end.changes.push(`${command.state} ${command.diagnostic}`);
        end.failures += Number(command.isFailure);
      } else if (command.kind === "send-echo") {
        end.echoes += 1;
        if (!isCut && returnsEchoes) echoed.push(at);
      } else if (command.kind === "echo-missing") end.missing += 1;
      else if (command.kind === "send") {
        end.sent += 1;
        const read = decodeControlPacket(command.bytes);
        if (read && arrives(end.sent)) queue.push([1 - at, read]);
      }
    }
  };
  const queue: [number, ControlPacket][] = [];
  /** Ends whose echo packet is on its way back. */
  const echoed: number[] = [];
  const deliver = (): void => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
      run(next[0], ends[next[0]]!.session.step({ kind: "received", packet: next[1] }));
    }
    for (const at of echoed.splice(0)) run(at, ends[at]!.session.step({ kind: "echoed" }));
  };
  const pass = (ms: number): void => {
    const untilMs = nowMs + ms;
    for (;;) {
      const all = ends.flatMap(({ timers }, at) =>
        [...timers].map(([name, due]) => ({ at, name, due })),
      );
      const next = all.sort((a, b) => a.due - b.due)[0];
      if (next === undefined || next.due > untilMs) break;
      nowMs = next.due;
      ends[next.at]!.timers.delete(next.name);
      run(next.at, ends[next.at]!.session.step({ kind: next.name as "transmit" }));
      deliver();
    }
    nowMs = untilMs;
  };
  const start = (): void => {
    ends.forEach(({ session }, at) => run(at, session.step({ kind: "start" })));
    deliver();
  };
  const stop = (at: number): void => {
    run(at, ends[at]!.session.step({ kind: "stop" }));
    deliver();
  };
  const change = (at: number, settings: BfdSettings): void => {
    run(at, ends[at]!.session.step({ kind: "settings", settings }));
    deliver();
  };
  return {
    ends,
    pass,
    start,
    stop,
    change,
    cut: (cut: boolean) => (isCut = cut),
    lose: (which: typeof isLost) => (isLost = which),
    returnEchoes: (isOn: boolean) => (returnsEchoes = isOn),
  };
}

describe("a BFD session", () => {
  it("BFD-10, BFD-11, BFD-12: comes up slowly, then sends as often as both agreed", () => {
    const { ends, pass, start } = line([{}, { receiveMs: 500 }]);
    start();
    pass(3000);
    assert.deepEqual(
      ends.map(({ changes }) => changes.at(-1)),
      ["up 0", "up 0"],
    );
    const before = ends.map(({ sent }) => sent);
    pass(10_000);
    const counts = ends.map(({ sent }, at) => sent - before[at]!);
    // 500 ms and 300 ms, each an eighth less.
    assert.ok(Math.abs(counts[0]! - 22) <= 2 && Math.abs(counts[1]! - 38) <= 2, counts.join());
  });

  it("BFD-11: sends faster as soon as the peer, which wanted few packets until then, asks for it", () => {
    const options = { discriminator: 7, detectMultiplier: 3, isPassive: false, random: () => 0 };
    const session = new BfdSession({ ...options, receiveMs: 60, transmitMs: 60 });
    const hear = (more: Partial<ControlPacket>): number[] =>
      session
        .step({ kind: "received", packet: { ...packet, yourDiscriminator: 7, ...more } })
        .flatMap((command) =>
          command.kind === "set-timer" && command.name === "transmit" ? command.ms : [],
        );
    session.step({ kind: "start" });
    hear({ requiredMinRx: 1_000_000 });
    assert.deepEqual(hear({ state: "init", requiredMinRx: 1_000_000 }), [1000]);
    assert.deepEqual(hear({ state: "up", isPoll: true, requiredMinRx: 60_000 }), [60]);
    assert.deepEqual(hear({ state: "up", requiredMinRx: 60_000 }), []);
    hear({ state: "up", requiredMinRx: 0 });
    assert.deepEqual(hear({ state: "up", requiredMinRx: 60_000 }), [60]);
  });

  it("BFD-13: goes down after the detection time without a packet, and up again", () => {
    const { ends, pass, start, cut } = line();
    start();
    pass(3000);
    cut(true);
    pass(800);
    assert.equal(ends[0]!.session.state, "up");
    pass(200);
    assert.equal(ends[0]!.changes.at(-1), "down 1");
    cut(false);
    pass(4000);
    assert.deepEqual(
      ends.map(({ session }) => session.state),
      ["up", "up"],
    );
  });

  it("BFD-13: stays up on a link that loses two packets of three, and recovers from any loss", () => {
    const steady = line();
    steady.start();
    steady.pass(5000);
    steady.lose((sent) => sent % 3 !== 0);
    steady.pass(600_000);
    assert.deepEqual(
      steady.ends.map(({ failures }) => failures),
      [0, 0],
    );
    const recovers = fc.property(fc.array(fc.boolean(), { minLength: 200 }), (losses) => {
      const { start, pass, lose, ends } = line();
      const left = [...losses];
      lose(() => left.pop() ?? false);
      start();
      pass(300_000);
      assert.deepEqual(
        ends.map(({ session }) => session.state),
        ["up", "up"],
      );
    });
    fc.assert(recovers, { seed: 1, numRuns: 50 });
  });

  it("BFD-14: a passive end says nothing before the other does", () => {
    const both = line([{ isPassive: true }, { isPassive: true }]);
    both.start();
    both.pass(10_000);
    assert.deepEqual(
      both.ends.map(({ sent }) => sent),
      [0, 0],
    );
    const link = line([{ isPassive: true }, {}]);
    link.start();
    link.pass(4000);
    assert.equal(link.ends[0]!.session.state, "up");
  });

  it("BFD-17: an end that stops says so", () => {
    const { ends, pass, start, stop } = line();
    start();
    pass(3000);
    stop(0);
    assert.equal(ends[1]!.changes.at(-1), "down 3");
    pass(5000);
    assert.equal(ends[0]!.session.state, "admin-down");
  });

  it("BFD-16: only a peer that was there, and does not switch BFD off itself, has failed", () => {
    const { ends, pass, start, stop, cut } = line();
    start();
    pass(3000);
    cut(true);
    pass(2000);
    assert.deepEqual([ends[0]!.failures, ends[1]!.failures], [1, 1]);
    cut(false);
    pass(4000);
    stop(0);
    assert.deepEqual([ends[1]!.session.state, ends[1]!.failures], ["down", 1]);
  });

  const slow = { receiveMs: 2000, transmitMs: 2000, detectMultiplier: 3, isPassive: false };
  const fast = { ...slow, receiveMs: 20, transmitMs: 20 };

  it("BFD-20: takes other intervals by a Poll sequence, and stays up", () => {
    const { ends, pass, start, change } = line([fast, { receiveMs: 10, transmitMs: 10 }]);
    start();
    pass(5000);
    for (const settings of [slow, fast, slow, fast]) {
      change(0, settings);
      pass(20_000);
      const before = ends[0]!.sent;
      pass(10_000);
      const perSecond = (ends[0]!.sent - before) / 10;
      const wanted = 1000 / (settings.transmitMs * 0.875);
      assert.ok(Math.abs(perSecond - wanted) < 0.2 * wanted, `${perSecond}, not ${wanted}`);
    }
    assert.deepEqual(
      ends.map(({ changes, failures }) => [changes.at(-1), failures]),
      [
        ["up 0", 0],
        ["up 0", 0],
      ],
    );
  });

  it("BFD-20: sends no slower, and waits no shorter, before the peer has answered the Poll", () => {
    const session = new BfdSession({ ...fast, discriminator: 7, random: () => 0 });
    const times = (commands: readonly BfdCommand[]) =>
      Object.fromEntries(
        commands.flatMap((command) =>
          command.kind === "set-timer" ? [[command.name, command.ms]] : [],
        ),
      );
    const up = { ...packet, yourDiscriminator: 7, requiredMinRx: 20_000, desiredMinTx: 20_000 };
    const hear = (more: Partial<ControlPacket>) =>
      times(session.step({ kind: "received", packet: { ...up, ...more } }));
    session.step({ kind: "start" });
    hear({ state: "init" });
    hear({ state: "up", isFinal: true });
    assert.deepEqual(times(session.step({ kind: "settings", settings: slow })), { transmit: 20 });
    assert.deepEqual(hear({ state: "up", isFinal: true }), { silence: 6000, transmit: 2000 });
    assert.deepEqual(times(session.step({ kind: "settings", settings: fast })), { transmit: 20 });
    assert.deepEqual(hear({ state: "up" }), { silence: 6000 });
    assert.deepEqual(hear({ state: "up", isFinal: true }), { silence: 60 });
  });

  it("BFD-18: echo packets find a line that only takes control packets", () => {
    const echo = { echoMs: 50, returnedEchoMs: 50 };
    const { ends, pass, start, returnEchoes } = line([echo, { returnedEchoMs: 100 }]);
    start();
    pass(5000);
    const [before, other] = ends.map(({ echoes }) => echoes);
    pass(10_000);
    // The peer wants at most one in 100 ms, and sends none itself.
    assert.ok(Math.abs(ends[0]!.echoes - before! - 114) < 5, String(ends[0]!.echoes - before!));
    assert.equal(other, 0);
    returnEchoes(false);
    pass(350);
    assert.ok(ends[0]!.changes.includes("down 2"));
    assert.equal(ends[0]!.failures, 1);
  });

  it("BFD-18: a peer that never returned an echo packet is reported, and stays up", () => {
    const { ends, pass, start, returnEchoes } = line([{ echoMs: 50 }, { returnedEchoMs: 50 }]);
    returnEchoes(false);
    start();
    pass(60_000);
    assert.deepEqual([ends[0]!.missing, ends[0]!.failures], [1, 0]);
    assert.equal(ends[0]!.session.state, "up");
  });
});

describe("BFD's echo packets", () => {
  it("BFD-18: go to the peer's hardware address, and to the own IP address", () => {
    const bytes = (text: string) => new Uint8Array(Buffer.from(text.replaceAll(" ", ""), "hex"));
    const frame = encodeEchoFrame({
      sourceMac: bytes("020000000001"),
      peerMac: bytes("020000000002"),
      address: bytes("0a63000a"),
      discriminator: 42,
    });
    const header = "45c0 0020 0000 0000 ff11 a633 0a63000a 0a63000a";
    const rest = "0ec9 0ec9 000c 0000 0000002a";
    assert.equal(
      hex(frame),
      `020000000002 020000000001 0800 ${header} ${rest}`.replaceAll(" ", ""),
    );
    assert.equal(decodeEchoFrame(frame), 42);
    assert.equal(decodeEchoFrame(frame.subarray(0, 45)), undefined);
  });

  it("BFD-16: a peer that only begins its session anew is no failure of the path", () => {
    for (const [diagnostic, isFailure] of [
      [3, false],
      [1, true],
    ] as const) {
      const options = { receiveMs: 300, transmitMs: 300, detectMultiplier: 3, isPassive: false };
      const session = new BfdSession({ ...options, discriminator: 7, random: () => 0.5 });
      const receive = (change: Partial<ControlPacket>) =>
        session.step({ kind: "received", packet: { ...packet, yourDiscriminator: 7, ...change } });
      receive({ state: "init" });
      assert.equal(session.state, "up");
      const change = receive({ state: "down", diagnostic }).find(({ kind }) => kind === "state");
      assert.deepEqual(change, { kind: "state", state: "down", diagnostic: 3, isFailure });
    }
  });
});
