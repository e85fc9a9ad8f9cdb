/**
 * BFD with a real FRR: its counters say what came over the cable. The counts are exact, so no session may end by a delay.
 * Both ends run BFD with real-time priority, and the intervals leave room for a pause of the whole machine. What happens at
 * which millisecond is tested in simulation, beside `BfdSession`.
 */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrrAndSpeaker,
  tor,
  torConfiguration,
  withFrr,
} from "./router-and-speaker.ts";

const intervalMs = 200;
const configuration = `bfd
 profile quick
  transmit-interval ${intervalMs}
  receive-interval ${intervalMs}
  detect-multiplier 3
  echo transmit-interval ${intervalMs}
  echo-mode
${torConfiguration(...neighbourLines(nodeAddress, "passive"))}`;
const profile = {
  name: "p",
  receiveIntervalMs: intervalMs,
  transmitIntervalMs: intervalMs,
  detectMultiplier: 3,
};
const withEcho = { ...profile, echoMode: true, echoIntervalMs: intervalMs };
const peer = { ...tor, bfdProfile: "p" };

/** Resolves when both ends have their first sessions of BGP and BFD. */
async function start(t: TestContext, first = profile) {
  const cable = startCable(t).then((wire) => {
    for (const end of ["node", "client"]) wire.sysctl(end, "ipv4/ip_forward", 1);
    return wire;
  });
  const { wire, frr, speaker, bgp } = await startFrrAndSpeaker(t, configuration, cable);
  // BGP comes first, as FRR 10 starts a BFD session anew when BGP comes up.
  speaker.order({ peers: [tor] });
  await frr.expectSession(nodeAddress);
  await bgp(`neighbor ${nodeAddress} bfd profile quick`);
  speaker.order({ profiles: [first], peers: [peer] });
  await speaker.establishedWithBfd();
  await frr.expectBfd(nodeAddress);
  /** The speaker's metrics of the router, all of one moment. */
  const scrape = async (): Promise<(name: string) => number> => {
    const lines = await speaker.metrics();
    return (name) => {
      const port = name.startsWith("bgp") ? ":179" : "";
      const series = `metallb_${name}{peer="10.99.0.1${port}",vrf="default"} `;
      const line = lines.find((line) => line.startsWith(series));
      assert.ok(line, series);
      return Number(line.slice(series.length));
    };
  };
  const expectMetricAbove = (name: string, min: number): Promise<void> =>
    frr.expect(async () => assert.ok((await scrape())(name) > min, name));
  const expectCounterAbove = (name: string, min: number): Promise<void> =>
    frr.expect(async () => assert.ok((await frr.bfd(nodeAddress))[name]! > min, name));
  const assertNoSessionEnded = async (): Promise<void> => {
    const downs = (await frr.bfd(nodeAddress))["session-down"];
    assert.deepEqual(
      { sessions: await frr.sessionCount(nodeAddress), downs },
      { sessions: 1, downs: 0 },
    );
  };
  return {
    wire,
    frr,
    speaker,
    scrape,
    expectMetricAbove,
    expectCounterAbove,
    assertNoSessionEnded,
  };
}

describe("BFD with FRR", { ...withFrr, concurrency: 5 }, () => {
  it("BGP-111: counts the messages and packets of each peer", async (t) => {
    const { frr, speaker, scrape, expectMetricAbove } = await start(t);
    await expectMetricAbove("bfd_control_packet_input", 10);
    await expectMetricAbove("bfd_control_packet_output", 10);
    const metric = await scrape();
    assert.equal(metric("bfd_session_up"), 1);
    const { opensRecv, opensSent } = (await frr.neighbour(nodeAddress)).messageStats;
    assert.equal(metric("bgp_opens_sent"), opensRecv);
    assert.equal(metric("bgp_opens_received"), opensSent);
    assert.deepEqual([opensRecv, opensSent], [1, 1]);
    const kinds = ["opens_received", "keepalives_received", "updates_total_received"];
    const sum = kinds.reduce((all, kind) => all + metric(`bgp_${kind}`), 0);
    assert.equal(metric("bgp_total_received"), sum);
    assert.ok((await speaker.metrics()).includes('metallb_bgp_session_up{peer="10.99.0.1:179"} 1'));
  });

  it("BFD-20: the router takes the intervals of a changed profile, and no session ends", async (t) => {
    const { frr, speaker, assertNoSessionEnded } = await start(t);
    for (const ms of [1500, 10]) {
      const changed = { ...profile, transmitIntervalMs: ms, receiveIntervalMs: ms };
      speaker.order({ profiles: [changed], peers: [peer] });
      await frr.expect(async () => {
        const shown = await frr.bfd(nodeAddress);
        assert.deepEqual(
          [shown["remote-transmit-interval"], shown["remote-receive-interval"]],
          [ms, ms],
        );
      });
    }
    await speaker.establishedWithBfd();
    await assertNoSessionEnded();
  });

  it("BFD-18, BFD-22: the router sends echo packets of its own accord, and keeps its session when the profile is removed and added", async (t) => {
    const { frr, speaker, expectCounterAbove, assertNoSessionEnded } = await start(t);
    speaker.order({ peers: [tor] });
    await speaker.until(({ bfd }) => bfd === undefined);
    const returned = (await frr.bfd(nodeAddress))["echo-packet-input"]!;
    await expectCounterAbove("echo-packet-input", returned + 5);
    speaker.order({ peers: [peer] });
    await speaker.establishedWithBfd();
    await assertNoSessionEnded();
  });

  it("BFD-18: both send echo packets, and each kernel returns those of the other", async (t) => {
    const { speaker, scrape, expectMetricAbove, expectCounterAbove, assertNoSessionEnded } =
      await start(t);
    speaker.order({ profiles: [withEcho], peers: [peer] });
    // FRR counts as received what came back.
    await expectCounterAbove("echo-packet-output", 20);
    await expectCounterAbove("echo-packet-input", 20);
    assert.equal((await speaker.establishedWithBfd()).bfd, "up");
    await expectMetricAbove("bfd_echo_packet_input", 20);
    const metric = await scrape();
    assert.ok(metric("bfd_echo_packet_input") <= metric("bfd_echo_packet_output"));
    await assertNoSessionEnded();
  });

  it("BFD-18: notices a router that returns no echo packets any more, while its BFD goes on", async (t) => {
    const { wire, frr, speaker, scrape, expectMetricAbove } = await start(t, withEcho);
    // Only a router that has returned one can fail by them.
    await expectMetricAbove("bfd_echo_packet_input", 0);
    assert.equal((await scrape())("bfd_session_down_events"), 0);
    wire.sysctl("client", "ipv4/ip_forward", 0);
    await expectMetricAbove("bfd_session_down_events", 0);
    // It comes back without echo packets.
    await frr.expect(async () => assert.equal(await frr.sessionCount(nodeAddress), 2));
    await speaker.establishedWithBfd();
    assert.equal((await scrape())("bfd_session_down_events"), 1);
  });
});
