import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { InterfaceTable } from "./interface-table.ts";
import { dumpRequest, type NetlinkMessage, parseNetlink, RTM_GETLINK } from "./netlink-messages.ts";

/** Recorded on Linux 6.18. Of links only the attributes address, name, operstate, master and one more are kept. */
const captured = {
  lo: "4400000010000200000000008f24000000000403010000000800000000000000070003006c6f000008000d00e803000005001000020000000a0001000000000000000000",
  done: "1400000003000200000000008f24000000000000",
  linkDown:
    "44000000100000000000000000000000000001000300000002100000ffffffff070003007630000008000d00e803000005001000020000000a00010076ea91a05c140000",
  linkUp:
    "4400000010000000000000000000000000000100030000000310000001000000070003007630000008000d00e803000005001000030000000a00010076ea91a05c140000",
  address:
    "4c000000140000009758036b9b2400000218800003000000080001000a010203080002000a0102030700030076300000080008008000000014000600fffffffffffffffffe430400fe430400",
  inBridge:
    "4c00000010000000000000000000000000000100030000000310000000000000070003007630000008000d00e8030000050010000300000008000a00040000000a00010076ea91a05c140000",
  bridgePort:
    "4400000010000000000000000000000007000100030000000310000000000000070003007630000008000a000400000005001000030000000a00010076ea91a05c140000",
  bridgePortGone:
    "4400000011000000000000000000000007000100030000000310000000000000070003007630000008000a000400000005001000030000000a00010076ea91a05c140000",
  addressGone:
    "4c000000150000009758036ba32400000218800003000000080001000a010203080002000a0102030700030076300000080008008000000014000600fffffffffffffffffe430400fe430400",
  linkLocal:
    "500000001400000000000000000000000a4080fd0300000014000100fe800000000000006c7a8cfffe429d3a14000600ffffffffffffffffd8b01400d8b01400080008008000000005000b0003000000",
  linkGone:
    "44000000110000000000000000000000000001000300000002100000ffffffff070003007630000008000d00e803000005001000020000000a00010076ea91a05c140000",
};

const parse = (...hex: string[]) => parseNetlink(Buffer.from(hex.join(""), "hex"));

function isOfTable(message: NetlinkMessage): message is Parameters<InterfaceTable["apply"]>[0] {
  return !["done", "interrupted", "error"].includes(message.kind);
}

/** The interface table after these messages. */
function tableAfter(...hex: string[]): InterfaceTable {
  const table = new InterfaceTable();
  for (const message of parse(...hex)) {
    if (isOfTable(message)) table.apply(message);
  }
  return table;
}

describe("netlink messages", () => {
  it("L2-211: a captured link is read with index, name, flags, MAC and state", () => {
    assert.deepEqual(parse(captured.linkUp), [
      {
        kind: "link",
        link: {
          index: 3,
          name: "v0",
          flags: 0x1003,
          mac: "76:ea:91:a0:5c:14",
          operState: "lowerlayerdown",
        },
      },
    ]);
  });

  it("L2-81: membership in a bridge is read from the link itself, not from the bridge's own messages", () => {
    const [link] = parse(captured.inBridge);
    assert.equal(link?.kind === "link" && link.link.masterIndex, 4);
    assert.deepEqual(parse(captured.bridgePort, captured.bridgePortGone), []);
  });

  it("L2-183 L2-87: what a wireless driver says about a link leaves its MAC address and state as they were", () => {
    // SIOCGIWSCAN of wext-core. It has the link's name and the event, but no data about the link.
    const scanned =
      "30000000100000000000000000000000000001000300000003100000000000000700030076300000" +
      "08000b00198b0000";
    assert.deepEqual(parse(scanned), []);
    const [before, after] = [tableAfter(captured.linkUp), tableAfter(captured.linkUp, scanned)];
    assert.deepEqual(after.interfaces(), before.interfaces());
  });

  it("L2-211: captured addresses come and go", () => {
    assert.deepEqual(parse(captured.address, captured.addressGone), [
      { kind: "address", index: 3, address: "10.1.2.3", subnet: "10.1.2.0/24", isTentative: false },
      { kind: "address-gone", index: 3, address: "10.1.2.3", subnet: "10.1.2.0/24" },
    ]);
  });

  it("an address with a peer is in the subnet of the peer, as the kernel's route says", () => {
    const withPeer = captured.address.replace("080001000a010203", "08000100c0a80501");
    assert.notEqual(withPeer, captured.address);
    assert.deepEqual(parse(withPeer), [
      {
        kind: "address",
        index: 3,
        address: "10.1.2.3",
        subnet: "192.168.5.0/24",
        isTentative: false,
      },
    ]);
  });

  it("L2-110 L2-87: an IPv6 address is not in use while it is tentative, or where it was found taken", () => {
    const address = "fe80::6c7a:8cff:fe42:9d3a";
    const withFlags = (flags: string) => captured.linkLocal.replace("0a4080fd", `0a40${flags}fd`);
    for (const [flags, isTentative] of [
      ["80", false],
      ["c0", true], // dumped during duplicate address detection
      ["c4", false], // optimistic (RFC 4429)
      ["c8", true], // detection failed
      ["88", true],
    ] as const) {
      assert.deepEqual(parse(withFlags(flags)), [
        { kind: "address", index: 3, address, subnet: "fe80::/64", isTentative },
      ]);
    }
    const addresses = (...hex: string[]) => tableAfter(...hex).interfaces()[0]?.addresses;
    assert.deepEqual(addresses(captured.linkUp, withFlags("c0")), []);
    assert.deepEqual(addresses(captured.linkUp, withFlags("c0"), captured.linkLocal), [address]);
    assert.deepEqual(addresses(captured.linkUp, captured.linkLocal, withFlags("c8")), []);
  });

  it("BGP-73: it is a change when an address becomes deprecated, and the table says how long each lasts", () => {
    const table = tableAfter(captured.linkUp, captured.linkLocal);
    for (const [flags, lifetime] of [
      ["00", "leased"],
      ["01", "temporary"],
      ["21", "deprecated"],
      ["80", undefined],
    ]) {
      const [message] = parse(captured.linkLocal.replace("0a4080fd", `0a40${flags}fd`));
      assert.ok(message && isOfTable(message) && table.apply(message));
      assert.equal(table.interfaces()[0]?.lifetimes?.["fe80::6c7a:8cff:fe42:9d3a"], lifetime);
    }
  });

  it("L2-80: the end of a dump and a deleted link are read", () => {
    assert.deepEqual(parse(captured.done), [{ kind: "done" }]);
    const interrupted = captured.done.replace("03000200", "03001200");
    assert.deepEqual(parse(interrupted), [{ kind: "interrupted" }, { kind: "done" }]);
    // In a long dump the kernel marks the first message after the change, and not the last one.
    const link = captured.linkUp.replace("4400000010000000", "4400000010001200");
    const kinds = parse(link, captured.done).map(({ kind }) => kind);
    assert.deepEqual(kinds, ["interrupted", "link", "done"]);
    assert.deepEqual(parse(captured.linkGone), [{ kind: "link-gone", index: 3 }]);
  });

  it("L2-80: a dump request asks for everything", () => {
    const expected = "20000000120001030000000000000000".padEnd(64, "0");
    assert.equal(dumpRequest(RTM_GETLINK).toString("hex"), expected);
  });

  it("L2-205: truncated and random bytes never throw", () => {
    const whole = Buffer.from(Object.values(captured).join(""), "hex");
    for (let length = 0; length <= whole.length; length++) parseNetlink(whole.subarray(0, length));
    fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 120 }),
        (bytes) => void parseNetlink(Buffer.from(bytes)),
      ),
    );
    fc.assert(
      fc.property(fc.nat(whole.length - 1), fc.nat(255), (at, byte) => {
        const broken = Buffer.from(whole);
        broken[at] = byte;
        parseNetlink(broken);
      }),
    );
  });
});

describe("interface table", () => {
  it("L2-81: has the properties that the checks of an interface need", () => {
    const [lo, v0] = tableAfter(captured.lo, captured.linkUp, captured.address).interfaces();
    assert.deepEqual([lo?.name, lo?.canBroadcast, lo?.hasNoArp], ["lo", false, false]);
    assert.deepEqual(v0, {
      index: 3,
      name: "v0",
      mac: "76:ea:91:a0:5c:14",
      isUp: true,
      canBroadcast: true,
      hasNoArp: false,
      operState: "lowerlayerdown",
      addresses: ["10.1.2.3"],
      subnets: ["10.1.2.0/24"],
    });
  });

  it("L2-87: follows links and addresses as they change and go", () => {
    const isUp = (...hex: string[]) => tableAfter(...hex).interfaces()[0]?.isUp;
    assert.equal(isUp(captured.linkDown), false);
    assert.equal(isUp(captured.linkDown, captured.linkUp), true);
    const bridged = tableAfter(captured.linkUp, captured.inBridge).interfaces()[0];
    assert.equal(bridged?.masterIndex, 4);
    const table = tableAfter(captured.linkUp, captured.address, captured.linkGone, captured.linkUp);
    assert.deepEqual(table.interfaces()[0]?.addresses, []);
  });

  it("L2-87: an address with two prefixes stays when one of them is removed", () => {
    const ofOne = (hex: string) => hex.replace("02188000", "02208000");
    const both = [captured.linkUp, captured.address, ofOne(captured.address)];
    const addressesIn = (...hex: string[]) => {
      const [found] = tableAfter(...hex).interfaces();
      return [found?.addresses, found?.subnets];
    };
    assert.deepEqual(addressesIn(...both), [["10.1.2.3"], ["10.1.2.0/24", "10.1.2.3/32"]]);
    assert.deepEqual(addressesIn(...both, ofOne(captured.addressGone)), [
      ["10.1.2.3"],
      ["10.1.2.0/24"],
    ]);
    assert.deepEqual(addressesIn(...both, captured.addressGone), [["10.1.2.3"], ["10.1.2.3/32"]]);
  });

  it("L2-87: a message that repeats what is known changes nothing", () => {
    const table = tableAfter(captured.linkUp, captured.address);
    for (const message of parse(captured.linkUp, captured.address)) {
      if (isOfTable(message)) assert.equal(table.apply(message), false);
    }
  });
});
