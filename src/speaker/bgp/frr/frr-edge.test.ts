/** What a speaker gives the FRR in its pod, with a shell in place of the reloader. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { Peer } from "../../../model/config/index.ts";
import {
  parseAddress,
  parsePrefix,
  type IpAddress,
  type Prefix,
} from "../../../protocols/ip/index.ts";
import { createLogger, silentLogger } from "../../../platform/process/index.ts";
import { LineProgram } from "../../../../test/support/index.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { speakerCommand } from "../../main.ts";
import { FrrEdge, type FrrOptions } from "./frr-edge.ts";
import { openFrr } from "./open-frr.ts";
import { Reloader } from "./reloader.ts";

const tor: Peer = {
  name: "tor",
  localAsn: 64512,
  peerAsn: 64513,
  address: parseAddress("192.0.2.1") as IpAddress,
  port: 179,
  nodeSelectors: [[]],
  password: "",
  ebgpMultiHop: false,
};

describe("the speaker with an FRR in its pod", () => {
  let directory: string;
  let config: string;
  let pid: string;
  let env: Record<string, string>;
  let edge: FrrEdge | undefined;
  let shell: LineProgram | undefined;
  let log: Record<string, unknown>[];

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "frr-edge-"));
    [config, pid] = [join(directory, "frr.conf"), join(directory, "reloader.pid")];
    env = { FRR_CONFIG_FILE: config, FRR_RELOADER_PID_FILE: pid };
    log = [];
  });
  afterEach(async () => {
    edge?.close();
    await shell?.stop("SIGKILL");
    shell = undefined;
    rmSync(directory, { recursive: true });
  });

  /** Prints a line for each SIGHUP. Its file appears complete, as an empty one is another error for the speaker. */
  async function startShell(): Promise<LineProgram> {
    const script = `trap 'echo load' HUP; echo $$ > ${pid}.new; mv ${pid}.new ${pid}; echo ready; while :; do sleep 0.01; done`;
    shell = new LineProgram(["sh", "-c", script]);
    await shell.line((line) => line === "ready");
    return shell;
  }
  function open(more: Partial<FrrOptions> = {}): FrrEdge {
    const write = (line: string): void => void log.push(JSON.parse(line));
    const logger = createLogger({ form: "modern", write });
    const reloader = new Reloader(env);
    edge = new FrrEdge({ reloader, logger, logLevel: "error", pauseMs: 1, ...more });
    return edge;
  }
  const announce = (...prefixes: string[]): void => {
    const path = { localPref: 0, communities: [], largeCommunities: [] };
    const routes = prefixes.map((text) => ({ prefix: parsePrefix(text) as Prefix, ...path }));
    const about = { ips: [], pool: "lan", protocol: "bgp" } as const;
    edge?.announce("shop/web", { ...about, payload: new Map([["tor", routes]]) });
  };
  const networks = (): string[] =>
    readFileSync(config, "utf8").match(/(?<=\n {4}network )\S+/g) ?? [];
  const isLoad = (line: string): boolean => line === "load";

  it("FRR-15, FRR-16, FRR-20: writes all of it for its reloader alone, once it is complete and after each change", async () => {
    const reloader = await startShell();
    const frr = open();
    frr.setPeers([tor], new Map());
    announce("203.0.113.5/32");
    assert.equal(existsSync(config), false);
    frr.passedAll();
    assert.deepEqual(networks(), ["203.0.113.5/32"]);
    assert.equal(statSync(config).mode & 0o777, 0o600);
    await reloader.line(isLoad);
    const from = reloader.lines.length;
    announce("203.0.113.5/32", "203.0.113.6/32");
    announce("203.0.113.6/32");
    await reloader.line(isLoad, from);
    assert.deepEqual(networks(), ["203.0.113.6/32"]);
    frr.setPeers([], new Map());
    await reloader.line(isLoad, from + 1);
    assert.doesNotMatch(readFileSync(config, "utf8"), /192\.0\.2\.1/);
    assert.equal(reloader.lines.length, from + 2);
  });

  it("FRR-15: tries again with what is announced then, if the reloader starts later", async () => {
    const frr = open({ retryMs: 20 });
    frr.setPeers([tor], new Map());
    frr.passedAll();
    assert.match(frr.status().error ?? "", /reloader\.pid/);
    announce("203.0.113.7/32");
    const reloader = await startShell();
    await reloader.line(isLoad);
    assert.deepEqual(networks(), ["203.0.113.7/32"]);
    assert.deepEqual(frr.status(), {});
    assert.equal(log.filter(({ level }) => level === "error").length, 1);
  });

  it("FRR-16: signals no process but the reloader, and says what the pod lacks", () => {
    for (const text of ["", "0", "1", "-5", "12x", String(process.pid)]) {
      writeFileSync(pid, text);
      const load = (): void => new Reloader(env).load("x");
      assert.throws(load, /reloader\.pid .*shareProcessNamespace: true/, text);
    }
  });

  it("FRR-18: gives FRR the same again after it refused, and says so once for each time", async () => {
    const reloader = await startShell();
    const frr = open({ checkMs: 5 });
    frr.passedAll();
    await reloader.line(isLoad);
    assert.deepEqual(frr.status(), {});
    writeFileSync(join(directory, ".status"), "1767323045 failure");
    await reloader.line(isLoad, reloader.lines.length);
    assert.deepEqual(frr.status(), { lastLoad: "failure", at: "2026-01-02T03:04:05.000Z" });
    writeFileSync(join(directory, ".status"), "1767323046 success");
    await eventually(() => assert.match(JSON.stringify(log.at(-1)), /accepted its configuration/));
    const errors = log.filter(({ level }) => level === "error");
    assert.deepEqual(
      errors.map(({ error }) => error),
      ["reload failure"],
    );
  });

  it("FRR-13: adds the user's own lines, with a warning each time they are loaded", () => {
    writeFileSync(pid, "");
    const frr = open();
    for (const extras of ["", "ip forwarding", "ip forwarding", "no ip forwarding"]) {
      frr.setPeers([tor], new Map(), extras);
    }
    frr.passedAll();
    assert.ok(readFileSync(config, "utf8").endsWith("\nno ip forwarding\n"));
    const warnings = log.filter(
      ({ level, msg }) => level === "warn" && String(msg).includes("bgpextras"),
    );
    assert.equal(warnings.length, 2);
  });

  it("has the sessions itself where the pod has no FRR", () => {
    const parsed = speakerCommand.parse([], {});
    assert.ok(parsed.ok);
    const flags = parsed.values;
    const place = { flags, logger: silentLogger, bgpType: "frr" };
    const nowhere = join(directory, "none");
    const absent = {
      FRR_CONFIG_FILE: join(nowhere, "frr.conf"),
      FRR_RELOADER_PID_FILE: join(nowhere, "pid"),
    };
    assert.equal(openFrr({ ...place, env: absent }), undefined);
    assert.equal(openFrr({ ...place, env, bgpType: "native" }), undefined);
    const writing = openFrr({ ...place, env: { ...env, FRR_LOGGING_LEVEL: "critical" } });
    writing?.passedAll();
    writing?.close();
    assert.match(readFileSync(config, "utf8"), /^log stdout critical\n/);
  });
});
