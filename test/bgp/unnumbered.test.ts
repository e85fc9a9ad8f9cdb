/** A link without configured addresses: the speaker and a real FRR find each other by router advertisements (BGP-75). */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { TestNetwork } from "../support/index.ts";
import { FarClient } from "./far-client.ts";
import {
  startCable,
  startFrr,
  startSpeaker,
  torConfiguration,
  webPrefix,
  withFrr,
} from "./router-and-speaker.ts";

const leaf = { name: "leaf", address: "", interface: "eth0" };
const prefix6 = "2001:db8:1::5/128";
const web = { service: "shop/web", to: ["leaf"], prefixes: [webPrefix, prefix6] };

const linkLocal = (wire: TestNetwork, host: string): string =>
  /inet6 (fe80:[^/]*)/.exec(wire.ip(host, "-6 addr show dev eth0 scope link"))?.[1] ?? "";

/** `addresses`: those of the node. */
async function start(t: TestContext, addresses: readonly string[] = []) {
  const wire = await startCable(t, addresses);
  wire.ip("client", "addr del 10.99.0.1/24 dev eth0", "addr del fd00:99::1/64 dev eth0");
  wire.sysctl("client", "ipv6/conf/all/forwarding", 1);
  const configuration = torConfiguration(
    "neighbor eth0 interface remote-as external",
    "neighbor eth0 timers connect 1",
    "address-family ipv6 unicast",
    "neighbor eth0 activate",
  );
  const speaker = startSpeaker(t, wire);
  return { wire, speaker, frr: await startFrr(t, wire.on("client"), configuration) };
}

describe("unnumbered BGP with FRR", { ...withFrr, concurrency: 5 }, () => {
  it("BGP-75, BGP-74: announces both families with its link-local address, and clients behind the router get answers", async (t) => {
    const { wire, frr, speaker } = await start(t);
    const far = await FarClient.start(wire);
    t.after(() => far.stop());
    speaker.order({ peers: [leaf], announce: web });
    await speaker.established("leaf");
    await frr.expectRoute(webPrefix, { nextHops: [linkLocal(wire, "node")] });
    await frr.expectRoute(prefix6, { via: linkLocal(wire, "node") });
    await far.reaches("203.0.113.5", `inet6 ${linkLocal(wire, "client")}`);
  });

  it("BGP-75: sends a global address besides, where its interface has one", async (t) => {
    const { wire, frr, speaker } = await start(t, ["2001:db8:99::10/64"]);
    speaker.order({ peers: [leaf], announce: web });
    await frr.expectRoute(prefix6, { nextHops: ["2001:db8:99::10", linkLocal(wire, "node")] });
    speaker.order({ peers: [] });
    await frr.expectNoRoute(webPrefix);
  });

  it("BFD-7, BFD-16: has BFD with the router that it found, and says why that is not up", async (t) => {
    const { wire, frr, speaker } = await start(t);
    const says = (words: RegExp) =>
      speaker.until(({ bfdProblem = "" }) => words.test(bfdProblem), "leaf");
    speaker.order({ peers: [{ ...leaf, bfdProfile: "fast" }] });
    await says(/never up: is BFD \(UDP port 3784\) on at the router/);
    await frr.expectSession("eth0");
    await frr.configure("router bgp 64513", "neighbor eth0 bfd");
    await speaker.establishedWithBfd("leaf");
    await frr.expectBfd(linkLocal(wire, "node"));
    const neighbour = `${linkLocal(wire, "node")} dev eth0`;
    wire.ip("client", `neigh replace ${neighbour} lladdr 02:00:00:00:00:99 nud permanent`);
    assert.notEqual((await says(/went down: no packet for \d+ ms/)).state, "established");
  });

  it("BGP-69, BGP-77: has a password and a hop limit over link-local addresses too", async (t) => {
    const password = "correct-horse";
    const { frr, speaker } = await start(t);
    // FRR can set a password only for an address that it has learned.
    speaker.order({ peers: [leaf] });
    await frr.expectSession("eth0");
    speaker.order({ peers: [] });
    await frr.configure(
      "router bgp 64513",
      `neighbor eth0 password ${password}`,
      "neighbor eth0 ttl-security hops 1",
    );
    speaker.order({ peers: [{ ...leaf, password, ttlSecurityHops: 1 }] });
    await speaker.established("leaf");
  });

  it("BGP-75: says that a node lacks the interface, that it is down, or that no router is there", async (t) => {
    const wire = await startCable(t, []);
    await wire.add({
      links: [
        [
          { host: "node", name: "eth5" },
          { host: "node", name: "eth6" },
        ],
      ],
    });
    wire.ip("node", "link set eth5 down");
    const speaker = startSpeaker(t, wire);
    const reasons = {
      eth7: "this node has no interface eth7",
      eth5: "eth5 is down, or has no IPv6",
    };
    for (const [name, reason] of Object.entries(reasons)) {
      speaker.order({ peers: [{ ...leaf, interface: name }] });
      const { lastError } = await speaker.until(
        (status) => status.peer === `${name}:179` && status.lastError !== undefined,
        "leaf",
      );
      assert.equal(lastError, `${name}:179: ${reason}`);
    }
    wire.ip("node", "link set eth5 up");
    await speaker.error(/^eth5:179: no router sends advertisements on eth5$/, "leaf");
  });
});
