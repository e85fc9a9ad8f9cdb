import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Claim } from "./claims.ts";
import { batchSize, UnsentClaims } from "./unsent-claims.ts";

const claim = (address: string, owner: string, term: number): Claim => ({ address, owner, term });

describe("claims that wait to be sent", () => {
  it("a later claim of an address replaces the one that waits, and keeps its position", () => {
    const unsent = new UnsentClaims();
    unsent.add([claim("192.0.2.1", "a", 1), claim("192.0.2.2", "a", 1)]);
    unsent.add([claim("192.0.2.1", "b", 2)]);
    assert.deepEqual(unsent.take(), [claim("192.0.2.1", "b", 2), claim("192.0.2.2", "a", 1)]);
    assert.deepEqual([unsent.size, unsent.take()], [0, []]);
  });

  it("batches are full and in order, and claims that are added meanwhile come last", () => {
    const unsent = new UnsentClaims();
    const addresses = Array.from(
      { length: 2 * batchSize },
      (_, at) => `192.0.${at >> 8}.${at & 255}`,
    );
    unsent.add(addresses.map((address) => claim(address, "a", 1)));
    const first = unsent.take();
    unsent.add([claim("198.51.100.1", "b", 1)]);
    const rest = [unsent.take(), unsent.take()];
    assert.deepEqual(
      [first, ...rest].map(({ length }) => length),
      [batchSize, batchSize, 1],
    );
    assert.deepEqual(
      [...first, ...rest.flat()].map(({ address }) => address),
      [...addresses, "198.51.100.1"],
    );
  });
});
