import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { recordedReports } from "../../../test/support/recorded-reports.ts";
import type { Problem } from "./reporter.ts";

const warning = (message: string): Problem => ({ type: "Warning", reason: "NotBalanced", message });
const messagesOf = (notes: readonly { message: string }[]) => notes.map(({ message }) => message);

describe("the reporter of a feature", () => {
  it("writes an event on this Node by default, and no log line", (context) => {
    const { reporter, notes, lines } = recordedReports(context);
    reporter.report({ ...warning("a"), annotations: { key: "value" } });
    const object = { kind: "Node", apiVersion: "v1", name: "n1", uid: "n1" };
    assert.deepEqual(notes, [{ ...warning("a"), object, annotations: { key: "value" } }]);
    assert.deepEqual(lines, []);
  });

  it("writes one log line at the level of the event, however many objects get the event", (context) => {
    const { reporter, notes, lines } = recordedReports(context);
    reporter.report({ ...warning("a"), object: [{ name: "x" }, { name: "y" }], log: { op: "o" } });
    reporter.report({ ...warning("b"), type: "Normal", object: [], log: {} });
    assert.deepEqual(
      notes.map(({ object }) => object.name),
      ["x", "y"],
    );
    assert.deepEqual(lines, [
      { level: "warn", op: "o", msg: "a" },
      { level: "info", msg: "b" },
    ]);
  });

  it("omits events above the limit but no log lines, and gives their number once", (context) => {
    const limit = { atOnce: 1, refillMs: 1000, omittedText: "omitted" };
    const { reporter, notes, lines, clock } = recordedReports(context, { limit });
    for (const atMs of [0, 1, 999, 1000, 2000]) {
      clock.nowMs = atMs;
      reporter.report({ ...warning(`at ${atMs}`), log: {} });
    }
    assert.deepEqual(messagesOf(notes), ["at 0", "at 1000 (2 omitted)", "at 2000"]);
    assert.equal(lines.length, 5);
  });

  it("does not repeat a lasting problem whose event was omitted, nor mention it without a text", (context) => {
    const limit = { atOnce: 1, refillMs: 1000 };
    const { reporter, notes, clock } = recordedReports(context, { limit });
    reporter.set("web", [warning("a"), warning("b")]);
    clock.nowMs = 5000;
    reporter.set("web", [warning("b"), warning("c")]);
    assert.deepEqual(messagesOf(notes), ["a", "c"]);
  });

  it("reports a problem once while it lasts, and again after it has ended", (context) => {
    const { reporter, notes } = recordedReports(context);
    const steps = [[], ["a"], ["a"], ["a", "b"], ["b", "a"], ["b"], [], [], ["a"], ["c"]];
    const changes = steps.map((messages) => reporter.set("web", messages.map(warning)));
    assert.deepEqual(messagesOf(notes), ["a", "b", "a", "c"]);
    assert.deepEqual(changes, [false, true, false, true, false, true, true, false, true, true]);
  });

  it("tells equal messages apart by their key and their identity", (context) => {
    const { reporter, notes } = recordedReports(context);
    reporter.set("web", [{ ...warning("a"), identity: "first" }]);
    reporter.set("db", [{ ...warning("a"), identity: "first" }]);
    reporter.set("web", [{ ...warning("a"), identity: "second" }]);
    reporter.set("web", [{ ...warning("reworded"), identity: "second" }]);
    assert.deepEqual(messagesOf(notes), ["a", "a", "a"]);
  });

  it("shows the number of lasting problems under all keys", (context) => {
    const shown: number[] = [];
    const { reporter } = recordedReports(context, {
      gauge: { set: (count) => shown.push(Number(count)) },
    });
    reporter.set("web", []);
    reporter.set("web", [warning("a"), warning("b")]);
    reporter.set("db", [warning("a")]);
    reporter.set("web", [warning("b")]);
    reporter.set("db", []);
    assert.deepEqual(shown, [0, 2, 3, 2, 1]);
  });
});
