/** Which of its addresses a node uses, and how it names them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  formatAddress,
  type IpAddress,
  parseAddress,
  parsePrefix,
  type Prefix,
} from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { chooseSource, localEnd, otherAddresses } from "./node-addresses.ts";

const ip = (text: string) => parseAddress(text) as IpAddress;
const link = (name: string, addresses: readonly string[]): NetworkInterface => {
  const flags = { isUp: true, canBroadcast: true, hasNoArp: false };
  return { ...flags, index: 1, operState: "up", name, addresses };
};
const interfaces = [
  link("lo", ["127.0.0.1", "::1"]),
  link("eth0", ["203.0.113.10", "2001:db8::a", "fe80::1"]),
  link("eth1", ["10.20.0.10", "10.20.0.11", "fe80::1"]),
  link("cni0", ["10.244.0.1"]),
  link("cni1", ["10.245.0.1"]),
  link("cni2", ["10.246.0.1"]),
];

describe("addresses of a node", () => {
  it("BGP-68: the source is the address on an interface, or in a subnet", () => {
    const chosen = (source: Parameters<typeof chooseSource>[0], family: 4 | 6 = 4): string => {
      const found = chooseSource(source, family, interfaces);
      return typeof found === "string" ? found : formatAddress(found);
    };
    assert.equal(chosen({ interface: "eth1" }), "10.20.0.10");
    assert.equal(chosen({ interface: "eth0" }, 6), "2001:db8::a");
    assert.equal(chosen({ subnet: parsePrefix("10.20.0.11/32") as Prefix }), "10.20.0.11");
    assert.equal(
      chosen({ subnet: parsePrefix("192.0.2.0/24") as Prefix }),
      "this node has no IPv4 address in 192.0.2.0/24, but 203.0.113.10 (eth0), 10.20.0.10 (eth1), 10.244.0.1 (cni0), others",
    );
    assert.equal(
      chosen({ interface: "eth1" }, 6),
      "this node has no IPv6 address on eth1, but 2001:db8::a (eth0)",
    );
  });

  it("BGP-68: the source may be an address that was put on the loopback interface", () => {
    const routed = [link("lo", ["127.0.0.1", "10.255.0.7"])];
    assert.deepEqual(chooseSource({ interface: "lo" }, 4, routed), ip("10.255.0.7"));
  });

  it("BGP-73: the address that lasts longest comes first", () => {
    const eth0: NetworkInterface = {
      ...link("eth0", ["192.0.2.10", "fd00::5", "fd00::4", "fd00::3", "fd00::2", "fd00::1"]),
      subnets: ["192.0.2.0/24", "fd00::/64", "fd00::3/128"],
      lifetimes: { "fd00::5": "deprecated", "fd00::4": "temporary", "fd00::2": "leased" },
    };
    const others = localEnd("192.0.2.10", [eth0])?.others.map(formatAddress);
    assert.deepEqual(others, ["fd00::1", "fd00::2", "fd00::3", "fd00::4", "fd00::5"]);
  });

  it("names the others of the same family, one of each interface", () => {
    assert.equal(
      otherAddresses(ip("10.20.0.10"), interfaces),
      "203.0.113.10 (eth0), 10.20.0.11 (eth1), 10.244.0.1 (cni0), others",
    );
    assert.equal(otherAddresses(ip("2001:db8::a"), interfaces), "");
    assert.equal(otherAddresses(ip("fe80::1"), interfaces), "");
  });

  it("BGP-73, BGP-75: the end of a connection has the other addresses of its interface", () => {
    const others = (local: string) => localEnd(local, interfaces)?.others.map(formatAddress);
    assert.deepEqual(others("203.0.113.10"), ["2001:db8::a"]);
    // Interfaces may have the same link-local address.
    assert.deepEqual(others("fe80::1%eth1"), ["10.20.0.10", "10.20.0.11"]);
    assert.equal(localEnd("", interfaces), undefined);
  });
});
