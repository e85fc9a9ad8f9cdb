/** This process checks the ports of a real MariaDB and a real sshd, at the other end of a cable. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { eventually } from "../support/eventually.ts";
import {
  enterPrivateNetwork,
  Lan,
  LineProgram,
  managementAddress,
  whyNoNamespaces,
} from "../support/index.ts";
import { inDebianServers, noDebianServers } from "../../tools/debian-servers.ts";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import type { AnnouncedPort, ClientPath } from "../../src/announce/port-checks/index.ts";
import { PortConnections } from "../../src/speaker/port-checks/port-connections.ts";

const skip = whyNoNamespaces() ?? noDebianServers() ?? false;
if (skip === false) enterPrivateNetwork();

describe("PORT-2: a port check", { skip, timeout: 120_000 }, () => {
  let lan: Lan;
  let directory: string;
  const servers: LineProgram[] = [];
  const connections = new PortConnections();

  before(async () => {
    lan = await Lan.create(["pod"]);
    directory = mkdtempSync(join(tmpdir(), "port-check-"));
  });
  after(async () => {
    connections.close();
    for (const server of servers) await server.stop("SIGKILL");
    lan.remove();
    rmSync(directory, { recursive: true });
  });

  const onPod = (...command: string[]): string =>
    execFileSync("env", [...lan.on("pod"), ...command], { encoding: "utf8" });

  async function serve(isReady: RegExp, ...command: string[]): Promise<LineProgram> {
    const logging = ["sh", "-c", 'exec "$@" 2>&1', "sh", ...inDebianServers(command)];
    const server = new LineProgram([...lan.on("pod"), ...logging]);
    servers.push(server);
    await server.line((line) => isReady.test(line));
    return server;
  }

  async function checkFiveTimes(port: number): Promise<void> {
    const [{ address }] = JSON.parse(onPod("ip", "-json", "link", "show", "mgmt"));
    const own = execFileSync("ip", ["-json", "link", "show", "mgmt"], { encoding: "utf8" });
    const path = {
      source: parseAddress(managementAddress),
      interfaceIndex: JSON.parse(own)[0].ifindex,
      ownerMac: address,
    } as ClientPath;
    const target = { ip: parseAddress(lan.managementAddress("pod")), port } as AnnouncedPort;
    for (const id of [4, 8, 12, 16, 20]) {
      assert.equal(await connections.connect(id, target, path), "answered");
    }
    await eventually(() => assert.equal(onPod("ss", "-Htn", "state", "syn-recv"), ""));
  }

  /** Connects as any program does, and leaves after the server's first words. */
  async function visit(port: number): Promise<{ greeting: string; from: string }> {
    const socket = connect(port, lan.managementAddress("pod"));
    const [data] = await once(socket, "data");
    const from = `port ${socket.localPort}`;
    await once(socket.end().resume(), "close");
    return { greeting: String(data), from };
  }

  it("does not count against max_connect_errors=1 of MariaDB, as a whole connection does", async () => {
    const bare = ["--no-defaults", "--user=root", "--skip-grant-tables", "--skip-innodb"];
    const files = [`--datadir=${directory}`, `--socket=${directory}/socket`];
    const settings = ["--default-storage-engine=MyISAM", "--max-connect-errors=1"];
    await serve(/ready for connections/, "/usr/sbin/mariadbd", ...bare, ...files, ...settings);
    await checkFiveTimes(3306);
    assert.match((await visit(3306)).greeting, /MariaDB.*mysql_native_password/s);
    await eventually(async () => assert.match((await visit(3306)).greeting, /is blocked/));
  });

  it("leaves no line in the log of sshd, as a whole connection does", async () => {
    const key = join(directory, "key");
    onPod(...inDebianServers(["/usr/bin/ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key]));
    const settings = ["-f", "/dev/null", "-h", key, "-o", "LogLevel=VERBOSE"];
    const sshd = await serve(/listening on/, "/usr/sbin/sshd", "-D", "-e", "-4", ...settings);
    await checkFiveTimes(22);
    const { from } = await visit(22);
    await sshd.line((line) => line.includes(from));
    // What follows the first line about the visit is about the visit too, but may lack its port.
    const earlier = sshd.lines.slice(
      0,
      sshd.lines.findIndex((line) => line.includes(from)),
    );
    const others = earlier.filter((line) => line.includes(managementAddress));
    assert.deepEqual(others, []);
  });
});
