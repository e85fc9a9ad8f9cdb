/** The launcher itself, with FRR, whose daemons are the hardest to end. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { describe, it } from "node:test";
import { eventually } from "../eventually.ts";
import { CabledHosts, LineProgram } from "../index.ts";
import { startRouter, whyNoRouter } from "./index.ts";

const configuration =
  "router bgp 64513\n bgp router-id 10.99.0.1\n neighbor 10.99.0.10 remote-as 64512";

describe("a router of a test", { skip: whyNoRouter("frr"), timeout: 120_000 }, () => {
  it("shows its sessions and its log when an expected route does not come", async (t) => {
    const wire = await CabledHosts.create();
    const frr = await startRouter("frr", { launcher: wire.on("client"), configuration });
    t.after(() => frr.stop());
    await assert.rejects(
      frr.expectRoute("203.0.113.5/32", {}, { withinMs: 1 }),
      /the router's sessions: \{"established":\[\],"bfdUp":\[\]\}\nzebra says:/,
    );
  });

  it("ends with a test that is killed", async () => {
    const wire = await CabledHosts.create();
    const options = JSON.stringify({ launcher: wire.on("client"), configuration });
    const code = `const { startRouter } = await import(${JSON.stringify(import.meta.resolve("./index.ts"))});
      const { host } = await startRouter("frr", ${options});
      console.log(["zebra", "bfdd", "bgpd"].map((name) => host.pidOf(name)).join());`;
    const test = new LineProgram([process.execPath, "--input-type=module", "-e", code]);
    const pids = (await test.line(Boolean)).split(",");
    const living = (): string[] => pids.filter((pid) => existsSync(`/proc/${pid}`));
    assert.equal(living().length, 3);
    await test.stop("SIGKILL");
    await eventually(() => assert.deepEqual(living(), []));
  });
});
