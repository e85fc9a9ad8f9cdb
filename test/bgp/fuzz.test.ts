/**
 * Damages valid messages at random, since purely random bytes seldom pass the first length check. `FUZZ_RUNS` and
 * `FUZZ_SEED` choose how many and which.
 */
import assert from "node:assert/strict";
import { it } from "node:test";
import {
  decodeControlPacket,
  decodeEchoFrame,
  encodeEchoFrame,
} from "../../src/protocols/bfd/index.ts";
import {
  encodeBgpMessage,
  encodeNotification,
  headerBytes,
  notice,
} from "../../src/protocols/bgp/message.ts";
import { encodeRoutes, encodeWithdrawals } from "../../src/protocols/bgp/update-message.ts";
import { seededRandom } from "../simulation/seeded-random.ts";
import { routeTo } from "../support/bgp-session.ts";
import { ip, peerOpen, talk } from "../support/bgp-talk.ts";

const runs = Number(process.env["FUZZ_RUNS"] ?? 10_000);
const random = seededRandom(Number(process.env["FUZZ_SEED"] ?? 1));
const below = (limit: number) => Math.floor(random() * limit);
const hex = (text: string) => Buffer.from(text, "hex");

/** The first `kept` bytes stay as they are. */
function damaged(valid: Uint8Array, kept = 0): Buffer {
  const length = random() < 0.3 ? kept + below(valid.length) : valid.length;
  const bytes = Buffer.concat([valid], length);
  for (let left = below(4); left > 0; left--)
    bytes[kept + below(length - kept)] = below(random() < 0.5 ? 9 : 256);
  return bytes;
}

it("BGP-86: a session survives any damaged message, and stays up after a damaged UPDATE", () => {
  const routes = ["203.0.113.5/32", "2001:db8::5/128"].map((prefix) =>
    routeTo(prefix, { communities: [7] }),
  );
  const nextHops = { 4: ip("192.0.2.1"), 6: ip("2001:db8::1") };
  const open = peerOpen(64513, { role: "provider", extendedNextHop: true, enhancedRefresh: true });
  const updates = [
    ...encodeRoutes(routes, { localAsn: 64513, isInternal: false, hasLongAsn: true, nextHops }),
    ...encodeWithdrawals(routes.map(({ prefix }) => prefix)),
    // An AS path of 4,000 bytes, and 1,333 empty attributes.
    encodeBgpMessage("update", hex(`00000fa450020fa0${"02".repeat(4000)}`)),
    encodeBgpMessage("update", hex(`00000f9f${"c06300".repeat(1333)}`)),
  ];
  const notices = [
    notice(2, 7, hex("010400020001")),
    notice(6, 1, hex("00010100000003")),
    notice(6, 2, hex("026869")),
  ];
  const valid = [
    open,
    open,
    ...updates,
    ...notices.map(encodeNotification),
    encodeBgpMessage("routeRefresh", hex("00010001")),
  ];
  for (let run = 0; run < runs; run++) {
    const message = valid[below(valid.length)]!;
    const bytes = damaged(message, headerBytes);
    bytes.writeUInt16BE(bytes.length, 16);
    const { connect, establish, receive, step, session } = talk();
    const isUpdate = updates.includes(message);
    if (message === open || (!isUpdate && random() < 0.5)) connect();
    else establish();
    step({ kind: "routes", routes });
    assert.doesNotThrow(() => receive(bytes, encodeBgpMessage("keepalive")), `run ${run}`);
    const isFramed = bytes.length >= headerBytes + 4 && bytes.length <= 4096;
    if (isUpdate && isFramed) assert.equal(session.status().state, "established", `run ${run}`);
  }
});

it("BFD-15: a damaged packet is dropped, or has a multiplier and a discriminator", () => {
  const control = hex("20e00318000000010000002a000493e0000493e000000000");
  const mac = new Uint8Array(6);
  const echo = encodeEchoFrame({
    sourceMac: mac,
    peerMac: mac,
    address: new Uint8Array(4),
    discriminator: 1,
  });
  for (let run = 0; run < runs; run++) {
    const packet = decodeControlPacket(damaged(control));
    assert.ok(packet?.detectMultiplier !== 0 && packet?.myDiscriminator !== 0, `run ${run}`);
    assert.doesNotThrow(() => decodeEchoFrame(damaged(echo)), `run ${run}`);
  }
});
