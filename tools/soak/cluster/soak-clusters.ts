/** `npm run soak -- --cluster`: for each seed a cluster of real nodes, from the install through faults to the uninstall. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clusterParts } from "../../../test/cluster/cluster-parts.ts";
import { expectState, stateOf } from "../../../test/cluster/cluster-state.ts";
import { startLanDhcp } from "../../../test/cluster/lan-dhcp.ts";
import { Clients } from "../../../test/platforms/clients.ts";
import { startPlatform } from "../../../test/platforms/platform.ts";
import { Site } from "../../../test/platforms/site.ts";
import { seededRandom } from "../../../test/simulation/seeded-random.ts";
import { printLine, say, secondsAt } from "../output.ts";
import { EgressClients } from "./egress.ts";
import { clusterFaults, leaseSeconds } from "./faults.ts";
import { Life } from "./life.ts";

export interface ClusterSoakPlan {
  readonly seeds: readonly number[];
  /** No fault begins after this time. */
  readonly minutes: number;
  /** Default: all. */
  readonly faults: readonly string[] | undefined;
}

/** Returns the failures. A seed ends at its first one. */
export async function soakClusters(plan: ClusterSoakPlan): Promise<string[]> {
  const known = Object.keys(clusterFaults);
  const unknown = plan.faults?.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`--faults: no fault "${unknown}"; one or more of ${known.join()}`);
  const parts = await clusterParts();
  // The checks start the same programs again and again.
  process.env["NODE_COMPILE_CACHE"] ??= join(parts.scratch, "compiled");
  const runs = plan.seeds.map(async (seed) => {
    const site = new Site(await startPlatform(parts));
    try {
      await live(site, seed, plan);
      say(`seed ${seed} has passed`);
      return [];
    } catch (error) {
      say(`seed ${seed} has failed, see ${await saveLogs(site)}: ${(error as Error).stack}`);
      return `seed ${seed}: ${(error as Error).message.split("\n")[0]}`;
    } finally {
      await site.cluster.stop();
    }
  });
  return (await Promise.all(runs)).flat();
}

async function live(site: Site, seed: number, plan: ClusterSoakPlan): Promise<void> {
  const { cluster } = site;
  const before = await stateOf(cluster);
  const dhcp = await startLanDhcp(cluster, leaseSeconds);
  await site.install();
  await site.deployAll();
  {
    await using egress = new EgressClients(cluster);
    await egress.deploy();
    await using clients = new Clients(cluster.lab, site.targets);
    const life = new Life(site, clients, egress, dhcp);
    await suffer(life, seed, plan).finally(() => life.dhcp.stop());
  }
  await cluster.kubectl("delete", "service/api", "--namespace=metallb-system");
  await site.metallb("uninstall", "--delete-pools", "--yes");
  await cluster.kubectl("delete", "services", "--field-selector=metadata.name!=kubernetes");
  await expectState(cluster, before);
}

async function suffer(life: Life, seed: number, plan: ClusterSoakPlan): Promise<void> {
  const random = seededRandom(seed);
  const draw = (names: string[]): string =>
    names.splice(Math.floor(random() * names.length), 1)[0]!;
  await life.expectHealthy();
  const endMs = performance.now() + plan.minutes * 60_000;
  // No fault comes twice before each has come once.
  const left: string[] = [];
  while (performance.now() < endMs) {
    if (left.length === 0) left.push(...(plan.faults ?? Object.keys(clusterFaults)));
    const [fault, service] = [draw(left), draw(["cluster", "local", "balanced", "shop"])];
    const node = await life.site.ownerOf(service);
    const began = secondsAt();
    say(`seed ${seed}: ${fault} (${node} owns ${service})`);
    life.beginFault();
    await clusterFaults[fault]!(life, { node, service });
    await life.expectHealthy();
    const seconds = Math.round(secondsAt() - began);
    printLine({ experiment: "soak-fault", seed, fault, seconds, ...life.counts });
  }
}

async function saveLogs({ cluster }: Site): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "metallb-soak-"));
  writeFileSync(join(directory, "report.txt"), await cluster.report());
  await cluster.shell(`bin/metallb.mjs history >${directory}/history.txt
    cd ${cluster.lab.stateDir}; cp -r --parents */*.log */disk/var/log/pods ${directory}`);
  return directory;
}
