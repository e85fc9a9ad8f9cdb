/** A node with two networks. Packets arrive by one, and the answers leave by the other. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { echoRequest } from "../support/echo-frames.ts";
import { eventually } from "../support/eventually.ts";
import { CabledNamespaces, LineProgram, whyNoNamespaces } from "../support/index.ts";

const vip = "10.99.0.240";
/** The route of the node to the client uses its second interface. */
const client = "10.98.0.1";
const program = (name: string) => [
  process.execPath,
  "--disable-warning=ExperimentalWarning",
  fileURLToPath(new URL(`../support/${name}-program.ts`, import.meta.url)),
];

const skip = whyNoNamespaces("setpriv");
describe("a node with two networks", { skip, timeout: 120_000 }, () => {
  let wire: CabledNamespaces;
  const programs: LineProgram[] = [];

  async function start(end: "node" | "client", name: string, what: string, ready: string) {
    const started = new LineProgram(wire.at(end, [...program(name), what]));
    programs.push(started);
    await started.line((line) => line.includes(ready));
    return started;
  }

  before(() => {
    wire = new CabledNamespaces("l2t-a");
    wire.ip("node", "link add eth1 type veth peer name far1");
    wire.ip("node", "link set eth1 up");
    wire.ip("node", "link set far1 up");
    wire.ip("node", "addr add 10.99.0.2/24 dev eth0");
    wire.ip("node", "addr add 10.98.0.2/24 dev eth1");
    // Replaces kube-proxy: accepts packets for the address.
    wire.ip("node", `addr add ${vip}/32 dev lo`);
    wire.configure("node", "ipv4/conf/all/arp_ignore", "1");
  });
  after(async () => {
    for (const running of programs) await running.stop();
    wire?.remove();
  });

  /** A counter in /proc/net/FILE of the node. */
  function count(file: string, group: string, name: string): number {
    const { stdout } = wire.run("node", ["cat", `/proc/net/${file}`]);
    const [names = [], values = []] = stdout
      .split("\n")
      .filter((line) => line.startsWith(`${group}:`))
      .map((line) => line.split(" "));
    return Number(values[names.indexOf(name)]);
  }
  const dropped = () => count("netstat", "TcpExt", "IPReversePathFilter");
  const received = () => count("snmp", "Icmp", "InEchos");

  it("L2-186: strict rp_filter drops what asks for an address that is announced and answered; loose lets it pass", async () => {
    const announcer = await start("node", "announcer", "packet", '"eth0"');
    announcer.write(`announce ${vip}`);
    await announcer.line((line) => line.includes(`"taken":"announce ${vip}"`));
    const port = await start("client", "frame-port", "ipv4", "ready");
    const echo = echoRequest({
      from: { mac: wire.mac("client"), ip: parseAddress(client)! },
      to: { mac: wire.mac("node"), ip: parseAddress(vip)! },
    });

    wire.configure("node", "ipv4/conf/eth0/rp_filter", "1");
    const before = [dropped(), received()] as const;
    port.write(echo);
    await eventually(dropped, (now) => now === before[0] + 1);
    assert.equal(received(), before[1]);
    // Layer 2 works all the time, so an answer to ARP proves nothing about the rest.
    assert.deepEqual(await wire.answered([vip]), [vip]);

    wire.configure("node", "ipv4/conf/eth0/rp_filter", "2");
    port.write(echo);
    await eventually(received, (now) => now === before[1] + 1);
    assert.equal(dropped(), before[0] + 1);
  });
});
