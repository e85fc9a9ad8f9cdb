import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { CheckResult } from "../../announce/wire-checks/index.ts";
import { recordedReports } from "../../../test/support/recorded-reports.ts";
import { wireEventLimit } from "../core/reporter.ts";
import { conflictEvent, resultEvent } from "./wire-events.ts";

const mac = "02:00:00:00:00:99";
const fix = "give that machine another address";
const about = { owners: ["n1"], node: undefined, self: "n2", fix };

describe("events about wire checks and conflicts", () => {
  it("names the address, its owner, the other machine, the node that received its frame, and the fix", () => {
    for (const [ip, kind, words] of [
      ["192.168.1.240", "answers", "answers for it too"],
      ["fd00::240", "claims", "claims it for itself"],
      ["192.168.1.240", "probes", "asks whether it may use it (duplicate address detection)"],
      ["fd00::240", "instead", "answers for it, and the owner does not"],
    ] as const) {
      const { message } = conflictEvent({ ip, mac, on: "eth0", kind }, about);
      const start = `${ip} is announced by node "n1", but ${mac} ${words}`;
      assert.equal(message.slice(0, start.length), start);
      assert.match(message, /\(heard on eth0 of node "n2"\); give that machine another address/);
    }
    const conflict = { ip: "192.168.1.240", mac, on: "eth0", kind: "claims" } as const;
    const known = conflictEvent(conflict, { ...about, node: "n3" });
    assert.match(known.message, new RegExp(`${mac} of node "n3" claims `));
  });

  it("reports that no machine answers, and that the owner does again; other machines have events of their own", () => {
    const result: CheckResult = { seen: "nobody", answers: [], otherAnswers: [] };
    const silent = resultEvent("192.168.1.240", ["n1"], result, "n2");
    assert.equal(silent?.reason, "AddressNotSeen");
    assert.match(silent.message, /^nobody answers for 192\.168\.1\.240, though node "n1" .*"n2"/);
    const answers = [{ mac, on: "eth0" }];
    const again = resultEvent("fd00::240", ["n1"], { ...result, seen: "yes", answers }, "n2");
    assert.equal(again?.message, `fd00::240 is answered by ${mac}`);
    const two = { ...result, seen: "two", otherAnswers: answers } as const;
    assert.equal(resultEvent("fd00::240", ["n1"], two, "n2"), undefined);
    const nameless = resultEvent("fd00::240", ["n1"], { ...two, otherAnswers: [] }, "n2");
    assert.equal(nameless?.reason, "AddressConflict");
    assert.match(nameless.message, /others, each time with another MAC address/);
  });

  it("limits the events, and says how many were not written", (context) => {
    const { reporter, notes, clock } = recordedReports(context, { limit: wireEventLimit });
    const objects = Array.from({ length: 1000 }, (_, index) => ({ name: `s${index}` }));
    const conflict = conflictEvent({ ip: "192.168.1.240", mac, on: "eth0", kind: "claims" }, about);
    reporter.report({ ...conflict, object: objects });
    assert.equal(notes.length, 50);
    assert.equal(notes[0]?.type, "Warning");
    clock.nowMs = 10_000;
    const seen = resultEvent(
      "fd00::240",
      ["n1"],
      { seen: "yes", answers: [], otherAnswers: [] },
      "n2",
    );
    reporter.report({ ...seen!, message: "told" });
    const late = notes[50];
    assert.deepEqual(
      [late?.type, late?.message],
      ["Normal", "told (950 events before were not written)"],
    );
  });
});
