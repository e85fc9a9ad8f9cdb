import assert from "node:assert/strict";
import { it } from "node:test";
import { ethernet } from "../../../test/support/feature-rig.ts";
import { formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import { foreignAddress, macsOf, placeAddresses } from "./index.ts";

const lifetimes = {
  "fd00::7": "temporary",
  "fd00::200": "deprecated",
  "192.0.2.1": "leased",
} as const;
const interfaces = [
  ethernet(2, "fe80::1/64", "fd00:9::1/64", "10.0.0.1/24"),
  { ...ethernet(3, "fd00::200/128", "fd00::7/64", "fd00::1/64", "192.0.2.1/24"), lifetimes },
  ethernet(4, "fe80::2/64"),
];

function placed(address: string, more = {}): string {
  const found = placeAddresses(
    { addresses: [parseAddress(address)!], nodes: [], ...more },
    interfaces,
  );
  return "code" in found
    ? `${found.message}: ${found.fix}`
    : `${found.link.name} ${formatAddress(found.own)}`;
}

it("CP-10: the address goes to the interface of its subnet, and gossip uses a lasting address", () => {
  assert.equal(placed("192.0.2.200"), "eth1 192.0.2.1");
  assert.equal(placed("fd00::200"), "eth1 fd00::1");
  assert.equal(placed("192.0.2.200", { nodes: [parseAddress("10.0.0.1")] }), "eth1 10.0.0.1");
  for (const more of [{ interface: "eth0" }, { routerInterfaces: [undefined, 2, 3] }])
    assert.equal(placed("203.0.113.1", more), "eth0 10.0.0.1");
});

it("CP-10: a node's own address is never taken, and each obstacle has its fix", () => {
  assert.match(placed("192.0.2.1"), /is an address of eth1 already/);
  assert.match(placed("192.0.2.200", { routerInterfaces: [undefined] }), /no route to a router/);
  assert.match(placed("203.0.113.1"), /no interface is in the subnet/);
  assert.match(placed("192.0.2.200", { interface: "eth9" }), /has no interface eth9/);
  assert.match(placed("192.0.2.200", { interface: "eth2" }), /eth2 has no address/);
});

it("CP-10: each address and each listed node counts, and an interface only by its whole name", () => {
  const parsed = (...texts: string[]) => texts.map((text) => parseAddress(text)!);
  assert.match(
    foreignAddress(parsed("192.0.2.200", "fd00::1"), interfaces)!.message,
    /^fd00::1 is an address of eth1/,
  );
  assert.equal(
    placed("192.0.2.200", { nodes: parsed("10.0.0.10", "fd00:9::1", "10.0.0.2") }),
    "eth1 fd00:9::1",
  );
  assert.match(placed("192.0.2.200", { interface: "eth" }), /has no interface eth:/);
});

it("CP-10: an address that kube-proxy has put on its own interface is free", () => {
  const ofIpvs = { ...ethernet(9, "192.0.2.200/32"), name: "kube-ipvs0" };
  const request = { addresses: [parseAddress("192.0.2.200")!], nodes: [] };
  assert.deepEqual(
    placeAddresses(request, [ofIpvs, ...interfaces]),
    placeAddresses(request, interfaces),
  );
});

it("CP-10: only an address that is deprecated and expires is the pod's own, on lo too", () => {
  const ip = parseAddress("192.0.2.200")!;
  const isForeign = (name: string, lifetime: "deprecated" | "deprecated-permanent" | "leased") =>
    foreignAddress(
      [ip],
      [{ ...ethernet(2, "192.0.2.200/32"), name, lifetimes: { "192.0.2.200": lifetime } }],
    ) !== undefined;
  for (const name of ["eth0", "lo"])
    assert.deepEqual(
      [
        isForeign(name, "deprecated"),
        isForeign(name, "deprecated-permanent"),
        isForeign(name, "leased"),
      ],
      [false, true, true],
    );
});

it("CP-10: the first and the last address of a subnet are refused, but not in a subnet of two", () => {
  assert.match(placed("192.0.2.255"), /^192.0.2.255 is the broadcast address of 192.0.2.0\/24/);
  assert.match(placed("192.0.2.0"), /is the network address/);
  assert.match(placed("fd00::"), /is the network address of fd00::\/64/);
  assert.equal(placed("fd00::ffff:ffff:ffff:ffff"), "eth1 fd00::1");
  const request = { addresses: [parseAddress("10.0.0.1")!], nodes: [] };
  assert.ok("link" in placeAddresses(request, [ethernet(2, "10.0.0.0/31")]));
});

it("CP-19: a node's MAC addresses begin with that of its link, and leave out those of pods", () => {
  const all = [...interfaces, { ...ethernet(5), name: "veth1" }, { ...ethernet(6), isUp: false }];
  assert.deepEqual(
    macsOf(interfaces[1]!, all).map((mac) => mac.at(-1)),
    ["3", "2", "4"],
  );
});
