/** Options of the TCP connection with a real FRR: hop limits, the device, the address that it comes from. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { after, before, describe, it } from "node:test";
import { eventually } from "../support/eventually.ts";
import { CabledNamespaces, whyNoNamespaces } from "../support/index.ts";
import { BgpSpeaker } from "./bgp-speaker.ts";
import { Frr } from "./routers.ts";

const skip = whyNoNamespaces("vtysh", "setpriv") ?? false;
const tor = { name: "tor", address: "10.99.0.1" };
const web = { service: "shop/web", to: ["tor"], prefixes: ["203.0.113.5/32"] };
const neighbour = (address: string): string[] => [
  `neighbor ${address} remote-as 64512`,
  `neighbor ${address} timers connect 1`,
];
const configuration = [
  "router bgp 64513",
  "bgp router-id 10.99.0.1",
  "no bgp ebgp-requires-policy",
  ...neighbour("10.99.0.10"),
].join("\n");

describe("connections with FRR", { skip, timeout: 120_000 }, () => {
  let wire: CabledNamespaces;
  let frr: Frr;
  let speaker: BgpSpeaker;

  before(async () => {
    wire = new CabledNamespaces("bgp-o");
    wire.ip("node", "addr add 10.99.0.10/24 dev eth0");
    frr = await Frr.start(wire, configuration);
    speaker = new BgpSpeaker(wire);
  });
  after(async () => {
    await speaker.stop();
    await frr.stop();
    wire.remove();
  });

  const reaches = (): Promise<void> =>
    eventually(() => assert.ok(frr.route("203.0.113.5/32") !== undefined));
  const bgp = (...lines: string[]): void => frr.configure("router bgp 64513", ...lines);

  it("BGP-77: takes packets of a near router only, and names the setting where none comes", async () => {
    speaker.order({ peers: [{ ...tor, ttlSecurityHops: 1 }], announce: web });
    const silent = await speaker.until(({ lastError }) => lastError !== undefined);
    assert.match(silent.lastError ?? "", /; ttl-security is set, which the router needs too$/);
    speaker.order({ peers: [] });
    bgp("neighbor 10.99.0.10 ttl-security hops 1");
    speaker.order({ peers: [{ ...tor, ttlSecurityHops: 1 }] });
    await speaker.established();
    await reaches();
    bgp("no neighbor 10.99.0.10 ttl-security hops 1");
  });

  it("OWN-13: connects from the address that each node has on an interface, and names the others", async () => {
    wire.ip("node", "link add eth1 type veth peer name eth2");
    wire.ip("node", "addr add 10.99.0.12/32 dev eth1");
    wire.ip("node", "link set eth1 up");
    wire.ip("node", "link set eth2 up");
    bgp("no neighbor 10.99.0.10", ...neighbour("10.99.0.12"));
    speaker.order({ peers: [tor] });
    const unknown = await speaker.until(({ lastError }) => /neighbour/.test(lastError ?? ""));
    assert.match(
      unknown.lastError ?? "",
      /connects from 10\.99\.0\.10 and also has 10\.99\.0\.12 \(eth1\)$/,
    );
    speaker.order({ peers: [{ ...tor, source: { interface: "eth1" } }] });
    await speaker.established();
    await reaches();
    speaker.order({ peers: [{ ...tor, source: { interface: "eth7" } }] });
    const missing = await speaker.until(({ lastError }) => /eth7/.test(lastError ?? ""));
    assert.match(
      missing.lastError ?? "",
      /this node has no IPv4 address on eth7, but 10\.99\.0\.10 \(eth0\)/,
    );
    bgp("no neighbor 10.99.0.12", ...neighbour("10.99.0.10"));
  });

  it("BGP-123, BGP-124: probes the connection, and moves to the node's new address", async () => {
    speaker.order({ peers: [tor] });
    await speaker.established();
    await eventually(() => {
      const { stdout } = wire.run("node", ["ss", "-tno", "state", "established"]);
      assert.match(stdout, /:179 +timer:\(keepalive,([0-3][.\d]*(sec|ms)|\d+ms),/);
    });
    bgp(...neighbour("10.99.0.13"));
    wire.ip("node", "addr del 10.99.0.10/24 dev eth0");
    wire.ip("node", "addr add 10.99.0.13/24 dev eth0");
    await eventually(() => assert.match(frr.route("203.0.113.5/32")?.text ?? "", /10\.99\.0\.13/));
    speaker.order({ peers: [] });
  });

  it("BGP-85: leaves by the device of the peer, whatever the routes say, and names one that is missing", async () => {
    wire.ip("node", "route del 10.99.0.0/24 dev eth0");
    speaker.order({ peers: [tor] });
    const lost = await speaker.until(({ lastError }) => lastError !== undefined);
    assert.match(lost.lastError ?? "", /there is no route to it/);
    speaker.order({ peers: [{ ...tor, vrf: "red" }] });
    const missing = await speaker.until(({ lastError }) => /red/.test(lastError ?? ""));
    assert.match(missing.lastError ?? "", /this node has no VRF red$/);
    speaker.order({ peers: [{ ...tor, vrf: "eth0" }] });
    await speaker.established();
    await reaches();
  });

  it("BGP-85: has a session in a VRF", async (t) => {
    if (!hasVrf()) return t.skip("this kernel has no VRFs");
    wire.ip("node", "link add red type vrf table 10");
    wire.ip("node", "link set red up");
    wire.ip("node", "link set eth0 master red");
    speaker.order({ peers: [{ ...tor, vrf: "red" }] });
    await speaker.established();
    await reaches();
    return undefined;
  });

  function hasVrf(): boolean {
    const [program = "", ...rest] = wire.at("node", [
      "ip",
      "link",
      "add",
      "probe",
      "type",
      "vrf",
      "table",
      "9",
    ]);
    return spawnSync(program, rest).status === 0;
  }
});
