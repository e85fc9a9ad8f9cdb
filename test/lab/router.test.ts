/** The lab's router, whichever program it is: what speakers announce is in its kernel. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { startLab, stopLab } from "../../sandbox/lab/index.ts";
import { startRouter } from "../../sandbox/lab/router.ts";
import { BgpSpeaker } from "../bgp/bgp-speaker.ts";
import { eventually } from "../support/eventually.ts";
import { whyNoNamespaces } from "../support/index.ts";

const prefix = "203.0.113.5/32";
const [yes, no] = [() => true, () => false];
const routers = [
  { name: "a small program of metallb-ts", can: { bird: no, frr: no }, skip: false },
  { name: "BIRD", can: { bird: yes, frr: no }, skip: whyNoNamespaces("bird") ?? false },
  { name: "FRR", can: { bird: no, frr: yes }, skip: whyNoNamespaces("vtysh") ?? false },
];

describe("the lab's router", { timeout: 170_000 }, () => {
  const stateDir = join(mkdtempSync(join(tmpdir(), "lab-router-")), "lab");
  after(() => rmSync(join(stateDir, ".."), { recursive: true, force: true }));

  for (const { name, can, skip } of routers) {
    it(`is ${name}`, { skip }, async () => {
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
});
