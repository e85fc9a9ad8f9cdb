import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { recordedReports } from "../../../test/support/recorded-reports.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { type Ring, type RingEvent, watchersOf } from "../../protocols/ring/index.ts";
import { ringMetrics } from "./metrics.ts";
import { NodePresence } from "./node-presence.ts";

const alive = ["n1", "n2", "n3"];
const [firstWatcher = "", secondWatcher = ""] = watchersOf("gone", alive);
const serves = { kind: "node-serves", name: "gone", leftMs: 119_600 } as const;
const expired = { kind: "node-released", name: "gone", why: "expired" } as const;

function start(context: TestContext, nodeName = firstWatcher) {
  const { outputs, notes, lines } = recordedReports(context);
  const events: RingEvent[] = [];
  const presence = new NodePresence({
    ...outputs,
    nodeName,
    ring: { alive: () => alive.values() } as unknown as Ring,
    apiHost: "192.0.2.1",
    findings: new Metrics().add(ringMetrics).findings,
    step: (event) => events.push(event),
  });
  context.after(() => presence.close());
  return { presence, notes, lines, events };
}

describe("reports about an absent speaker", () => {
  it("L2-230: name the time that its node keeps its addresses, and once why that ends", (context) => {
    const { presence, lines, notes } = start(context);
    presence.report(serves);
    presence.report({ ...expired, why: "silent" });
    presence.report(expired);
    assert.match(String(lines[0]?.["msg"]), /keeps its addresses for up to 2m/);
    assert.deepEqual([lines.length, lines[1]?.["why"], notes], [2, "silent", []]);
  });

  it("L2-230: leave out the end of a node that never answered, or whose speaker has returned since", (context) => {
    const { presence, lines } = start(context);
    presence.report(expired);
    presence.report(serves);
    presence.returned("gone");
    presence.report(expired);
    assert.equal(lines.length, 1);
  });

  for (const nodeName of [firstWatcher, secondWatcher]) {
    const isWriter = nodeName === firstWatcher;
    it(`L2-230: include ${isWriter ? "a Warning from its first watcher" : "none from another"} when the grace is over`, (context) => {
      const { presence, notes } = start(context, nodeName);
      presence.report(serves);
      presence.report(expired);
      const written = notes.map(({ object, type, reason }) => `${object.name} ${type} ${reason}`);
      assert.deepEqual(written, isWriter ? ["gone Warning SpeakerDead"] : []);
    });
  }

  it("L2-234: are only a warning in the log if this speaker may be cut off", (context) => {
    const { presence, lines, notes } = start(context);
    presence.report({ kind: "cut-off", name: "gone" });
    assert.deepEqual([lines.map(({ level }) => level), notes], [["warn"], []]);
  });
});

describe("the Node of a member", () => {
  it("L2-230: counts as ending when it is deleted", (context) => {
    const { presence, events } = start(context);
    presence.setNode("n2", { metadata: { name: "n2" } });
    presence.setNode("n2", undefined);
    const ending = { kind: "node-ending", node: "n2" };
    assert.deepEqual(events, [
      { ...ending, isEnding: false },
      { ...ending, isEnding: true },
    ]);
  });
});
