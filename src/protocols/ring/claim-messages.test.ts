import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { addressFromBytes, formatAddress } from "../ip/index.ts";
import { decodeDetectorMessage, encodeDetectorMessage } from "./detector/detector-messages.ts";
import { claimMessages, decodeClaims, encodeClaims } from "./claim-messages.ts";
import type { Claim } from "./claims.ts";

const anyAddress = fc
  .oneof(
    fc.uint8Array({ minLength: 4, maxLength: 4 }),
    fc.uint8Array({ minLength: 16, maxLength: 16 }),
  )
  .map((bytes) => formatAddress(addressFromBytes(bytes)!));
const anyClaim = fc.record({
  address: anyAddress,
  owner: fc.constantFrom("node1", "worker-2.example.org", "näme"),
  term: fc.integer({ min: 1, max: 0xffff_ffff }),
});
const sorted = (claims: readonly Claim[]): string[] =>
  claims.map((claim) => JSON.stringify(claim)).sort();

describe("encoded claims", () => {
  it("can be decoded, as one value and as packets", () => {
    fc.assert(
      fc.property(fc.array(anyClaim, { maxLength: 400 }), (claims) => {
        const whole = encodeClaims(claims);
        if (claims.length > 0) assert.deepEqual(sorted(decodeClaims(whole)!), sorted(claims));
        else assert.equal(whole.length, 0);
        const messages = claimMessages(claims);
        const received = messages.flatMap((message) => decodeClaims(message)!);
        assert.deepEqual(sorted(received), sorted(claims));
        for (const { length } of messages) assert.ok(length <= 1150, `${length} bytes`);
      }),
    );
  });

  it("of ten thousand addresses have 80 kB, or 200 kB for IPv6", () => {
    const of = (prefix: string, base: number) =>
      Array.from({ length: 10_000 }, (_, index) => {
        const address =
          base === 16 ? `${prefix}${index.toString(16)}` : `10.0.${index >> 8}.${index & 255}`;
        return { address, owner: `node${index % 50}`, term: 1 };
      });
    assert.ok(encodeClaims(of("", 10)).length < 81_000);
    assert.ok(encodeClaims(of("2001:db8::", 16)).length < 201_000);
  });

  it("of many owners share packets", () => {
    const claims = Array.from({ length: 300 }, (_, index) => {
      return { address: `10.0.${index >> 8}.${index & 255}`, owner: `node${index >> 1}`, term: 1 };
    });
    const messages = claimMessages(claims);
    // 150 owners take up to 12 bytes each, and 300 claims take 8 bytes each.
    assert.equal(messages.length, 4);
    assert.deepEqual(sorted(messages.flatMap((message) => decodeClaims(message)!)), sorted(claims));
  });

  it("are refused as a whole if they are cut short or malformed", () => {
    const bytes = encodeClaims([
      { address: "192.0.2.1", owner: "node1", term: 1 },
      { address: "2001:db8::1", owner: "node1", term: 2 },
    ]);
    for (let length = 5; length < bytes.length; length++) {
      assert.equal(decodeClaims(bytes.subarray(0, length)), undefined);
    }
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (junk) => {
        assert.equal(decodeClaims(junk), undefined);
        decodeClaims(Uint8Array.of(...bytes.subarray(0, 4), ...junk));
      }),
    );
  });

  it("are not taken for heartbeats, nor heartbeats for claims; a heartbeat carries the checksum of its sender's claims", () => {
    const heartbeat = {
      kind: "heartbeat",
      name: "node1",
      seq: 7,
      membersChecksum: 9,
      isLast: false,
      isReconnect: false,
    } as const;
    assert.equal(decodeClaims(encodeDetectorMessage(heartbeat)), undefined);
    const bytes = encodeClaims([{ address: "192.0.2.1", owner: "node1", term: 1 }]);
    assert.equal(decodeDetectorMessage(bytes), undefined);
    assert.deepEqual(decodeDetectorMessage(encodeDetectorMessage(heartbeat)), heartbeat);
    const withClaims = { ...heartbeat, claimsChecksum: 0xfedc_ba98 };
    assert.deepEqual(decodeDetectorMessage(encodeDetectorMessage(withClaims)), withClaims);
    assert.equal(
      encodeDetectorMessage(withClaims).length,
      encodeDetectorMessage(heartbeat).length + 4,
    );
  });
});
