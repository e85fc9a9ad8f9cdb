/** What speakers announce is in the kernel of the lab's router, whichever program that is. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { startLab, stopLab } from "../../sandbox/lab/index.ts";
import { startRouter } from "../../sandbox/lab/router.ts";
import { BgpSpeaker } from "../bgp/bgp-speaker.ts";
import { eventually } from "../support/eventually.ts";

const prefix = "203.0.113.5/32";

export function routerCase(name: string, skip: string | undefined): void {
  const can = { bird: () => name === "BIRD", frr: () => name === "FRR" };
  it(`the lab's router is ${name}`, { skip, timeout: 170_000 }, async (context) => {
    const directory = mkdtempSync(join(tmpdir(), "lab-router-"));
    context.after(() => rmSync(directory, { recursive: true, force: true }));
    const stateDir = join(directory, "lab");
    const lab = await startLab({ stateDir, withCluster: false, nodeNames: ["knode1", "knode2"] });
    const speakers = lab.topology.nodes.map(
      ({ name }) => new BgpSpeaker(lab.commandLine(name, [])),
    );
    try {
      assert.ok((await startRouter(lab, can)).startsWith(name));
      const peers = [{ name: "tor", address: "192.168.1.1", connectTimeSeconds: 1 }];
      const announce = { service: "shop/web", to: ["tor"], prefixes: [prefix] };
      for (const speaker of speakers) speaker.order({ peers, announce });
      /** Last numbers of the next hops, whose order depends on which session came up first. */
      const leadsTo = (...hops: string[]): Promise<void> =>
        eventually(async () => {
          const route = await lab.run("router", ["ip", "route", "show", "203.0.113.5"]);
          const found = [...route.matchAll(/via 192\.168\.1\.(\d+)/g)].map(([, hop]) => hop);
          assert.deepEqual(new Set(found), new Set(hops));
        });
      await leadsTo("10", "11");
      speakers[0]?.order({ withdraw: "shop/web" });
      await leadsTo("11");
      speakers[1]?.order({ peers: [] });
      await leadsTo();
    } finally {
      await stopLab(stateDir);
    }
  });
}
