/** A real FRR that refuses parts of a session, changes its filters, and is asked to use other paths. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrrAndSpeaker,
  tor,
  torConfiguration,
  web,
  webPrefix,
  withFrr,
} from "./router-and-speaker.ts";

/** `settings`: those of the router's neighbour. */
function start(t: TestContext, ...settings: string[]) {
  const cable = startCable(t, [`${nodeAddress}/24`, "fd00:99::10/64"]);
  return startFrrAndSpeaker(
    t,
    torConfiguration(...neighbourLines(nodeAddress, ...settings)),
    cable,
  );
}

describe("FRR that refuses something", withFrr, () => {
  it("BGP-51: with strict capabilities it gets a session without IPv6, and the user reads what is missing", async (t) => {
    const { frr, speaker } = await start(t, "strict-capability-match");
    speaker.order({
      peers: [{ ...tor, dualStackAddressFamily: true }],
      announce: { ...web, prefixes: [webPrefix, "2001:db8:1::5/128"] },
    });
    const { notSent } = await speaker.established();
    assert.match(notSent ?? "", /IPv6 prefixes not sent: 1/);
    await frr.expectRoute(webPrefix);
  });

  it("BGP-82: with roles it takes the one that fits, and otherwise both sides say which they have", async (t) => {
    const { speaker } = await start(t, "local-role provider strict-mode");
    speaker.order({ peers: [tor], announce: web });
    assert.match(await speaker.error(/role/), /expects another role/);
    speaker.order({ peers: [{ ...tor, role: "peer" }] });
    assert.match(await speaker.error(/role/), /role peer.*role provider|expects another role/);
    speaker.order({ peers: [{ ...tor, role: "customer" }] });
    assert.ok((await speaker.established()).offers?.includes("role provider"));
  });

  it("BGP-58: a changed filter counts at once, in the same session", async (t) => {
    const { frr, speaker, bgp } = await start(t);
    speaker.order({ peers: [tor], announce: web });
    await speaker.established();
    await frr.expectRoute(webPrefix);
    await frr.configure("route-map in permit 10", "set metric 77");
    await bgp("address-family ipv4 unicast", `neighbor ${nodeAddress} route-map in in`);
    await frr.show(`clear bgp ipv4 unicast ${nodeAddress} soft in`);
    await frr.expectRoute(webPrefix, { text: /"metric":77/ });
    assert.equal(await frr.sessionCount(nodeAddress), 1);
  });

  it("BGP-78: a Service that is handed over becomes the last choice", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [tor], announce: web });
    await frr.expectRoute(webPrefix);
    speaker.order({ handOver: web.service });
    await frr.expectRoute(webPrefix, { text: /gracefulShutdown|graceful-shutdown|65535:0/i });
    await frr.expectRoute(webPrefix, { text: /"locPrf":0|"localpref":0/i });
  });
});
