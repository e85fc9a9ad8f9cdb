/** Sessions with a real BIRD: over IPv6, with one AS on both sides, and with a limit of prefixes. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { startRouter, whyNoRouter } from "../support/routers/index.ts";
import {
  nodeAddress,
  startCable,
  startSpeaker,
  tor,
  web,
  webPrefix,
} from "./router-and-speaker.ts";

const configuration = `
log stderr all;
router id 10.99.0.1;
protocol device { scan time 1; }
protocol kernel { ipv4 { export all; }; }
protocol kernel { ipv6 { export all; }; }
protocol bgp six {
  local fd00:99::1 as 64513; neighbor fd00:99::10 as 64512; connect delay time 1; error wait time 1, 2;
  ipv4 { import all; export none; extended next hop on; }; ipv6 { import all; export none; };
}
protocol bgp inner {
  local 10.99.0.1 as 64512; neighbor 10.99.0.10 as 64512; connect delay time 1; error wait time 1, 2;
  ipv4 { import limit 3 action disable; import all; export none; };
}
`;

const inner = { ...tor, peerAsn: 64512 };

async function start(t: TestContext) {
  const wire = await startCable(t, [`${nodeAddress}/24`, "fd00:99::10/64"]);
  const speaker = startSpeaker(t, wire);
  const bird = await startRouter("bird", { launcher: wire.on("client"), configuration });
  t.after(() => bird.stop());
  return { bird, speaker };
}

describe("BGP with BIRD", { skip: whyNoRouter("bird"), concurrency: 3, timeout: 120_000 }, () => {
  it("BGP-74: sends IPv4 routes with an IPv6 next hop over an IPv6 session", async (t) => {
    const { bird, speaker } = await start(t);
    const prefixes = [webPrefix, "2001:db8:1::5/128"];
    speaker.order({
      peers: [{ ...tor, address: "fd00:99::1" }],
      announce: { ...web, prefixes, largeCommunities: ["64512:1:2"] },
    });
    await speaker.established();
    for (const prefix of prefixes) {
      await bird.expectRoute(prefix, { nextHops: ["fd00:99::10"], text: /\(64512, 1, 2\)/ });
    }
  });

  it("BGP-8, BGP-60: has a session inside one AS, with a local preference", async (t) => {
    const { bird, speaker } = await start(t);
    speaker.order({ peers: [inner], announce: web });
    await speaker.established();
    await bird.expect(async () =>
      assert.match((await bird.route(webPrefix))?.text ?? "", /BGP\.local_pref: 0/),
    );
  });

  it("says that the router takes no more prefixes", async (t) => {
    const { bird, speaker } = await start(t);
    speaker.order({ peers: [inner] });
    await bird.expectSession(nodeAddress);
    const prefixes = [1, 2, 3, 4].map((last) => `203.0.113.${last}/32`);
    speaker.order({ announce: { ...web, prefixes } });
    assert.match(await speaker.error(/prefixes/), /takes fewer prefixes, and 4 were sent/);
  });
});
