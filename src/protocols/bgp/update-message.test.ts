/** The attributes by which routers choose among nodes, byte for byte. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ip } from "../../../test/support/bgp-talk.ts";
import { prefixAround } from "../ip/index.ts";
import { AdvertisedRoutes } from "./advertised-routes.ts";
import { encodeRoutes, fitsMessage, type Route, type SessionFacts } from "./update-message.ts";

const route = (more: Partial<Route>, address = "203.0.113.5"): Route => ({
  prefix: prefixAround(ip(address), address.includes(":") ? 128 : 32),
  localPref: 0,
  communities: [],
  largeCommunities: [],
  ...more,
});
const session: SessionFacts = {
  localAsn: 64_512,
  isInternal: false,
  hasLongAsn: true,
  nextHops: { 4: ip("192.0.2.10") },
};

/** The attributes of the UPDATE, in hexadecimal. */
function attributesOf(more: Partial<Route>, facts: Partial<SessionFacts> = {}): string {
  const [message = new Uint8Array()] = encodeRoutes([route(more)], { ...session, ...facts });
  return Buffer.from(message.subarray(23, -5)).toString("hex");
}
const hex = (...parts: string[]): string => parts.join("").replaceAll(" ", "");
const [igp, ownPath, nextHop] = ["400101 00", "400206 0201 0000fc00", "400304 c000020a"];
const internal = { isInternal: true };

describe("attributes of an UPDATE", () => {
  it("BGP-140: the own AS number is repeated, but never inside the AS", () => {
    const longer = "40020e 0203 0000fc00 0000fc00 0000fc00";
    assert.equal(attributesOf({ prepends: 2 }), hex(igp, longer, nextHop));
    assert.equal(attributesOf({ prepends: 2 }, internal), attributesOf({}, internal));
  });

  it("BGP-140, BGP-63: both paths to an old router have the same length", () => {
    assert.equal(
      attributesOf({ prepends: 1 }, { localAsn: 0x1_0001, hasLongAsn: false }),
      hex(igp, "400206 0202 5ba0 5ba0", nextHop, "c0110a 0202 00010001 00010001"),
    );
  });

  it("BGP-141: a MED goes to both kinds of peers, also that of 0", () => {
    assert.equal(attributesOf({ med: 0 }), hex(igp, ownPath, nextHop, "800404 00000000"));
    assert.equal(
      attributesOf({ med: 2 ** 32 - 1 }, internal),
      hex(igp, "400200", nextHop, "800404 ffffffff", "400504 00000000"),
    );
  });

  it("BGP-143: a weight of 3 is a link bandwidth of 375,000 bytes per second", () => {
    const community = "c01008 0004 fc00 48b71b00";
    assert.equal(attributesOf({ weight: 3 }), hex(igp, ownPath, nextHop, community));
    assert.match(attributesOf({ weight: 3 }, { localAsn: 0x1_0001 }), /00045ba048b71b00$/);
  });

  it("BGP-145: a last resort has the origin INCOMPLETE", () => {
    assert.equal(attributesOf({ isLastResort: true }), hex("400101 02", ownPath, nextHop));
  });

  it("BGP-50, BGP-61: a route that differs in one of them is sent again, in a message of its own", () => {
    for (const more of [
      { prepends: 1 },
      { med: 0 },
      { weight: 2 },
      { isLastResort: true },
    ] as const) {
      const advertised = new AdvertisedRoutes();
      advertised.want([route({})]);
      advertised.take([4]);
      advertised.want([route(more)]);
      assert.deepEqual(advertised.take([4]).announced, [route(more)]);
      assert.equal(encodeRoutes([route({}, "203.0.113.6"), route(more)], session).length, 2);
    }
  });

  it("BGP-121, CFG-64: with all of them, 974 communities and that of a leaving node fit any session", () => {
    const full = (count: number): Route => {
      const communities = Array.from({ length: count }, (_, at) => at);
      return route({ prepends: 10, med: 1, weight: 1, communities }, "2001:db8::5");
    };
    assert.deepEqual([fitsMessage(full(975)), fitsMessage(full(976))], [true, false]);
    const nextHops = { 6: { ...ip("2001:db8::10"), linkLocal: ip("fe80::10") } };
    const longest = { localAsn: 0x1_0001, hasLongAsn: false, isForCustomers: true, nextHops };
    const [message] = encodeRoutes([full(975)], { ...session, ...longest });
    assert.ok(message !== undefined && message.length <= 4096, `${message?.length} bytes`);
  });
});
