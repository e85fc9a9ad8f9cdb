import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { encodeSpeakerMeta, decodeSpeakerMeta } from "./speaker-meta.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe("the metadata of a speaker", () => {
  it("is text with the interval of heartbeats and fields, and can be decoded", () => {
    const meta = encodeSpeakerMeta(200, new Map([["l2", "eth0:192.0.2.0/24"]]));
    assert.equal(new TextDecoder().decode(meta), "metallb-ts/1 beat=200 l2=eth0:192.0.2.0/24");
    const kind = decodeSpeakerMeta(meta);
    assert.equal(kind?.heartbeatMs, 200);
    assert.deepEqual([...(kind?.fields ?? [])], [["l2", "eth0:192.0.2.0/24"]]);
    assert.equal(decodeSpeakerMeta(meta), kind);
  });

  it("may have any fields with valid keys and printable values", () => {
    const key = fc.stringMatching(/^[a-z][a-z0-9]{0,5}$/);
    const value = fc.stringMatching(/^[!-~]{0,40}$/);
    fc.assert(
      fc.property(fc.uniqueArray(fc.tuple(key, value), { selector: ([k]) => k }), (pairs) => {
        const fields = new Map(pairs.slice(0, 8));
        assert.deepEqual(decodeSpeakerMeta(encodeSpeakerMeta(0, fields))?.fields, fields);
      }),
    );
  });

  it("ML-100: never has more than 512 bytes: a field that does not fit is left out", () => {
    const fields = new Map([
      ["a", "x".repeat(400)],
      ["b", "y".repeat(400)],
      ["c", "z"],
    ]);
    const meta = encodeSpeakerMeta(200, fields);
    assert.ok(meta.length <= 512);
    assert.deepEqual([...(decodeSpeakerMeta(meta)?.fields.keys() ?? [])], ["a", "c"]);
  });

  it("is not recognised if it is from a MetalLB speaker, a later version or another program", () => {
    for (const text of [
      "",
      "metallb-ts/2 beat=200",
      "metallb-ts/1",
      "x",
      "metallb-ts/1 beat=200 ",
    ]) {
      assert.equal(decodeSpeakerMeta(bytes(text)), undefined, text);
    }
    assert.equal(decodeSpeakerMeta(bytes(`metallb-ts/1 beat=1 l2=${"a".repeat(600)}`)), undefined);
  });
});
