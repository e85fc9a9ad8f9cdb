/** What a session with FRR goes through in months: many changes of Services, a filter, a node that dies. */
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

/** `lines`: further ones of the router's section for BGP. */
function start(t: TestContext, ...lines: string[]) {
  const bgp = torConfiguration(
    "bgp graceful-restart",
    ...neighbourLines(nodeAddress, "passive"),
    ...lines,
  );
  return startFrrAndSpeaker(t, `ip prefix-list short permit 0.0.0.0/0 le 24\n${bgp}`);
}

describe("a long session with FRR", withFrr, () => {
  it("BGP-50: 500 changes of Services leave the session as it is, and take no more messages", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [tor] });
    await speaker.established();
    await frr.expectSession(nodeAddress);
    const before = await frr.neighbour(nodeAddress);
    for (let number = 0; number < 250; number += 1) {
      speaker.order({ announce: { ...web, prefixes: [`203.0.113.${number}/32`] } });
      speaker.order({ announce: { ...web, service: "shop/api", prefixes: ["198.51.100.7/32"] } });
    }
    await frr.expectRoute("203.0.113.249/32");
    const after = await frr.neighbour(nodeAddress);
    assert.equal(after.connectionsEstablished, before.connectionsEstablished);
    const updates = after.messageStats.updatesRecv - before.messageStats.updatesRecv;
    assert.ok(updates <= 500, `${updates} updates`);
  });

  it("BGP-58: a router that takes no /32 has the aggregate, and the speaker knows how many it took", async (t) => {
    const [family, filter] = [
      "address-family ipv4 unicast",
      `neighbor ${nodeAddress} prefix-list short in`,
    ];
    const { frr, speaker, bgp } = await start(t, family, filter);
    speaker.order({ peers: [tor], announce: { ...web, prefixes: [webPrefix, "203.0.113.0/24"] } });
    await speaker.until(
      ({ prefixesSent, prefixesTaken }) => prefixesSent === 2 && prefixesTaken === 1,
    );
    await frr.expectRoute("203.0.113.0/24");
    assert.equal(await frr.route(webPrefix), undefined);
    await bgp(family, `no ${filter}`);
    await frr.show(`clear bgp ${nodeAddress}`);
    await frr.expectRoute(webPrefix);
  });

  it("BGP-76: graceful restart keeps no route to a node that is dead, nor one of a removed peer", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({
      peers: [{ ...tor, gracefulRestart: true, holdTimeSeconds: 3 }],
      announce: web,
    });
    await speaker.until(({ state, holdSeconds }) => state === "established" && holdSeconds === 3);
    await frr.expectRoute(webPrefix);
    speaker.pause(true);
    await frr.expectNoRoute(webPrefix);
    speaker.pause(false);
    await frr.expectRoute(webPrefix);
    speaker.order({ peers: [] });
    await frr.expectNoRoute(webPrefix);
  });
});
