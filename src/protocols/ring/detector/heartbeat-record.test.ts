import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { AckTimes } from "./ack-times.ts";
import {
  withNewSequence,
  firstHeartbeat,
  minSilenceLimitMs,
  silenceLimitMs,
  withHeartbeat,
} from "./heartbeat-record.ts";

const heartbeatMs = 100;

describe("the record of a member's heartbeats", () => {
  it("takes a long silence for an outage, which does not raise the silence limit", () => {
    let record = firstHeartbeat(heartbeatMs, 1, heartbeatMs);
    for (let seq = 2; seq <= 50; seq++) record = withHeartbeat(record, seq, seq * heartbeatMs);
    // The member was cut off for a second, and paused for another.
    record = withHeartbeat(record, 60, 6000);
    record = withHeartbeat(record, 61, 7100);
    assert.equal(silenceLimitMs(record), minSilenceLimitMs(heartbeatMs));
  });

  it("keeps the measured loss when the member begins a new sequence", () => {
    let record = firstHeartbeat(heartbeatMs, 1, heartbeatMs);
    for (let seq = 3; seq <= 201; seq += 2) record = withHeartbeat(record, seq, seq * heartbeatMs);
    const anew = withNewSequence(record, 7, 203 * heartbeatMs);
    assert.equal(silenceLimitMs(anew), silenceLimitMs(record));
    assert.equal(withHeartbeat(anew, 8, 204 * heartbeatMs).heardMs, 204 * heartbeatMs);
  });

  it("takes numbers far ahead of the time for those of a restarted member, and counts no heartbeat as lost", () => {
    for (const jump of [10, 100, 1000, 1e6]) {
      let record = firstHeartbeat(heartbeatMs, 1, heartbeatMs);
      for (let seq = 2; seq <= 50; seq++) record = withHeartbeat(record, seq, seq * heartbeatMs);
      record = withHeartbeat(record, 50 + jump, 52 * heartbeatMs);
      assert.equal(silenceLimitMs(record), minSilenceLimitMs(heartbeatMs));
      assert.equal(withHeartbeat(record, 51 + jump, 53 * heartbeatMs).heardMs, 53 * heartbeatMs);
    }
  });

  it("has a higher silence limit if many heartbeats are lost one by one", () => {
    let record = firstHeartbeat(heartbeatMs, 1, heartbeatMs);
    for (let seq = 3; seq <= 201; seq += 2) record = withHeartbeat(record, seq, seq * heartbeatMs);
    assert.ok(silenceLimitMs(record) > 2 * minSilenceLimitMs(heartbeatMs));
  });
});

describe("the measured time of answers", () => {
  it("is hardly changed by one late answer", () => {
    const times = new AckTimes();
    for (let count = 0; count < 50; count++) times.add("n1", 1);
    times.add("n1", 500);
    assert.ok(times.worstMs("n1") < 50);
    const fresh = new AckTimes();
    fresh.add("n1", 500);
    assert.ok(fresh.worstMs("n1") <= 150);
  });

  it("follows a network that stays slow", () => {
    const times = new AckTimes();
    for (let count = 0; count < 10; count++) times.add("n1", 300);
    assert.ok(times.worstMs("n1") > 300);
  });
});
