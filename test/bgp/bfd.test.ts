/** BFD with a real FRR: its counters say what came over the cable. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { eventually } from "../support/eventually.ts";
import { CabledNamespaces, whyNoNamespaces } from "../support/index.ts";
import { BgpSpeaker } from "./bgp-speaker.ts";
import { Frr } from "./routers.ts";

const skip = whyNoNamespaces("vtysh", "setpriv") ?? false;

const configuration = `
router bgp 64513
 bgp router-id 10.99.0.1
 no bgp ebgp-requires-policy
 neighbor 10.99.0.10 remote-as 64512
 neighbor 10.99.0.10 timers connect 1
 neighbor 10.99.0.10 bfd profile fast
`;

describe("BFD with FRR", { skip, timeout: 120_000 }, () => {
  let wire: CabledNamespaces;
  let frr: Frr;
  let speaker: BgpSpeaker;
  // The multiplier lets a session survive a machine that keeps FRR waiting.
  const profile = {
    name: "p",
    receiveIntervalMs: 60,
    transmitIntervalMs: 60,
    detectMultiplier: 30,
  };
  const tor = { name: "tor", address: "10.99.0.1", bfdProfile: "p" };

  before(async () => {
    wire = new CabledNamespaces("bfd");
    wire.ip("node", "addr add 10.99.0.10/24 dev eth0");
    for (const end of ["node", "client"] as const) wire.configure(end, "ipv4/ip_forward", "1");
    frr = await Frr.start(wire, configuration);
    const intervals = ["transmit-interval 60", "receive-interval 60", "detect-multiplier 30"];
    frr.configure("bfd", "profile fast", ...intervals, "echo-mode");
    speaker = new BgpSpeaker(wire);
  });
  after(async () => {
    await speaker.stop();
    await frr.stop();
    wire.remove();
  });

  const shown = (what: string) => JSON.parse(frr.show(`show bfd peers ${what}json`))[0];
  const sessions = () =>
    JSON.parse(frr.show("show bgp neighbors 10.99.0.10 json"))["10.99.0.10"].connectionsEstablished;
  const up = () => speaker.until(({ state, bfd }) => state === "established" && bfd === "up");

  /** Of the router. `port`: BGP's label has one. */
  const metric = async (name: string, port = ""): Promise<number> => {
    const series = `${name}{peer="10.99.0.1${port}",vrf="default"} `;
    const line = (await speaker.metrics()).find((one) => one.startsWith(series));
    assert.ok(line, series);
    return Number(line.slice(series.length));
  };

  it("BGP-111: counts the messages and packets of each peer", async () => {
    speaker.order({ profiles: [profile], peers: [tor] });
    await up();
    await eventually(async () => {
      assert.ok((await metric("metallb_bfd_control_packet_input")) > 10);
      assert.ok((await metric("metallb_bfd_control_packet_output")) > 10);
    });
    const neighbor = JSON.parse(frr.show("show bgp neighbors 10.99.0.10 json"))["10.99.0.10"];
    assert.equal(await metric("metallb_bfd_session_up"), 1);
    const { opensRecv, opensSent } = neighbor.messageStats;
    // A router that is still starting closes a connection without reading its OPEN.
    assert.ok(opensRecv >= 1 && (await metric("metallb_bgp_opens_sent", ":179")) >= opensRecv);
    assert.equal(await metric("metallb_bgp_opens_received", ":179"), opensSent);
    const kinds = ["opens_received", "keepalives_received", "updates_total_received"];
    const counts = await Promise.all(kinds.map((kind) => metric(`metallb_bgp_${kind}`, ":179")));
    const all = await metric("metallb_bgp_total_received", ":179");
    assert.ok(all >= counts.reduce((sum, one) => sum + one, 0));
    assert.ok((await speaker.metrics()).includes('metallb_bgp_session_up{peer="10.99.0.1:179"} 1'));
  });

  it("BFD-20: the router takes the intervals of a changed profile, and no session ends", async () => {
    speaker.order({ profiles: [profile], peers: [tor] });
    await up();
    const [before, downs] = [sessions(), shown("counters ")["session-down"]];
    for (const ms of [1500, 10]) {
      const changed = { ...profile, transmitIntervalMs: ms, receiveIntervalMs: ms };
      speaker.order({ profiles: [changed], peers: [tor] });
      await eventually(
        () => shown(""),
        (peer) => peer["remote-transmit-interval"] === ms && peer["remote-receive-interval"] === ms,
      );
    }
    await up();
    assert.deepEqual([sessions(), shown("counters ")["session-down"]], [before, downs]);
  });

  it("BFD-18, BFD-22: the router sends echo packets unasked, and keeps its session when the profile is removed and added", async () => {
    const [before, downs] = [sessions(), shown("counters ")["session-down"]];
    const { bfdProfile: _, ...plain } = tor;
    speaker.order({ peers: [plain] });
    await speaker.until(({ bfd }) => bfd === undefined);
    const echoes = (): number => shown("counters ")["echo-packet-input"];
    const returned = echoes();
    await eventually(echoes, (count) => count > returned + 5);
    speaker.order({ peers: [tor] });
    await up();
    assert.deepEqual([sessions(), shown("counters ")["session-down"]], [before, downs]);
  });

  it("BFD-18: both send echo packets, and each kernel returns those of the other", async () => {
    const echo = { ...profile, echoMode: true, echoIntervalMs: 50 };
    speaker.order({ profiles: [echo], peers: [tor] });
    const before = shown("counters ");
    const grew = (now: Record<string, number>, name: string) => now[name]! > before[name] + 20;
    // FRR counts as received what came back.
    await eventually(
      () => shown("counters "),
      (now) => grew(now, "echo-packet-output") && grew(now, "echo-packet-input"),
    );
    assert.equal((await up()).bfd, "up");
    const returned = await eventually(
      () => metric("metallb_bfd_echo_packet_input"),
      (count) => count > 20,
    );
    assert.ok(returned <= (await metric("metallb_bfd_echo_packet_output")));
  });

  it("BFD-18: notices a router that returns no echo packets any more, while its BFD goes on", async () => {
    const before = await metric("metallb_bfd_session_down_events");
    wire.configure("client", "ipv4/ip_forward", "0");
    await eventually(
      () => metric("metallb_bfd_session_down_events"),
      (count) => count > before,
    );
    // It comes back without echo packets.
    await up();
  });
});
