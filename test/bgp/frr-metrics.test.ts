/** What the exporter of FRR's metrics reads, from a real FRR with one neighbour that it reaches and one that it does not. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  bfdSamples,
  bgpSamples,
  frrSeries,
  missingDaemons,
  vrfsIn,
} from "../../src/speaker/frr-metrics/frr-series.ts";
import { startCable, startFrr, withFrr } from "./router-and-speaker.ts";

const neighbor = (address: string, asn: number): string => ` neighbor ${address} remote-as ${asn}
 neighbor ${address} timers connect 1
`;

/** Returns the FRR on the node. */
async function start(t: TestContext) {
  const wire = await startCable(t);
  const networks = " address-family ipv4 unicast\n network 203.0.113.5/32\n exit-address-family\n";
  const policy = " no bgp network import-check\n no bgp ebgp-requires-policy\n";
  const unnumbered = " neighbor eth0 interface remote-as external\n";
  const peers = neighbor("10.99.0.1", 64513) + neighbor("10.99.0.77", 64513) + unnumbered;
  const [own] = await Promise.all([
    startFrr(
      t,
      wire.on("node"),
      `router bgp 64512\n${policy}${peers} neighbor 10.99.0.1 bfd\n${networks}`,
    ),
    startFrr(
      t,
      wire.on("client"),
      `router bgp 64513\n${neighbor("10.99.0.10", 64512)} neighbor 10.99.0.10 bfd`,
    ),
  ]);
  return own;
}

describe("the metrics of a real FRR", withFrr, () => {
  it("BGP-106, BGP-107, BGP-108: has a value for each series, by peer", async (t) => {
    const own = await start(t);
    const show = (words: string): Promise<unknown> => own.json(`show ${words}`);
    const read = async () => {
      const [vrf = ""] = vrfsIn(await show("bgp vrfs"));
      const bfd = [
        await show(`bfd vrf ${vrf} peers`),
        await show(`bfd vrf ${vrf} peers counters`),
      ] as const;
      const samples = [
        ...bgpSamples(vrf, await show(`bgp vrf ${vrf} neighbors`)),
        ...bfdSamples(vrf, ...bfd),
      ];
      return samples.filter(({ peer }) => /^10\.99\.0\.1(:|$)/.test(peer));
    };
    const valueOf = (samples: Awaited<ReturnType<typeof read>>, name: string) =>
      samples.find((sample) => sample.name === `metallb_${name}`)?.value;
    const samples = await own.expect(async () => {
      const found = await read();
      for (const name of ["bgp_session_up", "bfd_session_up", "bgp_announced_prefixes_total"]) {
        assert.equal(valueOf(found, name), 1, name);
      }
      const counted = ["bgp_opens_sent", "bgp_updates_total", "bgp_keepalives_received"];
      const ofBfd = [
        "bfd_control_packet_input",
        "bfd_control_packet_output",
        "bfd_session_up_events",
      ];
      for (const name of [...counted, ...ofBfd]) assert.ok((valueOf(found, name) ?? 0) > 0, name);
      return found;
    });
    const names = frrSeries.map(({ name }) => name);
    assert.deepEqual(samples.map(({ name }) => name).sort(), names.sort());
    assert.deepEqual(new Set(samples.map(({ vrf }) => vrf)), new Set(["default"]));
  });

  it("BGP-109: shows a neighbour that is down, and an unnumbered one by its interface", async (t) => {
    const own = await start(t);
    await own.expectSession("10.99.0.1");
    const up = bgpSamples("default", await own.json("show bgp vrf default neighbors"))
      .filter(({ name }) => name === "metallb_bgp_session_up")
      .map(({ peer, value }) => [peer.replace(/:.*/, ""), value]);
    assert.deepEqual(Object.fromEntries(up), { "10.99.0.1": 1, "10.99.0.77": 0, eth0: 0 });
  });

  it("BGP-112: knows which daemons are missing", async (t) => {
    const own = await start(t);
    assert.deepEqual(missingDaemons(await own.show("show daemons")), ["staticd", "watchfrr"]);
  });
});
