/** Messages byte for byte: the examples E1 to E38 of docs/rules/bgp-examples.md. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { parseAddress, parsePrefix, type IpAddress, type Prefix } from "../ip/index.ts";
import type { Capabilities } from "./capabilities.ts";
import { encodeBgpMessage, encodeNotification, MessageReader, notice } from "./message.ts";
import { decodeOpen, encodeOpen, isNotice, type Open } from "./open-message.ts";
import {
  decodeUpdate,
  encodeEndOfRib,
  encodeRoutes,
  encodeWithdrawals,
  type Route,
  type SessionFacts,
} from "./update-message.ts";

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const text = (bytes: Uint8Array) => {
  assert.equal(Buffer.from(bytes.subarray(0, 16)).toString("hex"), "f".repeat(32));
  return Buffer.from(bytes.subarray(16)).toString("hex");
};
const ip = (address: string) => parseAddress(address) as IpAddress;
const prefix = (text: string) => parsePrefix(text) as Prefix;

const open = (asn: number, holdSeconds: number, id: string, more: Partial<Capabilities> = {}) =>
  ({
    asn,
    holdSeconds,
    routerId: ip(id),
    capabilities: { families: [4, 6], asn, ...more },
  }) satisfies Open;
const restart = {
  isKeptAfterNotification: false,
  isRestarted: false,
  seconds: 60,
  families: [4],
} as const;

describe("OPEN", () => {
  for (const [name, message, bytes] of [
    [
      "E1",
      open(64512, 90, "192.0.2.10"),
      "0031 01 04 fc00 005a c000020a 14 0212 010400010001 010400020001 41040000fc00",
    ],
    [
      "E2",
      open(65536, 90, "10.0.0.1"),
      "0031 01 04 5ba0 005a 0a000001 14 0212 010400010001 010400020001 410400010000",
    ],
    [
      "E4",
      open(64512, 0, "192.0.2.10"),
      "0031 01 04 fc00 0000 c000020a 14 0212 010400010001 010400020001 41040000fc00",
    ],
    // In the order of BGP-52, which is not that of the library that made the example.
    [
      "E21",
      open(64512, 90, "192.0.2.10", {
        routeRefresh: true,
        extendedNextHop: true,
        gracefulRestart: { ...restart, isRestarted: true, seconds: 120, families: [4, 6] },
      }),
      "0047 01 04 fc00 005a c000020a 2a 0228 010400010001 010400020001 41040000fc00 0200 0506000100010002 400a8078 00010180 00020180",
    ],
    [
      "E22",
      open(64512, 90, "192.0.2.10", {
        families: [4],
        gracefulRestart: { ...restart, isKeptAfterNotification: true },
      }),
      "0033 01 04 fc00 005a c000020a 16 0214 010400010001 41040000fc00 4006403c 00010180",
    ],
    [
      "E23",
      open(64512, 90, "192.0.2.10", { families: [4], role: "customer" }),
      "002e 01 04 fc00 005a c000020a 11 020f 010400010001 41040000fc00 090103",
    ],
  ] as const) {
    it(`BGP-51, BGP-52: ${name} is written and read`, () => {
      const written = encodeOpen(message);
      assert.equal(text(written), bytes.replaceAll(" ", ""));
      assert.deepEqual(decodeOpen(written.subarray(19)), message);
    });
  }

  it("BGP-53, BGP-54: E17 and E18, of routers with fewer or more parameters, are read", () => {
    const short = decodeOpen(hex("04 fde9 00b4 0a0000fe 00"));
    assert.ok(!isNotice(short));
    assert.deepEqual(
      [short.asn, short.holdSeconds, short.capabilities.asn],
      [65001, 180, undefined],
    );
    const long = decodeOpen(
      hex("04 fde9 00b4 0a0000fe 12 0208 010400010001 0200 0206 41040000fde9"),
    );
    assert.ok(!isNotice(long));
    assert.deepEqual([long.capabilities.families, long.capabilities.asn], [[4], 65001]);
    const extended = decodeOpen(hex("04 fde9 00b4 0a0000fe ff ff 0009 02 0006 41040000fde9"));
    assert.ok(!isNotice(extended));
    assert.equal(extended.capabilities.asn, 65001);
  });

  it("BGP-53: what cannot be accepted has its NOTIFICATION", () => {
    for (const [body, code] of [
      ["03 fde9 00b4 0a0000fe 00", "2/1"],
      ["04 fde9 0002 0a0000fe 00", "2/6"],
      ["04 fde9 00b4 00000000 00", "2/3"],
      ["04 fde9 00b4 0a0000fe 04 0102 0000", "2/4"],
      ["04 fde9 00b4 0a0000fe 08 0206 41050000fde9", "2/0"],
      ["04 fde9 00b4 0a0000fe 06 0204 4102fde9", "2/0"],
      ["04 fde9 00b4 0a0000fe 0a 0208 41060000fde90000", "2/0"],
      ["04 fde9 00b4 0a0000fe 09 0206 41040000fde9", "2/0"],
    ] as const) {
      const answer = decodeOpen(hex(body));
      assert.ok(isNotice(answer), body);
      assert.equal(`${answer.code}/${answer.subcode}`, code);
    }
  });

  it("BGP-51: leaves out what the peer refused", () => {
    const refused = new Set([0x102, 65]);
    assert.equal(
      text(encodeOpen(open(64512, 90, "192.0.2.10"), { refused })),
      "002501 04fc00005ac000020a08 0206 010400010001".replaceAll(" ", ""),
    );
    const plain = encodeOpen(open(64512, 90, "192.0.2.10"), { isPlain: true });
    assert.equal(text(plain), "001d0104fc00005ac000020a00");
  });
});

describe("UPDATE", () => {
  const external: SessionFacts = {
    localAsn: 64512,
    isInternal: false,
    hasLongAsn: true,
    nextHops: { 4: ip("192.0.2.10"), 6: ip("2001:db8::a") },
  };
  const internal = { ...external, isInternal: true };
  const route = (text: string, more: Partial<Route> = {}): Route => ({
    prefix: prefix(text),
    localPref: 0,
    communities: [],
    largeCommunities: [],
    ...more,
  });
  const c = (a: number, b: number) => a * 0x1_0000 + b;
  const web = "203.0.113.5/32";

  for (const [name, facts, routes, bytes] of [
    [
      "E7",
      external,
      [route(web)],
      "0030 02 0000 0014 40010100 4002060201 0000fc00 400304c000020a 20cb007105",
    ],
    [
      "E8",
      { ...external, hasLongAsn: false },
      [route(web)],
      "002e 02 0000 0012 40010100 4002040201 fc00 400304c000020a 20cb007105",
    ],
    [
      "E9",
      { ...external, localAsn: 4200000000 },
      [route(web)],
      "0030 02 0000 0014 40010100 4002060201 fa56ea00 400304c000020a 20cb007105",
    ],
    [
      "E10",
      internal,
      [route(web)],
      "0031 02 0000 0015 40010100 400200 400304c000020a 40050400000000 20cb007105",
    ],
    [
      "E11",
      internal,
      [route("203.0.113.0/24", { localPref: 100, communities: [c(64512, 100), c(65535, 65281)] })],
      "003b 02 0000 0020 40010100 400200 400304c000020a 40050400000064 c00808fc000064ffffff01 18cb0071",
    ],
    [
      "E12",
      external,
      [route("203.0.113.0/24", { localPref: 100, communities: [c(64512, 100)] })],
      "0036 02 0000 001b 40010100 4002060201 0000fc00 400304c000020a c00804fc000064 18cb0071",
    ],
    [
      "E14",
      external,
      [route("10.128.0.0/9")],
      "002e 02 0000 0014 40010100 4002060201 0000fc00 400304c000020a 090a80",
    ],
    [
      "E24",
      external,
      [route("2001:db8:ffff::1/128")],
      "004d 02 0000 0036 800e26 0002 01 10 20010db800000000000000000000000a 00 80 20010db8ffff00000000000000000001 40010100 4002060201 0000fc00",
    ],
    [
      "on a link without configured addresses",
      { ...external, nextHops: { 6: { ...ip("2001:db8::a"), linkLocal: ip("fe80::a") } } },
      [route("2001:db8:ffff::1/128")],
      "005d 02 0000 0046 800e36 0002 01 20 20010db800000000000000000000000a fe80000000000000000000000000000a 00 80 20010db8ffff00000000000000000001 40010100 4002060201 0000fc00",
    ],
    [
      "E25",
      internal,
      [route("2001:db8:ffff::/64", { localPref: 200 })],
      "0046 02 0000 002f 800e1e 0002 01 10 20010db800000000000000000000000a 00 40 20010db8ffff0000 40010100 400200 400504000000c8",
    ],
    [
      "E26",
      { ...external, nextHops: { 4: ip("2001:db8::a") } },
      [route(web)],
      "0041 02 0000 002a 800e1a 0001 01 10 20010db800000000000000000000000a 00 20cb007105 40010100 4002060201 0000fc00",
    ],
    [
      "E28",
      external,
      [route(web, { largeCommunities: ["64512:1:2", "4200000000:0:7"] })],
      "004b 02 0000 002f 40010100 4002060201 0000fc00 400304c000020a c02018 0000fc000000000100000002 fa56ea000000000000000007 20cb007105",
    ],
    [
      "E31",
      { ...external, localAsn: 4200000000, hasLongAsn: false },
      [route(web)],
      "0037 02 0000 001b 40010100 4002040201 5ba0 400304c000020a c011060201 fa56ea00 20cb007105",
    ],
    [
      "E32",
      external,
      [route(web), route("198.51.100.0/24")],
      "0034 02 0000 0014 40010100 4002060201 0000fc00 400304c000020a 20cb007105 18c63364",
    ],
  ] as const) {
    it(`BGP-55, BGP-60, BGP-61, BGP-63, BGP-65, BGP-67, BGP-72, BGP-79: ${name}`, () => {
      const messages = encodeRoutes(routes, facts).map(text);
      assert.deepEqual(messages, [bytes.replaceAll(" ", "")]);
    });
  }

  it("BGP-64: more communities than a byte can count have a longer length", () => {
    const many = Array.from({ length: 64 }, (_, index) => c(64512, index));
    const [message = ""] = encodeRoutes([route(web, { communities: many })], external).map(text);
    assert.ok(message.includes("d0080100fc000000fc000001"), message);
  });

  it("BGP-62: E15, E16, E27, E34 withdraw, and end a family's routes", () => {
    const withdraw = (...prefixes: string[]) => encodeWithdrawals(prefixes.map(prefix)).map(text);
    assert.deepEqual(withdraw(web), ["001c02000520cb0071050000"]);
    assert.deepEqual(withdraw("203.0.113.0/24", "198.51.96.0/20", "10.128.0.0/9", "0.0.0.0/0"), [
      "002302000c18cb007114c63360090a80000000",
    ]);
    assert.deepEqual(withdraw("2001:db8:ffff::1/128", "2001:db8:ffff::/64"), [
      "0037020000 0020800f1d00020180 20010db8ffff0000000000000000000140 20010db8ffff0000".replaceAll(
        " ",
        "",
      ),
    ]);
    assert.deepEqual(
      [4, 6].map((family) => text(encodeEndOfRib(family as 4 | 6))),
      ["00170200000000", "001d0200000006800f03000201"],
    );
  });

  it("BGP-61, BGP-62: any number of routes fits into messages, all are read back, and few messages do", () => {
    const all = Array.from({ length: 10_000 }, (_, index) => {
      const [a, b] = [index >> 8, index & 0xff];
      return route(index % 2 === 0 ? `203.0.${a}.${b}/32` : `2001:db8::${a}:${b}/128`);
    });
    const messages = [
      ...encodeRoutes(all, external),
      ...encodeWithdrawals(all.map((route) => route.prefix)),
    ];
    assert.ok(messages.length < 80, `${messages.length} messages`);
    assert.ok(messages.every(({ length }) => length <= 4096));
    const read = messages.map((message) => decodeUpdate(message.subarray(19)));
    assert.equal(read.flatMap(({ announced }) => announced).length, all.length);
    assert.equal(read.flatMap(({ withdrawn }) => withdrawn).length, all.length);
  });
});

describe("the stream of messages", () => {
  it("is cut into messages, however it arrives", () => {
    const sent = [encodeBgpMessage("keepalive"), encodeOpen(open(64512, 90, "192.0.2.10"))];
    const bytes = Buffer.concat(sent);
    for (const size of [1, 7, 19, 1000]) {
      const reader = new MessageReader();
      const types: string[] = [];
      for (let at = 0; at < bytes.length; at += size) {
        types.push(...reader.read(bytes.subarray(at, at + size)).messages.map(({ type }) => type));
      }
      assert.deepEqual(types, ["keepalive", "open"]);
    }
  });

  it("BGP-58: ends with a NOTIFICATION where framing is lost", () => {
    const good = encodeBgpMessage("keepalive");
    const broken = (at: number, value: number) =>
      Uint8Array.from(good, (byte, index) => (index === at ? value : byte));
    for (const [bytes, code] of [
      [broken(3, 0), "1/1"],
      [broken(18, 9), "1/3"],
      [broken(17, 18), "1/2"],
      [broken(16, 0x20), "1/2"],
    ] as const) {
      const { messages, fault } = new MessageReader().read(Buffer.concat([good, bytes]));
      assert.equal(messages.length, 1);
      assert.equal(`${fault?.code}/${fault?.subcode}`, code);
    }
  });

  it("E35 to E37: NOTIFICATIONs", () => {
    const data = hex("08 647261696e696e67");
    assert.equal(text(encodeNotification(notice(6, 2, data))), "001e03060208647261696e696e67");
    assert.equal(text(encodeNotification(notice(4, 0))), "0015030400");
  });

  it("BGP-86: no bytes make a decoder throw", () => {
    const bytes = fc.uint8Array({ maxLength: 120 });
    fc.assert(
      fc.property(bytes, (byte) => {
        decodeOpen(byte);
        decodeUpdate(byte);
        new MessageReader().read(byte);
      }),
      {
        seed: Number(process.env["FUZZ_SEED"] ?? 1),
        numRuns: Number(process.env["FUZZ_RUNS"] ?? 3000),
      },
    );
  });
});
