import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ClaimedAddresses } from "./claimed-addresses.ts";
import { OwnerTable, type OwnerRecord } from "./owner-table.ts";

const x = "192.0.2.1";
const held = { isHeld: true, isTakenOver: false, isToClaim: false };
const idle = { ...held, isHeld: false };

/** Claimed addresses that follow an owner table, and their reports after each change of a Service's claim. */
function following() {
  const table = new OwnerTable();
  const addresses = new ClaimedAddresses();
  const set = (service: string, address?: string, use = idle) => {
    const claim = address === undefined ? undefined : { address, ...use };
    return addresses.follow(service, table.set(service, { claim } as OwnerRecord));
  };
  return { addresses, set };
}

describe("addresses with a claimed owner", () => {
  it("are reported when they begin, change and end; other Services cause no report", () => {
    const { addresses, set } = following();
    const y = "192.0.2.2";
    assert.deepEqual(set("a"), []);
    assert.deepEqual(set("a", x), [{ address: x, isWanted: true, isHeld: false }]);
    assert.deepEqual(set("a", x), []);
    assert.deepEqual(set("a", x, held), [{ address: x, isWanted: true, isHeld: true }]);
    assert.deepEqual(set("a", y, held), [
      { address: x, isWanted: false, isHeld: false },
      { address: y, isWanted: true, isHeld: true },
    ]);
    assert.deepEqual(set("a"), [{ address: y, isWanted: false, isHeld: false }]);
    assert.equal(addresses.size, 0);
  });

  it("of several Services are one, and end with the last of them", () => {
    const { addresses, set } = following();
    set("a", x, held);
    assert.deepEqual(set("b", x, held), []);
    assert.deepEqual([...addresses.servicesOf(x)], ["a", "b"]);
    assert.deepEqual(set("a"), []);
    assert.deepEqual(set("b"), [{ address: x, isWanted: false, isHeld: false }]);
  });
});
