import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { EventNote } from "../../model/kube/index.ts";
import type { Member, MemberState } from "../../protocols/memberlist/index.ts";
import { createLogger } from "../../platform/process/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { encodeSpeakerMeta } from "../../protocols/ring/index.ts";
import { MemberChanges } from "./member-changes.ts";
import { MoveLog } from "../core/move-log.ts";
import { RingHistory } from "./ring-history.ts";
import { ringMetrics } from "./metrics.ts";

const memberOf = (name: string, state: MemberState = "alive", isOurs = true): Member => ({
  name,
  addr: Uint8Array.of(192, 0, 2, 1),
  address: "192.0.2.1",
  port: 7946,
  meta: isOurs ? encodeSpeakerMeta(120) : new Uint8Array(),
  vsn: new Uint8Array(),
  incarnation: 1,
  state,
  changedMs: 0,
});

function changesOn(nodeName: string) {
  const lines: Record<string, unknown>[] = [];
  const notes: EventNote[] = [];
  const write = (line: string): void => void lines.push(JSON.parse(line));
  const changes = new MemberChanges({
    nodeName,
    logger: createLogger({ form: "modern", write }),
    metrics: new Metrics().add(ringMetrics),
    history: new RingHistory(),
    moves: new MoveLog(),
    ownEvents: { record: (note) => void notes.push(note) },
  });
  return { changes, lines, notes };
}

const members = [memberOf("a"), memberOf("stock", "alive", false)];
const dead = {
  kind: "member",
  change: "leave",
  member: memberOf("b", "dead"),
  reportedBy: "a",
  silentMs: 463,
} as const;

describe("changes of members", () => {
  it("ML-181: that a speaker sees while it hears nobody are events only if the node or the network answers", () => {
    const { changes, notes } = changesOn("a");
    const alone = { ...dead, isAbsent: true, isUnconfirmed: true };
    changes.take(alone, members, true);
    changes.confirm({ kind: "cut-off", name: "b" });
    changes.take({ ...dead, change: "join", member: memberOf("b") }, members, true);
    assert.equal(notes.length, 0);
    changes.take(alone, members, true);
    changes.confirm({ kind: "node-released", name: "b", why: "silent" });
    assert.deepEqual(
      notes.map(({ reason }) => reason),
      ["SpeakerDead"],
    );
  });

  it("ML-155: have MetalLB's log text and the reason; the time of silence does not include the inquiry", () => {
    const { changes, lines, notes } = changesOn("a");
    const found = { kind: "decided", about: "b", result: "dead", tookMs: 51 } as const;
    changes.decided({ ...found, unreachableFrom: ["c"], asked: 2 });
    changes.take(dead, members, true);
    assert.partialDeepStrictEqual(lines, [
      {
        event: "nodeEvent",
        msg: "node event - forcing sync",
        "node event": "NodeLeave",
        "node name": "b",
        foundBy: "a",
        why: "silent for 412 ms, found by node a after an inquiry of 51 ms (1 of 2 asked agree)",
      },
    ]);
    assert.deepEqual(
      notes.map(({ reason }) => reason),
      ["SpeakerDead"],
    );
  });

  it("have no time of silence if a packet of the member arrived during the inquiry", () => {
    const { changes, lines } = changesOn("a");
    const found = { kind: "decided", about: "b", result: "dead", tookMs: 205 } as const;
    changes.decided({ ...found, unreachableFrom: ["c"], asked: 2 });
    changes.take({ ...dead, silentMs: 1 }, members, true);
    assert.match(String(lines[0]?.["why"]), /^found by node a after an inquiry of 205 ms/);
  });

  it("are logged, but cause no event, while this speaker joins or leaves the ring, and if another speaker is to write it", () => {
    const { changes, lines, notes } = changesOn("a");
    changes.take(dead, members, false);
    changes.take({ ...dead, change: "update", member: memberOf("c") }, members, true);
    changes.take({ ...dead, change: "join", member: memberOf("new") }, members, true);
    assert.equal(lines.length, 3);
    assert.ok(lines.slice(1).every((line) => line["why"] === undefined));
    assert.deepEqual(notes, []);
    const beside = changesOn("stock");
    beside.changes.take(dead, members, true);
    assert.deepEqual(beside.notes, []);
  });

  it("say once how long a returned member was away", () => {
    const { changes, notes } = changesOn("a");
    changes.take(dead, members, true);
    const join = { ...dead, change: "join", member: memberOf("b") } as const;
    changes.take(join, members, true);
    changes.take(join, members, true);
    assert.deepEqual(
      notes.map(({ reason }) => reason),
      ["SpeakerDead", "SpeakerReturned"],
    );
  });
});
