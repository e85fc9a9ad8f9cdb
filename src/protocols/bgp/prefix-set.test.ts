import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { routeTo } from "../../../test/support/bgp-session.ts";
import { prefixKey, PrefixSet } from "./prefix-set.ts";

const near = [
  ["0.0.0.0/0", "0.0.0.0/1", "128.0.0.0/1", "0.0.0.0/31", "0.0.0.0/32", "255.255.255.255/32"],
  ["255.255.255.254/31", "0.0.0.1/32", "0.0.0.31/32", "0.0.0.32/32", "0.0.1.0/24"],
  ["::/0", "::/32", "::/128", "::1/128", "::20/128", "2001:db8::/64", "2001:db8:0:20::/64"],
].flatMap((texts) => texts.map((text) => routeTo(text).prefix));

describe("prefixes that are nearly the same", () => {
  it("have different keys", () => {
    assert.equal(new Set(near.map(prefixKey)).size, near.length);
  });

  it("BGP-58: enter and leave a set one by one, and count once", () => {
    const set = new PrefixSet();
    for (const isMember of [true, false]) {
      for (const [at, prefix] of near.entries()) {
        set.set(prefix, isMember);
        set.set(prefix, isMember);
        const members = isMember ? near.slice(0, at + 1) : near.slice(at + 1);
        assert.deepEqual([near.filter((one) => set.has(one)), set.size], [members, members.length]);
      }
    }
  });
});
