/** Sessions with a real FRR: what it has in its table is what counts. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrrAndSpeaker,
  startSpeaker,
  tor,
  torConfiguration,
  web,
  webPrefix,
  withFrr,
} from "./router-and-speaker.ts";

const nodeAddress6 = "fd00:99::10";
const fastBfd = "bfd\n profile fast\n  transmit-interval 60\n  receive-interval 60\n";
const withBfd = `neighbor ${nodeAddress} bfd profile fast`;

/** `lines`: further ones of the router's section for BGP. */
function start(t: TestContext, ...lines: string[]) {
  const configuration = torConfiguration(
    ...neighbourLines(nodeAddress),
    ...neighbourLines(nodeAddress6),
    ...lines,
    "address-family ipv6 unicast",
    `neighbor ${nodeAddress} activate`,
  );
  const cable = startCable(t, [`${nodeAddress}/24`, `${nodeAddress6}/64`]);
  return startFrrAndSpeaker(t, fastBfd + configuration, cable);
}

describe("BGP with FRR", withFrr, () => {
  it("BGP-69: with a password on both sides there is a session, and otherwise the reason names it", async (t) => {
    const { frr, speaker, bgp } = await start(t);
    const password = "correct-horse";
    speaker.order({ peers: [{ ...tor, password }], announce: web });
    const failed = await speaker.until(({ lastError }) => /password/.test(lastError ?? ""));
    assert.match(failed.lastError ?? "", /no answer.*; a password is set, which must be the same/);
    assert.ok(!JSON.stringify(failed).includes(password));
    await bgp(`neighbor ${nodeAddress} password ${password}`);
    await speaker.established();
    await frr.expectRoute(webPrefix);
  });

  it("announces, changes and withdraws routes of both families", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [{ ...tor, dualStackAddressFamily: true }] });
    const announce = { ...web, communities: [64512 * 65536 + 7] };
    speaker.order({ announce: { ...announce, prefixes: [webPrefix, "2001:db8:1::5/128"] } });
    await speaker.established();
    await frr.expectRoute(webPrefix, { nextHops: [nodeAddress], text: /64512:7/ });
    await frr.expectRoute("2001:db8:1::5/128", { via: nodeAddress6 });
    speaker.order({ announce: { ...announce, prefixes: ["203.0.113.6/32"] } });
    await frr.expectNoRoute(webPrefix);
    await frr.expectRoute("203.0.113.6/32");
  });

  it("BGP-58: learns which prefixes the router took, as FRR sends them back", async (t) => {
    const { speaker } = await start(t);
    speaker.order({ peers: [tor], announce: { ...web, prefixes: [webPrefix, "203.0.113.6/32"] } });
    await speaker.until(({ prefixesTaken }) => prefixesTaken === 2);
    speaker.order({ announce: web });
    await speaker.until(({ prefixesTaken }) => prefixesTaken === 1);
  });

  it("BGP-50: gives it 10,000 prefixes in few messages, and takes them back", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [tor], announce: web });
    await frr.expectRoute(webPrefix);
    const prefixes = Array.from({ length: 10_000 }, (_, at) => `198.18.${at >> 8}.${at & 255}/32`);
    speaker.order({ announce: { ...web, service: "shop/many", prefixes } });
    await frr.expectRoute("198.18.39.15/32");
    speaker.order({ withdraw: "shop/many" });
    await frr.expectNoRoute("198.18.39.15/32");
    await frr.expectRoute(webPrefix);
  });

  it("BGP-20, BGP-24, BGP-27: a changed peer and changed routes leave the sessions of others as they are", async (t) => {
    const { frr, speaker } = await start(t);
    const six = { name: "six", address: "fd00:99::1" };
    const sessions = () =>
      Promise.all([nodeAddress, nodeAddress6].map((address) => frr.sessionCount(address)));
    speaker.order({ peers: [tor, six], announce: { ...web, prefixes: ["203.0.113.7/32"] } });
    await frr.expectRoute("203.0.113.7/32");
    await speaker.established("six");
    await frr.expectSession(nodeAddress6);
    speaker.order({ peers: [tor, six], announce: { ...web, prefixes: ["203.0.113.8/32"] } });
    await frr.expectRoute("203.0.113.8/32");
    assert.deepEqual(await sessions(), [1, 1]);
    speaker.order({ peers: [tor, { ...six, holdTimeSeconds: 30 }], announce: web });
    await speaker.until(({ holdSeconds }) => holdSeconds === 30, "six");
    await frr.expectRoute(webPrefix);
    await frr.expect(async () => assert.deepEqual(await sessions(), [1, 2]));
    speaker.order({ peers: [tor] });
    await speaker.established();
    assert.equal(await frr.sessionCount(nodeAddress), 1);
  });

  it("BGP-70: a router that checks the hop limit takes the session", async (t) => {
    const { frr, speaker } = await start(t, `neighbor ${nodeAddress} ttl-security hops 1`);
    speaker.order({ peers: [tor], announce: web });
    await speaker.established();
    await frr.expectRoute(webPrefix);
  });

  it("BGP-53: an AS that the router does not expect is named", async (t) => {
    const { speaker } = await start(t);
    speaker.order({ peers: [{ ...tor, localAsn: 64999 }] });
    assert.match(await speaker.error(/AS 64999/), /does not expect AS 64999 from this node/);
  });

  it("shows the operator's words while the router has the neighbour switched off", async (t) => {
    const { frr, speaker, bgp } = await start(t);
    speaker.order({ peers: [tor] });
    await speaker.established();
    await frr.expectSession(nodeAddress);
    const lost = speaker.until(({ state }) => state !== "established");
    await bgp(`neighbor ${nodeAddress} shutdown message fibre work until 18h`);
    assert.match(
      (await lost).lastError ?? "",
      /switched off at 10\.99\.0\.1:179: "fibre work until 18h"/,
    );
  });

  it("BGP-47: notices a router that hangs by the hold time, and comes back with all routes", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [{ ...tor, holdTimeSeconds: 3 }], announce: web });
    await speaker.established();
    await frr.expectRoute(webPrefix);
    const before = await frr.sessionCount(nodeAddress);
    frr.pause(true);
    const silent = await speaker.until(({ state }) => state !== "established");
    assert.match(silent.lastError ?? "", /silent for 3 s/);
    frr.pause(false);
    await speaker.established();
    await frr.expect(async () => assert.ok((await frr.sessionCount(nodeAddress)) > before));
    await frr.expectRoute(webPrefix);
  });

  it("BGP-80, BGP-84: has another AS for this router, and tries again in a fixed time", async (t) => {
    const { frr, speaker, bgp } = await start(t);
    speaker.order({ peers: [{ ...tor, shownAsn: 65410, connectTimeSeconds: 1 }], announce: web });
    await speaker.error(/AS 65410/);
    await bgp(`neighbor ${nodeAddress} remote-as 65410`);
    await speaker.established();
    await frr.expectRoute(webPrefix, { text: /"string":"65410"/ });
    await bgp(`neighbor ${nodeAddress} remote-as 64512`);
    speaker.order({ peers: [tor] });
    await speaker.established();
  });

  it("BFD-19: keeps BFD up while the speaker's event loop stands still for many intervals", async (t) => {
    const { frr, speaker } = await start(t, withBfd);
    speaker.order({ peers: [{ ...tor, bfdProfile: "fast" }] });
    await speaker.establishedWithBfd();
    await frr.expectBfd(nodeAddress);
    await frr.expect(async () =>
      assert.equal((await frr.bfd(nodeAddress))["remote-transmit-interval"], 60),
    );
    const before = (await frr.bfd(nodeAddress))["session-down"];
    speaker.order({ blockMs: 3000 });
    speaker.order({ announce: { ...web, prefixes: ["203.0.113.9/32"] } });
    // It is there only after the pause.
    await frr.expectRoute("203.0.113.9/32");
    assert.equal((await frr.bfd(nodeAddress))["session-down"], before);
    speaker.order({ announce: web });
    await frr.expectNoRoute("203.0.113.9/32");
  });

  it("BFD-8, BFD-16: BFD notices a dead line long before the hold time", async (t) => {
    const { wire, speaker, bgp } = await start(t, withBfd);
    speaker.order({ peers: [{ ...tor, bfdProfile: "fast", holdTimeSeconds: 90 }] });
    await speaker.establishedWithBfd();
    wire.ip("client", "link set eth0 down");
    const lost = await speaker.until(({ state }) => state !== "established");
    assert.match(lost.lastError ?? "", /BFD down/);
    wire.ip("client", "link set eth0 up");
    await speaker.establishedWithBfd();
    await bgp(`no neighbor ${nodeAddress} bfd`);
    speaker.order({ peers: [tor] });
    assert.equal((await speaker.established()).bfd, undefined);
  });

  it("BGP-49: a removed peer forgets the routes at once", async (t) => {
    const { frr, speaker } = await start(t);
    speaker.order({ peers: [tor], announce: web });
    await frr.expectRoute(webPrefix);
    speaker.order({ peers: [] });
    await frr.expectNoRoute(webPrefix);
  });

  it("BGP-76: with graceful restart the routes stay while the speaker starts again", async (t) => {
    const { wire, frr, speaker } = await start(
      t,
      "bgp graceful-restart",
      "bgp graceful-restart stalepath-time 30",
    );
    const peers = [{ ...tor, gracefulRestart: true }];
    speaker.order({ peers, announce: { ...web, prefixes: [webPrefix, "203.0.113.7/32"] } });
    await speaker.established();
    for (const prefix of [webPrefix, "203.0.113.7/32"]) await frr.expectRoute(prefix);
    // Killed, as in a roll-out that goes wrong: the kernel closes the connection.
    await speaker.stop();
    await frr.expectRoute(webPrefix, { text: /"stale":true/ });
    const next = startSpeaker(t, wire);
    next.order({ peers, announce: web });
    await next.established();
    await frr.expectNoRoute("203.0.113.7/32");
    assert.ok(await frr.route(webPrefix));
  });
});
