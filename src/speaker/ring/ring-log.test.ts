import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MissedSpeakers, PauseLog } from "./ring-log.ts";

const joins = (reached: number, ...missed: string[][]) => {
  const speakers = new MissedSpeakers();
  return missed.map((addresses) => speakers.levelOf(addresses, reached));
};
const others = ["192.0.2.1", "192.0.2.2"];

describe("log level for speakers that a join did not reach", () => {
  it("is a warning once, and only if no speaker was reached for longer than an installation takes", () => {
    const levels = joins(0, ...Array.from({ length: 7 }, () => others));
    assert.deepEqual(levels, ["info", "debug", "debug", "debug", "warn", "debug", "debug"]);
  });

  it("is no warning while other speakers are reached", () => {
    assert.ok(!joins(1, ...Array.from({ length: 7 }, () => others)).includes("warn"));
  });

  it("starts again when other speakers are missing", () => {
    assert.deepEqual(joins(0, others, others, [], others), ["info", "debug", "info", "info"]);
  });
});

describe("PauseLog", () => {
  it("reports the first pause at once, and later ones together once a minute", () => {
    const log = new PauseLog();
    assert.deepEqual(log.take(120.4, 0), { times: 1, longestMs: 120 });
    for (let at = 1; at < 60; at++) assert.equal(log.take(100 + at, at * 1000), undefined);
    assert.deepEqual(log.take(110, 60_000), { times: 60, longestMs: 159 });
    assert.equal(log.take(110, 61_000), undefined);
  });
});
