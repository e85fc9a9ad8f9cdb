import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ScriptedRing } from "../../../../test/support/scripted-ring.ts";
import { decodeDetectorMessage, encodeDetectorMessage } from "./detector-messages.ts";
import { Tokens } from "./short-heartbeats.ts";

const secret = new Uint8Array(16);

function wordsOf(seq: number, key = secret): Uint32Array {
  const words = new Uint32Array(4);
  new Tokens(key).write(words, seq);
  return words;
}

/** The number of short heartbeats after which a watcher begins an inquiry. */
function heardUntil(next: (seq: number) => Uint32Array): number {
  const script = new ScriptedRing({ others: ["a"] });
  script.heartbeat(["a"], { seq: 0, secret });
  for (let seq = 1; seq < 1000; seq++) {
    script.pass(200);
    if (script.take("ping a").length > 0) return seq;
    script.ring.hearShort(next(seq), script.nowMs);
  }
  return Infinity;
}

describe("ML-200: a short heartbeat", () => {
  it("has the AES block of its number as its token", () => {
    assert.equal(
      Buffer.from(wordsOf(0).buffer).toString("hex"),
      "6d7473020000000066e94bd4ef8a2c3b",
    );
  });

  it("is verified across batches of tokens, and when the numbers wrap around", () => {
    const [sender, watcher, words] = [new Tokens(secret), new Tokens(secret), new Uint32Array(4)];
    for (let seq = -700; seq < 700; seq++) {
      sender.write(words, seq >>> 0);
      assert.ok(watcher.verifies(words, (seq - 1) >>> 0), `${seq}`);
    }
  });

  it("counts for a minute after the last full one", () => {
    assert.equal(heardUntil(wordsOf), 302);
  });

  it("does not count if it is repeated, too far ahead, changed, or from another process", () => {
    const forged = [
      () => wordsOf(0),
      (seq: number) => wordsOf(seq + 100),
      (seq: number) => wordsOf(seq).with(2, 0),
      (seq: number) => wordsOf(seq).with(3, 0),
      (seq: number) => wordsOf(seq, secret.with(0, 1)),
    ];
    assert.deepEqual(forged.map(heardUntil), [3, 3, 3, 3, 3]);
  });

  it("has its secret in full heartbeats, between the name and the checksum of the claims", () => {
    const fields = {
      name: "nöde",
      seq: 1,
      membersChecksum: 2,
      claimsChecksum: 3,
      secret: secret.with(15, 9),
    };
    const heartbeat = { kind: "heartbeat", isLast: false, isReconnect: false, ...fields } as const;
    assert.deepEqual(decodeDetectorMessage(encodeDetectorMessage(heartbeat)), heartbeat);
  });
});
