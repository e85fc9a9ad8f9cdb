/** docs/getting-started/upgrade.md with real images of earlier releases and of MetalLB, while clients use every address. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { referenceManifest } from "../../tools/metallb-reference.ts";
import { lanRanges } from "../platforms/application.ts";
import { patiently, Site } from "../platforms/site.ts";
import { scenario } from "../support/scenario.ts";
import { earlierReleaseFile } from "./earlier-releases.ts";
import { pool } from "./installs.ts";
import { startLanDhcp } from "./lan-dhcp.ts";
import { commandsOf, follow } from "./manual.ts";
import type { RealCluster } from "./real-cluster.ts";
import { tablesOnNodes } from "./recommended.cases.ts";
import { workstationOf } from "./workstation.ts";

const ns = "--namespace=metallb-system";

interface Change {
  readonly action: () => Promise<unknown>;
  /** What the images of all pods contain afterwards. */
  readonly image: string;
  /** Whether both sides keep connections, and know gateways. */
  readonly hasAllFeatures: boolean;
}

async function change(
  site: Site,
  context: TestContext,
  { action, image, hasAllFeatures }: Change,
): Promise<void> {
  const { cluster } = site;
  const targets = site.targets.filter(({ service }) => hasAllFeatures || service !== "dmz");
  const losses = await site.lossesDuring(async () => {
    await action();
    await cluster.rolledOut();
    await patiently(async () => {
      const images = await cluster.kubectl(
        ns,
        "get",
        "pods",
        "-o=jsonpath={..spec.containers[*].image}",
      );
      for (const name of images.split(" ")) assert.ok(name.includes(image), images);
    });
  }, targets);
  context.diagnostic(`${losses.length} connections were lost`);
  // A move also resets the new connections of that moment.
  const others = losses.filter(
    ({ kind, error }) => kind !== "open" && !/ECONNRESET|hang up|^aborted/.test(error),
  );
  assert.deepEqual(hasAllFeatures ? losses : others, []);
  assert.deepEqual(await site.readTargets(), site.targets);
  await cluster.allocates();
}

export function upgradeCases(
  cluster: RealCluster,
  commit: string,
  setup: "native" | "recommended",
): void {
  const site = new Site(cluster);
  const step = scenario(`from ${commit} and back`);
  const hasAllFeatures = setup === "recommended";
  const applyEarlier = () =>
    cluster.kubectl("apply", "-f", earlierReleaseFile(commit, `metallb-${setup}.yaml`));

  step("SETUP-9: metallb install upgrades it", async (context) => {
    await applyEarlier();
    await cluster.rolledOut();
    await patiently(() => cluster.apply(pool("lan", ...lanRanges)));
    await site.deploy();
    if (hasAllFeatures) await site.balanced();
    const { metallb, bySsh } = await workstationOf(cluster);
    const action = () => metallb("install", "--yes", ...bySsh);
    await change(site, context, { action, image: "localhost/", hasAllFeatures });
    assert.match(await site.metallb("history"), /default\/balanced/);
  });

  step("INS-49: its manifest rolls back", (context) =>
    change(site, context, { action: applyEarlier, image: commit, hasAllFeatures }),
  );
}

export function rollBackCases(cluster: RealCluster): void {
  const site = new Site(cluster);
  const step = scenario("from all features to MetalLB, and back");

  step(
    "INS-49, FWD-8: the steps of the manual keep each address, and leave no rule",
    async (context) => {
      const dhcp = await startLanDhcp(cluster);
      context.after(() => dhcp.stop());
      await site.install();
      await site.deployAll();
      const annotations = { "metallb-ts/dhcp": null, "metallb-ts/dhcp-range": null };
      const spec = { addresses: [`${site.targetsOf("shop")[0]!.address}/32`] };
      const action = async (): Promise<void> => {
        await cluster.kubectl(ns, "scale", "deployment/controller", "--replicas=1");
        await follow(cluster, commandsOf("concepts/balancing.md", "Remove the rules")[0]);
        const patch = JSON.stringify({ metadata: { annotations }, spec });
        await cluster.kubectl(ns, "patch", "ipaddresspool/home", "--type=merge", "-p", patch);
        await cluster.kubectl("apply", "-f", referenceManifest("v0.16.1"));
      };
      await change(site, context, { action, image: ":v0.16.1", hasAllFeatures: false });
      assert.deepEqual(await tablesOnNodes(cluster), []);
      for (const node of cluster.nodeNames)
        assert.doesNotMatch(await cluster.lab.run(node, ["ip", "rule"]), /fwmark/);
    },
  );

  step("SETUP-9: metallb install brings all features back", async (context) => {
    const action = () => site.metallb("install", "--yes", "--skip-images");
    await change(site, context, { action, image: "localhost/", hasAllFeatures: false });
    await site.served();
    await site.balanced();
  });
}
