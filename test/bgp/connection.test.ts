/** Options of the TCP connection with a real FRR: hop limits, the device, the address that it comes from. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  neighbourLines,
  nodeAddress,
  startFrrAndSpeaker,
  tor,
  torConfiguration,
  web,
  webPrefix,
  withFrr,
} from "./router-and-speaker.ts";
import { noVrfs } from "../../tools/test-counts.ts";

/** `neighbours`: the addresses from which the router takes sessions. */
const start = (t: TestContext, neighbours = [nodeAddress]) =>
  startFrrAndSpeaker(
    t,
    torConfiguration(...neighbours.flatMap((neighbour) => neighbourLines(neighbour))),
  );

describe("connections with FRR", withFrr, () => {
  it("BGP-77: takes packets of a near router only, and names the setting where none comes", async (t) => {
    const { frr, speaker, bgp } = await start(t);
    speaker.order({ peers: [{ ...tor, ttlSecurityHops: 1 }], announce: web });
    assert.match(await speaker.error(/./), /; ttl-security is set, which the router needs too$/);
    speaker.order({ peers: [] });
    await bgp(`neighbor ${nodeAddress} ttl-security hops 1`);
    speaker.order({ peers: [{ ...tor, ttlSecurityHops: 1 }], announce: web });
    await speaker.established();
    await frr.expectRoute(webPrefix);
  });

  it("OWN-13: connects from the address that each node has on an interface, and names the others", async (t) => {
    const { wire, frr, speaker } = await start(t, ["10.99.0.12"]);
    const eth1 = { host: "node", name: "eth1", addresses: ["10.99.0.12/32"] };
    await wire.add({ links: [[eth1, { host: "node", name: "eth2" }]] });
    speaker.order({ peers: [tor], announce: web });
    assert.match(
      await speaker.error(/neighbour.* also has/),
      /connects from 10\.99\.0\.10 and also has 10\.99\.0\.12 \(eth1\)$/,
    );
    speaker.order({ peers: [{ ...tor, source: { interface: "eth1" } }] });
    await speaker.established();
    await frr.expectRoute(webPrefix);
    speaker.order({ peers: [{ ...tor, source: { interface: "eth7" } }] });
    assert.match(
      await speaker.error(/eth7/),
      /this node has no IPv4 address on eth7, but 10\.99\.0\.10 \(eth0\)/,
    );
  });

  it("BGP-123, BGP-124: probes the connection, and moves to the node's new address", async (t) => {
    const { wire, frr, speaker } = await start(t, [nodeAddress, "10.99.0.13"]);
    speaker.order({ peers: [tor], announce: web });
    await speaker.established();
    await frr.expect(() => {
      const { stdout } = wire.run("node", ["ss", "-tno", "state", "established"]);
      assert.match(stdout, /:179 +timer:\(keepalive,([0-3][.\d]*(sec|ms)|\d+ms),/);
    });
    wire.ip("node", `addr del ${nodeAddress}/24 dev eth0`);
    wire.ip("node", "addr add 10.99.0.13/24 dev eth0");
    await frr.expectRoute(webPrefix, { via: "10.99.0.13" });
  });

  it("BGP-85: leaves by the device of the peer, whatever the routes say, and names one that is missing", async (t) => {
    const { wire, frr, speaker } = await start(t);
    wire.ip("node", "route del 10.99.0.0/24 dev eth0");
    speaker.order({ peers: [tor], announce: web });
    assert.match(await speaker.error(/./), /there is no route to it/);
    speaker.order({ peers: [{ ...tor, vrf: "red" }] });
    assert.match(await speaker.error(/red/), /this node has no VRF red$/);
    speaker.order({ peers: [{ ...tor, vrf: "eth0" }] });
    await speaker.established();
    await frr.expectRoute(webPrefix);
  });

  it("BGP-85: has a session in a VRF", async (t) => {
    const { wire, frr, speaker } = await start(t);
    if (wire.run("node", ["sh", "-c", "ip link add red up type vrf table 10 2>&1"]).status !== 0) {
      t.skip(noVrfs);
      return;
    }
    wire.ip("node", "link set eth0 master red");
    speaker.order({ peers: [{ ...tor, vrf: "red" }], announce: web });
    await speaker.established();
    await frr.expectRoute(webPrefix);
  });
});
