/** BFD in a VRF, with a real FRR. In a kernel without VRFs the interface itself stands in for one. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrr,
  startSpeaker,
  torConfiguration,
  withFrr,
} from "./router-and-speaker.ts";

const configuration = torConfiguration(
  ...[nodeAddress, "10.99.0.11", "fd00:99::10"].flatMap((address) =>
    neighbourLines(address, "bfd"),
  ),
  "address-family ipv6 unicast",
  "neighbor fd00:99::10 activate",
);
const profiles = [{ name: "p" }];

async function start(t: TestContext) {
  const wire = await startCable(t, []);
  const hasVrf =
    wire.run("node", ["sh", "-c", "ip link add red up type vrf table 10 2>&1"]).status === 0;
  if (hasVrf) wire.ip("node", "link set eth0 master red");
  // Packets of a socket that is bound to no device leave by another interface.
  const sysctls = { "ipv4/conf/all/rp_filter": 0, "ipv4/conf/eth0/rp_filter": 0 };
  await wire.add({
    hosts: { node: { sysctls, routes: ["10.99.0.1/32 dev other0"] } },
    links: [
      [
        { host: "node", name: "other0" },
        { host: "node", name: "other1" },
      ],
    ],
  });
  wire.ip("node", `addr add ${nodeAddress}/24 dev eth0`, "addr add fd00:99::10/64 dev eth0 nodad");
  const speaker = startSpeaker(t, wire);
  const frr = await startFrr(t, wire.on("client"), configuration);
  const sessionsUp = async () =>
    (await speaker.metrics()).filter((line) => line.startsWith("metallb_bfd_session_up{")).sort();
  return { wire, frr, speaker, sessionsUp, vrf: hasVrf ? "red" : "eth0" };
}

describe("BFD in a VRF", withFrr, () => {
  it("BFD-7, BGP-85: comes up in both families, beside a silent peer with the same address outside", async (t) => {
    const { frr, speaker, sessionsUp, vrf } = await start(t);
    const outside = { name: "outside", address: "10.99.0.1", bfdProfile: "p" };
    speaker.order({ profiles, peers: [outside] });
    await frr.expect(async () => assert.equal((await sessionsUp()).length, 1));
    const inside = { ...outside, name: "four", vrf };
    speaker.order({
      profiles,
      peers: [outside, inside, { ...inside, name: "six", address: "fd00:99::1" }],
    });
    await frr.expectBfd(nodeAddress, "fd00:99::10");
    await frr.expect(async () =>
      assert.deepEqual(await sessionsUp(), [
        'metallb_bfd_session_up{peer="10.99.0.1",vrf="default"} 0',
        `metallb_bfd_session_up{peer="10.99.0.1",vrf="${vrf}"} 1`,
        `metallb_bfd_session_up{peer="fd00:99::1",vrf="${vrf}"} 1`,
      ]),
    );
  });

  it("BFD-8: begins when the node gets its source address", async (t) => {
    const { wire, frr, speaker, vrf } = await start(t);
    const peer = {
      name: "late",
      address: "10.99.0.1",
      sourceAddress: "10.99.0.11",
      bfdProfile: "p",
      vrf,
    };
    speaker.order({ profiles, peers: [peer] });
    await speaker.log.expect({ op: "bfd", error: /^BFD with / });
    await frr.expectBfd();
    wire.ip("node", "addr add 10.99.0.11/24 dev eth0");
    await frr.expectBfd("10.99.0.11");
  });
});
