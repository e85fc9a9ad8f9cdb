/**
 * This process is a node with a server behind a Service's address, in a real kernel, with a client and another node beside
 * it. test/wire/draining.test.ts has whole evacuations.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { after, before, describe, it, type TestContext } from "node:test";
import { eventually } from "../support/eventually.ts";
import {
  enterPrivateNetwork,
  Lan,
  LineProgram,
  managementAddress,
  whyNoNamespaces,
} from "../support/index.ts";
import { knownService } from "../../src/announce/announcing/known-service.ts";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { CheckSocket } from "../../src/platform/linux/index.ts";
import { NetfilterSocket } from "../../src/platform/linux/netfilter-socket.ts";
import { ACK, encodeTcpPacket } from "../../src/protocols/tcp/index.ts";
import { projectService } from "../../src/speaker/core/projections.ts";
import { ConnectionForwarder } from "../../src/speaker/forwarding/connection-forwarder.ts";
import { drainingResponse } from "../../src/speaker/forwarding/draining-endpoint.ts";

const skip = whyNoNamespaces("nft") ?? false;
if (skip === false) enterPrivateNetwork();

const fin = 1;
// oxlint-disable-next-line typescript/unbound-method -- it is called with its socket
const realTransact = NetfilterSocket.prototype.transact;
const nft = (command: string): string => execFileSync("nft", [command], { encoding: "utf8" });

describe("connection draining on a node", { skip, timeout: 120_000 }, () => {
  let lan: Lan;
  const server = createServer();

  before(async () => {
    lan = await Lan.create(["client", "other"]);
    execFileSync("ip", "addr add fd00:9::1/64 dev mgmt nodad".split(" "));
    lan.ip("client", `route add default via ${managementAddress}`);
    const dnat = `tcp dport 80 dnat to ${managementAddress}:3000`;
    nft(`table ip proxy { chain c { type nat hook prerouting priority -100; ${dnat}; }; }`);
    await once(server.listen(3000, managementAddress), "listening");
  });
  after(() => {
    server.close();
    lan.remove();
  });

  /** `leaving` is the node that is evacuated. */
  function open(context: TestContext, ips: string[], leaving?: string) {
    const known = knownService(
      projectService({
        metadata: { name: "web", namespace: "a" },
        spec: { type: "LoadBalancer", ports: [{ port: 80 }] },
        status: { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } },
      }),
    );
    const services = { lbClass: "", keys: () => ["a/web"], get: () => known, slicesOf: () => [] };
    const program = new ConnectionForwarder({
      nodeName: "self",
      logger: { info: () => undefined, warn: () => undefined } as never,
      services,
      isBalanced: () => false,
      keepsConnections: false,
      hasGossip: false,
      leaseMs: 60_000,
      onWritten: () => undefined,
    });
    context.after(async () => {
      for (const family of [4, 6] as const) await program.trials.try(family);
      program.close(false);
      await eventually(() => assert.doesNotMatch(nft("list tables"), /metallb/));
    });
    program.handle({
      kind: "interfaces",
      plan: {
        arp: [{ subnets: ["169.254.231.0/24", "fd00:9::/64"] }],
        ndp: [],
        asking: [],
        all: [],
      } as never,
    });
    setNode(program, "self", leaving);
    setNode(program, "other", leaving);
    program.handle({ kind: "ready" });
    return Object.assign(program, { show: () => drainingResponse(program, services) });
  }

  function setNode(program: ConnectionForwarder, name: string, leaving: string | undefined): void {
    const ips = name === "self" ? [managementAddress] : [lan.managementAddress(name), "fd00:9::2"];
    program.handle({
      kind: "node",
      name,
      node: {
        metadata: { name, annotations: name === leaving ? { "metallb-ts/evacuating": "now" } : {} },
        status: { addresses: ips.map((address) => ({ type: "InternalIP", address })) },
      },
    });
  }

  /** Returns the server's end of a connection that has no traffic of its own. */
  async function connect(context: TestContext, ip: string): Promise<Socket> {
    const accepted = once(server, "connection");
    const code = `require("net").connect(80, "${ip}").resume()`;
    const client = new LineProgram([...lan.on("client"), process.execPath, "-e", code]);
    const [socket] = await accepted;
    context.after(async () => {
      socket.destroy();
      await client.stop("SIGKILL");
    });
    return socket;
  }

  function firewall(context: TestContext, rules = ""): void {
    const usual = "ct state established,related accept";
    nft(
      `table inet wall { chain out { type filter hook output priority 0; policy drop; ${usual}; ${rules} }; }`,
    );
    context.after(() => nft("delete table inet wall"));
  }

  it("EVAC-6: passes on segments of unknown connections, and no stray one of a known connection", async (context) => {
    const program = open(context, ["192.0.2.1", "fd00:b::1"], "other");
    program.handle({ kind: "moved", move: { ips: ["192.0.2.1"], from: "other", to: "self" } });
    await eventually(async () => assert.ok((await program.show()).isForwarding));
    const { remotePort = 0 } = await connect(context, "192.0.2.1");
    const onOther = (command: string) =>
      String(execFileSync("env", [...lan.on("other"), "nft", command]));
    const rules = `tcp sport ${remotePort} counter; tcp sport 1 counter; tcp dport 80 counter drop;`;
    onOther(`table ip seen { chain c { type filter hook prerouting priority 0; ${rules} }; }`);
    const socket = new CheckSocket(4, () => undefined);
    context.after(() => socket.close());
    const [source, destination] = [
      parseAddress(lan.managementAddress("client"))!,
      parseAddress("192.0.2.1")!,
    ];
    const arrive = (sourcePort: number, flags: number, seq: number): void => {
      const segment = {
        source,
        sourcePort,
        destination,
        destinationPort: 80,
        flags,
        seq,
        ack: seq,
      };
      socket.send(encodeTcpPacket(segment), 1, "00:00:00:00:00:00");
    };
    // Some of these are far beyond the window, wherever that is.
    for (const quarter of [0, 1, 2, 3]) arrive(remotePort, ACK, quarter * 2 ** 30);
    for (const flags of [ACK, ACK | fin]) arrive(1, flags, 7);
    const counts = () =>
      [...onOther("list table ip seen").matchAll(/packets (\d+)/g)].map(([, count]) =>
        Number(count),
      );
    assert.deepEqual(await eventually(counts, ([, unknown]) => unknown === 2), [0, 2, 2]);
  });

  it("EVAC-8: counts a connection as open only while it has packets", async (context) => {
    const program = open(context, ["192.0.2.2"], "self");
    const socket = await connect(context, "192.0.2.2");
    const one = [{ address: "192.0.2.2", services: ["a/web"], connections: 1 }];
    const counted = async () => {
      const page = await program.show();
      return [page.open, page.quiet];
    };
    assert.deepEqual(await counted(), [one, []]);
    // With a longer timeout the connection looks as if a minute of it had passed.
    const setting = "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established";
    writeFileSync(setting, String(Number(readFileSync(setting, "utf8")) + 60));
    assert.deepEqual(await counted(), [[], one]);
    socket.write("still here");
    await eventually(async () => assert.deepEqual(await counted(), [one, []]));
  });

  it("EVAC-8: does not count a connection from before the address came back", async (context) => {
    const program = open(context, ["192.0.2.3"]);
    await connect(context, "192.0.2.3");
    const setting = "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established";
    writeFileSync(setting, String(Number(readFileSync(setting, "utf8")) + 10));
    program.handle({ kind: "moved", move: { ips: ["192.0.2.3"], from: "other", to: "self" } });
    setNode(program, "self", "self");
    const page = await program.show();
    assert.deepEqual([page.open, page.quiet?.length], [[], 1]);
  });

  it("EVAC-9: passes the trial without a trace, also behind a firewall with the rule that the fix names", async (context) => {
    firewall(context, "ct state untracked accept;");
    const page = await open(context, ["192.0.2.4", "fd00:b::4"]).show();
    assert.deepEqual([page.failure, page.obstacles], [undefined, { 4: undefined, 6: undefined }]);
    await eventually(() => assert.doesNotMatch(nft("list tables"), /metallb/));
  });

  it("EVAC-9: finds an output chain that drops, and forwards only the family that gets through", async (context) => {
    firewall(context);
    const program = open(context, ["192.0.2.5", "fd00:b::5"], "other");
    const forwards = (family: string) =>
      nft(`list table ${family} metallb-ts-forwarding`).includes("dup to");
    await eventually(() => assert.deepEqual([forwards("ip"), forwards("ip6")], [false, false]));
    assert.match(
      (await program.show()).failure?.problem ?? "",
      /firewall drops forwarded segments in its output/,
    );
    nft("add rule inet wall out ip daddr 192.0.2.0/24 accept");
    const { failure, obstacles } = await program.show();
    assert.deepEqual(
      [failure, obstacles?.[4], obstacles?.[6]?.isCertain],
      [undefined, undefined, true],
    );
    assert.deepEqual([forwards("ip"), forwards("ip6")], [true, false]);
  });

  it("EVAC-9: names the option that a kernel without dup lacks", async (context) => {
    // This kernel refuses a statement of another name in the same way.
    context.mock.method(
      NetfilterSocket.prototype,
      "transact",
      function (this: NetfilterSocket, request: Uint8Array) {
        const renamed = Buffer.from(request).toString("latin1").replaceAll("dup\0", "dux\0");
        return realTransact.call(this, Buffer.from(renamed, "latin1"));
      },
    );
    const { failure } = await open(context, ["192.0.2.6"]).show();
    assert.match(failure?.problem ?? "", /CONFIG_NFT_DUP_IPV4/);
  });
});
