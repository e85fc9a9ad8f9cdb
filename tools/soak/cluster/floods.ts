/** Floods of stray TCP segments, as scanners and backscatter send them. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { webService } from "../../../test/platforms/application.ts";
import { patiently } from "../../../test/platforms/site.ts";
import type { RealCluster } from "../../../test/cluster/real-cluster.ts";
import type { Victim } from "./faults.ts";
import type { Life } from "./life.ts";

/** No host has it, so nothing else is counted. */
const source = "192.168.1.59";
const segments = 5000;
const maxFramesAtRest = 1.25;
const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

/** Floods the address at this node. Returns how many frames the switch has passed to nodes for each segment. */
async function flood({ lab }: RealCluster, address: string, node: string): Promise<number> {
  const { mac = "" } = lab.topology.nodes.find(({ name }) => name === node) ?? {};
  const counter = `oifname "v-node*" ip saddr ${source} ip daddr ${address} counter`;
  const chain = `chain out { type filter hook postrouting priority 0; ${counter}; }`;
  await lab.run("lan", ["nft", `table bridge tally { ${chain}; }`]);
  const program = join(import.meta.dirname, "flood-program.ts");
  const words = [program, source, address, mac, String(segments)];
  await lab.run("client", [process.execPath, "--no-warnings", ...words]);
  const table = await lab.run("lan", ["nft", "list table bridge tally"]);
  await lab.run("lan", ["nft", "delete table bridge tally"]);
  const frames = Number(/packets (\d+)/.exec(table)?.[1]);
  assert.ok(frames >= 0.9 * segments, `only ${frames} of ${segments} segments reached a node`);
  return frames / segments;
}

/** The Service is new, as earlier faults have moved the addresses of the others. */
export async function floodAtRest(life: Life): Promise<void> {
  const { site } = life;
  const { cluster } = site;
  await cluster.apply(webService("flooded"));
  const address = await cluster.addressOf("flooded");
  await patiently(() => site.pages("client", `http://${address}/`, 20));
  // After a change of the ring, speakers search for connections for a while.
  await patiently(async () => {
    const frames = await flood(cluster, address, (await cluster.announcerOf(address))!);
    life.counts["framesPerSegment"] = frames;
    assert.ok(frames <= maxFramesAtRest, `${frames} frames for each stray segment`);
  }, 10_000);
  await cluster.kubectl("delete", "service/flooded");
}

/** The address moves away and back, each time during a flood. No open connection may break. */
export async function floodDuringMove(life: Life, { node, service }: Victim): Promise<void> {
  const { site } = life;
  const { cluster } = site;
  const { address } = site.targetsOf(service)[0]!;
  const label = (change: string) => cluster.kubectl("label", "node", node, excludeLabel + change);
  const away = async (): Promise<string> => label("=").then(() => site.ownerOf(service, node));
  const [, next] = await Promise.all([flood(cluster, address, node), away()]);
  const [frames] = await Promise.all([flood(cluster, address, next), label("-")]);
  life.counts["framesPerSegment"] = frames;
}
