/** Follows docs/guides/bgp.md with FRR as the router, on a cluster at the end of getting started. */
import assert from "node:assert/strict";
import { after } from "node:test";
import { cableOf, router, routerPlan, visitor } from "../../sandbox/lab/topology.ts";
import { eventually } from "../support/eventually.ts";
import { configuration, startLanRouter } from "../support/lan-router.ts";
import { type Frr, whyNoRouter } from "../support/routers/index.ts";
import { scenario } from "../support/scenario.ts";
import { gettingStarted } from "./getting-started.cases.ts";
import { commandsOf, follow, followUntil } from "./manual.ts";
import type { RealCluster } from "./real-cluster.ts";

const page = "guides/bgp.md";
const [status, route = "", curl = ""] = commandsOf(page, "3.");

/** The router has a path by each node, and the client behind it is served. */
async function isServed({ lab, nodeNames }: RealCluster): Promise<void> {
  await eventually(async () => {
    const shown = await lab.run(router.name, ["bash", "-ec", route]);
    assert.equal(shown.match(/nexthop via /g)?.length, nodeNames.length, shown);
    assert.match(await lab.run(visitor.name, ["bash", "-ec", curl]), /^pod=/);
  });
}

export function bgpGuideCases(cluster: RealCluster): void {
  const { lab, nodeNames } = cluster;
  const skip = whyNoRouter("frr");
  const step = scenario("the guide to BGP, with FRR", { skip });
  let frr: Frr | undefined;

  async function restartFrr(text: string): Promise<void> {
    await frr?.stop();
    frr = await startLanRouter(cluster, text);
  }

  step("each node has its session, and a client behind the router is served", async () => {
    await lab.addNetwork(routerPlan(lab.topology));
    await lab.run(router.name, ["bash", "-ec", commandsOf(page, "1.").join("")]);
    await restartFrr(configuration);
    await follow(cluster, commandsOf(page, "2.").join(""));
    await followUntil(cluster, status, new RegExp(`(?:1 of 1 up[^]*){${nodeNames.length}}`));
    await isServed(cluster);
  });

  step("the sessions come back with BFD and a password", async () => {
    await restartFrr(configuration.replaceAll("# ", ""));
    await follow(cluster, commandsOf(page, "4.").join(""));
    for (const node of nodeNames) {
      await followUntil(cluster, `metallb status --node ${node}`, /:179 +up .* 1 of 1 +1 +up$/m);
    }
    await isServed(cluster);
  });

  step("its clean-up takes the route away", async () => {
    await follow(cluster, commandsOf(page, "Clean up").join(""));
    await frr?.expectNoRoute("203.0.113.1/32");
    await lab.run("lan", ["ip", "link", "delete", cableOf(router.name)]);
    for (const node of nodeNames)
      await lab.run(node, ["ip", "route", "flush", "via", router.address]);
  });

  // Also without FRR, as the next chapter needs the addresses of the pool.
  after(async () => {
    await frr?.stop();
    await follow(cluster, commandsOf(gettingStarted, "Clean up").join(""));
  });
}
