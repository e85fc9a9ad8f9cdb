import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kernelDropReasons } from "./drop-reasons.ts";
import { helper } from "./kernel-interface.ts";
import { mapShapes } from "./map-layout.ts";
import { responderProgram } from "./responder-program.ts";

const maps = { interfaces: 11, ipv4: 12, ipv6: 13, senders: 14, drops: 15, heartbeat: 16 };
const limitNs = 3_000_000_000n;
const program = Buffer.from(responderProgram({ maps, heartbeatLimitNs: limitNs }));

interface Slot {
  readonly opcode: number;
  readonly source: number;
  readonly offset: number;
  readonly immediate: number;
  /** The second slot of a wide instruction. */
  readonly next: number;
}

/** The decoded program: instructions by their first slot. */
function slots(): Map<number, Slot> {
  const found = new Map<number, Slot>();
  for (let at = 0; at < program.length;) {
    const opcode = program.readUInt8(at);
    const isWide = opcode === 0x18;
    found.set(at / 8, {
      opcode,
      source: program.readUInt8(at + 1) >> 4,
      offset: program.readInt16LE(at + 2),
      immediate: program.readInt32LE(at + 4),
      next: isWide ? program.readInt32LE(at + 12) : 0,
    });
    at += isWide ? 16 : 8;
  }
  return found;
}

const all = [...slots().values()];

describe("the program that answers in the kernel", () => {
  it("calls only the helper functions that it needs", () => {
    const called = all.filter(({ opcode }) => opcode === 0x85).map(({ immediate }) => immediate);
    const allowed: number[] = Object.values(helper);
    assert.deepEqual(
      [...new Set(called)].sort((a, b) => a - b),
      allowed,
    );
  });

  it("uses all its maps, and the limit for the heartbeat", () => {
    const wide = all.filter(({ opcode }) => opcode === 0x18);
    const used = wide.filter(({ source }) => source !== 0).map(({ immediate }) => immediate);
    assert.deepEqual([...new Set(used)].sort(), Object.values(maps));
    const numbers = wide.filter(({ source }) => source === 0);
    assert.equal(numbers.length, 2);
    for (const { immediate, next } of numbers) {
      assert.equal((BigInt(next) << 32n) | BigInt(immediate >>> 0), limitNs);
    }
  });

  it("jumps only forward, and only to instructions", () => {
    const places = slots();
    for (const [slot, { opcode, offset }] of places) {
      const isJump = (opcode & 0x07) === 0x05 && opcode !== 0x85 && opcode !== 0x95;
      if (!isJump) continue;
      assert.ok(offset >= 0 && places.has(slot + 1 + offset), `slot ${slot}`);
    }
  });

  it("changes packets only by helper functions, so others stay as they are", () => {
    // A store through another register than r10 could change a packet. All stores go to the stack.
    for (const [slot, { opcode }] of slots()) {
      const isStore = (opcode & 0x07) === 0x02 || (opcode & 0xe7) === 0x63;
      if (isStore) assert.equal(program.readUInt8(slot * 8 + 1) & 0x0f, 10, `slot ${slot}`);
    }
  });

  it("has a counter for every reason", () => {
    assert.equal(mapShapes.drops.valueBytes, kernelDropReasons.length * 8);
    assert.equal(new Set(kernelDropReasons).size, kernelDropReasons.length);
  });

  it("has little cost for other packets, which run only its first five instructions", () => {
    assert.ok(program.length / 8 < 500, `${program.length / 8} slots`);
    const [description, protocol, isArp, isIpv6, pass] = all;
    assert.deepEqual(
      [description, protocol, isArp, isIpv6, pass].map((step) => step?.opcode),
      [0xbf, 0x61, 0x15, 0x15, 0x05],
    );
    const result = slots().get(4 + 1 + (pass?.offset ?? 0));
    assert.deepEqual([result?.opcode, result?.immediate], [0xb7, -1]);
  });
});
