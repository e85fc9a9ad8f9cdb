import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseAddress } from "../ip/index.ts";
import type { NdpInterface } from "./interface-plan.ts";
import { arp, ndp } from "./resolution-protocols.ts";

const eth0: NdpInterface = {
  index: 2,
  name: "eth0",
  mac: "52:54:00:12:34:56",
  isUp: true,
  canBroadcast: true,
  hasNoArp: false,
  operState: "up",
  addresses: ["fe80::5054:ff:fe12:3456"],
  linkLocal: parseAddress("fe80::5054:ff:fe12:3456")!,
};
const hex = (frames: readonly Uint8Array[]) =>
  frames.map((frame) => Buffer.from(frame).toString("hex"));

describe("gratuitous frames", () => {
  it("L2-135: are a request and then a reply for an IPv4 address, byte for byte", () => {
    const common = (operation: string) =>
      `ffffffffffff5254001234560806000108000604${operation}` +
      `525400123456c0a801f0ffffffffffffc0a801f0${"00".repeat(18)}`;
    const frames = arp.gratuitousFrames(eth0, parseAddress("192.168.1.240")!);
    assert.deepEqual(hex(frames), [common("0001"), common("0002")]);
  });

  it("L2-136 L2-123: are one advertisement to all nodes for an IPv6 address, with S clear and O set, byte for byte", () => {
    const expected =
      "333300000001 525400123456 86dd 60000000 0020 3a ff fe80000000000000505400fffe123456" +
      "ff020000000000000000000000000001 88 00 4e64 20000000 fd000001000000000000000000000240" +
      "02 01 525400123456";
    const frames = ndp.gratuitousFrames(eth0, parseAddress("fd00:1::240")!);
    assert.deepEqual(hex(frames), [expected.replaceAll(" ", "")]);
  });

  it("L2-231: name the MAC address of an absent node, and come from this interface", () => {
    const on = { ...eth0, macFor: () => "02:00:00:00:00:aa" };
    const frames = [
      ...arp.gratuitousFrames(on, parseAddress("192.168.1.240")!),
      ...ndp.gratuitousFrames(on, parseAddress("fd00:1::240")!),
    ];
    for (const frame of hex(frames)) assert.match(frame, /^.{12}525400123456.*0200000000aa/);
  });

  it("L2-142: are counted for each attempt with NDP, and for each sent frame with ARP", () => {
    assert.deepEqual([arp.countsFailedTries, ndp.countsFailedTries], [false, true]);
  });
});
