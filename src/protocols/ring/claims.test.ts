import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { type Claim, claimAfterMs, Claims, unusedClaimMs } from "./claims.ts";

const x = "192.0.2.1";
const y = "2001:db8::1";
const claim = (address: string, owner: string, term: number): Claim => ({ address, owner, term });
const held = (address: string) => ({ address, isWanted: true, isHeld: true });
const wanted = (address: string) => ({ address, isWanted: true, isHeld: false });
const unused = (address: string) => ({ address, isWanted: false, isHeld: false });

/** The options for a ring that is complete, and for one that is forming. */
const settled = { allowsFirst: true, limit: 100 };
const young = { allowsFirst: false, limit: 100 };

const anyClaim = fc.record({
  address: fc.constantFrom(x, y, "192.0.2.2"),
  owner: fc.constantFrom("a", "b", "c"),
  term: fc.integer({ min: 1, max: 4 }),
});

function claimsOf(self: string, ...uses: Parameters<Claims["use"]>[0][]): Claims {
  const claims = new Claims(self);
  for (const use of uses) claims.use(use, 0);
  return claims;
}

describe("claims", () => {
  it("end alike on all speakers, in whatever order and however often they arrive", () => {
    fc.assert(
      fc.property(fc.array(anyClaim), fc.array(anyClaim), (some, more) => {
        const uses = [x, y, "192.0.2.2"].map(wanted);
        const one = claimsOf("a", ...uses);
        const another = claimsOf("b", ...uses);
        one.merge([...some, ...more], 0);
        another.merge([...more, ...some.toReversed(), ...more], 0);
        const sorted = (claims: Claims) =>
          claims
            .shared()
            .map((claim) => JSON.stringify(Object.entries(claim)))
            .sort();
        assert.deepEqual(sorted(one), sorted(another));
        assert.equal(one.checksum, another.checksum);
      }),
    );
  });

  it("of a higher term win, and if terms are equal that of the first owner in alphabetical order", () => {
    const claims = claimsOf("a", wanted(x));
    assert.equal(claims.merge([claim(x, "b", 2)], 0).length, 1);
    assert.equal(claims.merge([claim(x, "a", 1), claim(x, "c", 2), claim(x, "b", 2)], 0).length, 0);
    assert.equal(claims.ownerOf(x), "b");
    claims.merge([claim(x, "a", 2)], 0);
    assert.equal(claims.ownerOf(x), "a");
  });

  it("are made by a speaker that has announced the address for long enough, with the next term", () => {
    const claims = claimsOf("a", held(x));
    claims.merge([claim(x, "b", 7)], 0);
    assert.deepEqual(claims.make(claimAfterMs - 1, settled), []);
    assert.deepEqual(claims.make(claimAfterMs, settled), [claim(x, "a", 8)]);
    assert.ok(!claims.isDue);
    assert.deepEqual(claims.make(2 * claimAfterMs, settled), []);
  });

  it("are not made for an address that is not announced any more, or that another speaker has just claimed", () => {
    const claims = claimsOf("a", held(x), held(y));
    claims.use(wanted(x), 10);
    claims.merge([claim(y, "a", 1), claim(y, "b", 2)], claimAfterMs);
    assert.deepEqual(claims.make(claimAfterMs, settled), []);
  });

  it("of unclaimed addresses are made only when the ring is complete", () => {
    const claims = claimsOf("a", held(x), held(y));
    claims.merge([claim(y, "b", 1)], 0);
    assert.deepEqual(claims.make(claimAfterMs, young), [claim(y, "a", 2)]);
    assert.ok(claims.isDue);
    assert.deepEqual(claims.make(claimAfterMs, settled), [claim(x, "a", 1)]);
  });

  it("of an address that was taken over are made before that, while it is announced", () => {
    const takenOver = { ...held(x), isTakenOver: true };
    const claims = claimsOf("a", takenOver, held(y));
    assert.deepEqual(claims.make(claimAfterMs, young), [claim(x, "a", 1)]);
    const again = claimsOf("a", takenOver, wanted(x), held(x));
    assert.deepEqual(again.make(claimAfterMs, young), []);
  });

  it("from a living owner are delayed ever longer if they are lost again each time", () => {
    const toClaim = { ...wanted(x), isToClaim: true };
    const claims = claimsOf("a", toClaim);
    let nowMs = 0;
    const waits: number[] = [];
    for (let term = 1; term < 20; term += 2) {
      claims.merge([claim(x, "b", term)], nowMs);
      const sinceMs = nowMs;
      const wait = (): number => (nowMs - sinceMs) / claimAfterMs;
      while (claims.make(nowMs, young).length === 0 && wait() < 1000) nowMs += claimAfterMs;
      waits.push(wait());
    }
    assert.deepEqual(waits, [1, 2, 4, 8, 16, 32, 64, 128, 128, 128]);
    // The delay is the usual one again after a long time, or if this speaker announces the address.
    nowMs += 11 * 60_000;
    claims.merge([claim(x, "b", 21)], nowMs);
    assert.equal(claims.make(nowMs + claimAfterMs, young).length, 1);
    claims.merge([claim(x, "b", 23)], nowMs + claimAfterMs);
    claims.use(held(x), nowMs + claimAfterMs);
    assert.equal(claims.make(nowMs + 2 * claimAfterMs, young).length, 1);
  });

  it("of addresses without a Service are not shared, and forgotten after a while", () => {
    const claims = claimsOf("a", wanted(x));
    claims.merge([claim(x, "b", 1), claim(y, "b", 1)], 0);
    assert.deepEqual(claims.shared(), [claim(x, "b", 1)]);
    const { checksum } = claims;
    claims.use(unused(x), 1000);
    assert.equal(claims.checksum, 0);
    assert.deepEqual(claims.expire(unusedClaimMs), []);
    assert.deepEqual(claims.expire(unusedClaimMs + 1), [y]);
    claims.use(wanted(x), unusedClaimMs);
    assert.equal(claims.checksum, checksum);
    assert.deepEqual(claims.expire(3 * unusedClaimMs), []);
    assert.equal(claims.size, 1);
  });

  it("are made for the address that was announced first, up to the limit", () => {
    const claims = claimsOf("a", held(y), held(x));
    const one = { allowsFirst: true, limit: 1 };
    assert.deepEqual(claims.make(claimAfterMs, { ...one, limit: 0 }), []);
    assert.deepEqual(claims.make(claimAfterMs, one), [claim(y, "a", 1)]);
    assert.ok(claims.isDue);
    assert.deepEqual(claims.make(claimAfterMs, one), [claim(x, "a", 1)]);
    assert.ok(!claims.isDue);
  });

  it("are limited in number, and in term", () => {
    const claims = claimsOf("a", held(x));
    const many = Array.from({ length: 70_000 }, (_, index) => {
      return claim(`10.${index >> 16}.${(index >> 8) & 255}.${index & 255}`, "b", 1);
    });
    claims.merge(many, 0);
    assert.equal(claims.size, 65_536);
    const full = claimsOf("b", held(x));
    full.merge([claim(x, "a", 0xffff_ffff)], 0);
    assert.deepEqual(full.make(claimAfterMs, settled), []);
  });
});
