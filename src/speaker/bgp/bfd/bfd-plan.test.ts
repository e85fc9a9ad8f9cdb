import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import { type IpAddress, parseAddress } from "../../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../../protocols/layer2/index.ts";
import { BfdPlan } from "./bfd-plan.ts";

const eth0: NetworkInterface = {
  index: 3,
  name: "eth0",
  mac: "02:00:00:00:00:01",
  isUp: true,
  canBroadcast: true,
  hasNoArp: false,
  operState: "up",
  addresses: ["192.0.2.10", "2001:db8::10"],
  subnets: ["192.0.2.0/24", "2001:db8::/64"],
};
const profile: BfdProfile = { name: "fast", echoMode: false, passiveMode: false };
const echo = { ...profile, echoMode: true };

function peer(address: string, more: Partial<Peer> = {}): Peer {
  return {
    name: address,
    localAsn: 64512,
    peerAsn: 64513,
    address: parseAddress(address) as IpAddress,
    port: 179,
    nodeSelectors: [[]],
    password: "",
    bfdProfile: "fast",
    ebgpMultiHop: false,
    ...more,
  };
}

function plan(
  peers: readonly Peer[],
  {
    with: used = profile,
    isForwarding = true,
    interfaces = [eth0],
    neighbors = new Set<string>(),
  } = {},
) {
  const found = new BfdPlan({ interfaces, isForwarding: () => isForwarding, neighbors });
  for (const peer of peers) found.add(peer, used);
  return found;
}

describe("sessions of BFD", () => {
  const internal = { peerAsn: 64512 };
  const isMultihop = (...words: Parameters<typeof plan>) =>
    [...plan(...words).tasks.values()][0]?.isMultihop;

  it("BFD-7: are multihop with ebgpMultiHop, and inside one AS where the peer is on no subnet of the node", () => {
    assert.equal(isMultihop([peer("192.0.2.1")]), false);
    assert.equal(isMultihop([peer("198.51.100.1")]), false);
    assert.equal(isMultihop([peer("192.0.2.1", { ebgpMultiHop: true })]), true);
    assert.equal(isMultihop([peer("192.0.2.1", internal)]), false);
    assert.equal(isMultihop([peer("2001:db8::1", internal)]), false);
    assert.equal(isMultihop([peer("198.51.100.1", internal)]), true);
    assert.equal(isMultihop([peer("198.51.100.1", { peerAsn: 0, dynamicAsn: "internal" })]), true);
  });

  it("BFD-7: stay single hop while the subnet is away with its line", () => {
    const neighbors = new Set<string>();
    assert.equal(isMultihop([peer("192.0.2.1", internal)], { neighbors }), false);
    assert.equal(isMultihop([peer("192.0.2.1", internal)], { neighbors, interfaces: [] }), false);
  });

  it("BFD-7: are one for all peers with the same addresses", () => {
    const other = peer("192.0.2.1", { name: "other", port: 1179 });
    const source = parseAddress("192.0.2.11") as IpAddress;
    const third = peer("192.0.2.1", { name: "third", sourceAddress: source });
    const { peersOf } = plan([peer("192.0.2.1"), other, third]);
    assert.deepEqual([...peersOf.values()], [["192.0.2.1", "other"], ["third"]]);
  });

  it("BFD-18: send and return echo packets where the router is an IPv4 neighbour", () => {
    const { tasks, problems } = plan([peer("192.0.2.1")], { with: echo });
    const [task] = tasks.values();
    assert.deepEqual([task?.settings.echoMs, task?.settings.returnedEchoMs], [50, 50]);
    const link = {
      interfaceIndex: 3,
      interfaceName: "eth0",
      mac: "02:00:00:00:00:01",
      address: "192.0.2.10",
    };
    assert.deepEqual(task?.echoLink, link);
    assert.equal(problems.size, 0);
  });

  it("BFD-18: return the router's echo packets without echoMode too, where the kernel does that", () => {
    const returned = (...words: Parameters<typeof plan>) => {
      const { tasks, problems } = plan(...words);
      const [task] = tasks.values();
      assert.deepEqual(
        [task?.settings.echoMs, task?.echoLink, problems.size],
        [undefined, undefined, 0],
      );
      return task?.settings.returnedEchoMs;
    };
    assert.equal(returned([peer("192.0.2.1")]), 50);
    assert.equal(returned([peer("192.0.2.1")], { with: { ...profile, echoIntervalMs: 80 } }), 80);
    assert.equal(returned([peer("192.0.2.1")], { isForwarding: false }), undefined);
    assert.equal(returned([peer("2001:db8::1")]), undefined);
  });

  it("BFD-8: take any TTL over several hops, unless the profile has a minimum", () => {
    const far = [peer("198.51.100.1", { ebgpMultiHop: true })];
    const min = (used: BfdProfile) => [...plan(far, { with: used }).tasks.values()][0]?.minimumTtl;
    assert.deepEqual([min(profile), min({ ...profile, minimumTtl: 250 })], [1, 250]);
  });

  it("BFD-7: come from the address of the BGP session, and so do their echo packets", () => {
    const found = plan([]);
    const annotated = peer("192.0.2.1", { source: { interface: "eth0" } });
    found.add(annotated, echo, { router: undefined, source: undefined });
    assert.equal(found.tasks.size, 0);
    found.add(annotated, echo, { router: undefined, source: parseAddress("192.0.2.201") });
    const [task] = found.tasks.values();
    assert.deepEqual([task?.source, task?.echoLink?.address], ["192.0.2.201", "192.0.2.201"]);
  });

  it("BFD-18: go on without where that cannot be, and the reason names the fix", () => {
    for (const address of ["198.51.100.1", "2001:db8::1"]) {
      const { tasks, problems } = plan([peer(address)], { with: echo });
      assert.equal([...tasks.values()][0]?.settings.echoMs, undefined);
      assert.match(
        [...problems].join(),
        /only reach IPv4 routers on a subnet.*: turn echoMode off/,
      );
    }
    const { tasks, problems } = plan([peer("192.0.2.1")], { with: echo, isForwarding: false });
    const { echoMs, returnedEchoMs } = [...tasks.values()][0]?.settings ?? {};
    assert.deepEqual([echoMs, returnedEchoMs], [50, undefined]);
    assert.match([...problems].join(), /net\.ipv4\.conf\.eth0\.forwarding is 0: set it to 1$/);
  });
});
