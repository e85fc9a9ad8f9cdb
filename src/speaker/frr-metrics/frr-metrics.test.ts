/** The exporter of FRR's metrics as a program, with a script in place of `vtysh`. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { LineProgram } from "../../../test/support/index.ts";
import { request } from "node:https";

const neighbors = {
  "192.0.2.1": {
    bgpState: "Established",
    portForeign: 179,
    addressFamilyInfo: {
      ipv4Unicast: { sentPrefixCounter: 2 },
      ipv6Unicast: { sentPrefixCounter: 3 },
    },
    messageStats: { opensSent: 4 },
  },
  "2001:db8::1": { bgpState: "Active", portForeign: -1 },
  eth1: { bgpState: "Idle", portForeign: -1 },
};

describe("the exporter of FRR's metrics", { timeout: 60_000 }, () => {
  let directory: string;
  let api: Server;
  let exporter: LineProgram;
  let port: number;

  /** The answer to each command of `vtysh`; others fail. */
  function answerBy(answers: Readonly<Record<string, unknown>>): void {
    const cases = Object.entries(answers).map(([command, answer]) => {
      const text = typeof answer === "string" ? answer : JSON.stringify(answer);
      return `"${command}") echo '${text}';;`;
    });
    const file = join(directory, "vtysh");
    writeFileSync(file, `#!/bin/sh\ncase "$2" in\n${cases.join("\n")}\n*) exit 1;;\nesac\n`);
    chmodSync(file, 0o755);
  }
  async function get(path: string, token?: string): Promise<{ status?: number; text: string }> {
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const to = { host: "127.0.0.1", port, path, headers, agent: false, rejectUnauthorized: false };
    const [answer] = await once(request(to).end(), "response");
    let text = "";
    for await (const chunk of answer) text += String(chunk);
    return { status: answer.statusCode, text };
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), "frr-metrics-"));
    api = createServer((_, response) => {
      const status = { authenticated: true, user: { username: "prometheus" }, allowed: true };
      response.setHeader("content-type", "application/json");
      response.end(JSON.stringify({ status }));
    });
    api.listen(0, "127.0.0.1");
    await once(api, "listening");
    const kubeconfig = join(directory, "kubeconfig");
    const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
    const named = (name: string, content: object) => [{ name: "one", [name]: content }];
    const config = {
      "current-context": "one",
      contexts: named("context", { cluster: "one", user: "one" }),
      clusters: named("cluster", { server }),
      users: named("user", { token: "own" }),
    };
    writeFileSync(kubeconfig, JSON.stringify(config));
    const words = ["frr-metrics", "--metrics-port=0", "--metrics-bind-address=127.0.0.1"];
    const program = [process.execPath, "src/cli/main.ts", ...words, `--kubeconfig=${kubeconfig}`];
    const path = `${directory}:${process.env["PATH"]}`;
    exporter = new LineProgram(program, { ...process.env, PATH: path });
    port = Number((await exporter.log.expect({ msg: /serving/ }))["port"]);
  });
  after(async () => {
    assert.equal(await exporter?.stop(), 0);
    api?.close();
    rmSync(directory, { recursive: true });
  });

  it("BGP-106, BGP-109: shows each neighbour of each VRF, and keeps to BGP where BFD fails", async () => {
    answerBy({
      "show bgp vrfs json": { vrfs: { default: {}, red: {} } },
      "show bgp vrf default neighbors json": neighbors,
      "show bgp vrf red neighbors json": {},
    });
    const { status, text } = await get("/metrics", "scraper");
    assert.equal(status, 200);
    const lines = text
      .split("\n")
      .filter((line) => /_(session_up|prefixes_total|opens_sent)\{/.test(line));
    assert.deepEqual(lines, [
      'metallb_bgp_session_up{peer="192.0.2.1:179",vrf="default"} 1',
      'metallb_bgp_session_up{peer="2001:db8::1:-1",vrf="default"} 0',
      'metallb_bgp_session_up{peer="eth1",vrf="default"} 0',
      'metallb_bgp_announced_prefixes_total{peer="192.0.2.1:179",vrf="default"} 5',
      'metallb_bgp_announced_prefixes_total{peer="2001:db8::1:-1",vrf="default"} 0',
      'metallb_bgp_announced_prefixes_total{peer="eth1",vrf="default"} 0',
      'metallb_bgp_opens_sent{peer="192.0.2.1:179",vrf="default"} 4',
      'metallb_bgp_opens_sent{peer="2001:db8::1:-1",vrf="default"} 0',
      'metallb_bgp_opens_sent{peer="eth1",vrf="default"} 0',
    ]);
  });

  it("BGP-112, FRR-19: needs a token for the metrics, and none to say whether FRR lives", async () => {
    assert.equal((await get("/metrics")).status, 401);
    answerBy({ "show daemons": " zebra bgpd watchfrr staticd bfdd" });
    assert.equal((await get("/livez")).status, 200);
    answerBy({ "show daemons": " zebra watchfrr staticd bfdd" });
    const missing = await get("/livez");
    assert.deepEqual([missing.status, missing.text], [404, "404: not running: bgpd\n"]);
    answerBy({});
    assert.equal((await get("/livez")).status, 500);
  });
});
