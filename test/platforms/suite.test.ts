/**
 * `metallb install` and the same cases on each platform. `PLATFORMS=NAME,NAME` runs only these, and `QUICK=1` leaves out
 * the cases of doctor and the power cut, which take minutes.
 */
import { describe, it, type TestContext } from "node:test";
import { clusterParts } from "../cluster/cluster-parts.ts";
import type { RealClusterOptions } from "../cluster/real-cluster.ts";
import { doctorCases, powerCase, trafficCases } from "./common.cases.ts";
import { egressCases } from "./egress.cases.ts";
import { firewalld, ufw } from "./firewalls.ts";
import { flannel } from "./flannel.ts";
import { joinedByAddress } from "./joined-by-address.ts";
import { kubeadm } from "./kubeadm.ts";
import { networkd } from "./networkd.ts";
import { oldest } from "./oldest.ts";
import { type Platform, startPlatform } from "./platform.ts";
import { Site } from "./site.ts";

const platforms: Record<string, Platform> = {
  flannel,
  kubeadm,
  ufw,
  firewalld,
  networkd,
  oldest,
  "control-plane": kubeadm,
};
const names = process.env["PLATFORMS"]?.split(",") ?? Object.keys(platforms);
const isQuick = process.env["QUICK"] === "1";
const unknown = names.find((name) => !Object.hasOwn(platforms, name));
if (unknown !== undefined)
  throw new Error(
    `PLATFORMS: no platform "${unknown}"; one or more of ${Object.keys(platforms).join()}`,
  );

const parts = await clusterParts();
// A build would block the clusters that run.
const prepared = new Map<Platform, Partial<RealClusterOptions>>();
for (const platform of new Set(names.map((name) => platforms[name]!)))
  if (platform.skip === undefined) prepared.set(platform, await platform.prepare(parts));

async function runOn(platform: Platform, context: TestContext): Promise<void> {
  const site = new Site(
    await startPlatform({ ...parts, ...prepared.get(platform) }, platform.boot),
  );
  context.after(() => site.cluster.stop());
  context.afterEach(async ({ passed, name }) => {
    if (!passed) process.stderr.write(`${context.name}: ${name}\n${await site.cluster.report()}\n`);
  });
  await site.install();
  await site.deploy();
  trafficCases(site);
  egressCases(site);
  if (!isQuick) doctorCases(site);
  platform.cases(site);
  if (!isQuick) powerCase(site, platform);
}

// Two cores carry three of these clusters.
describe("platforms", { concurrency: 3, timeout: 3_600_000 }, () => {
  for (const name of names) {
    const platform = platforms[name]!;
    it(name, { skip: platform.skip, concurrency: false, timeout: 3_000_000 }, (context) =>
      name === "control-plane"
        ? joinedByAddress({ ...parts, ...prepared.get(platform) }, context)
        : runOn(platform, context),
    );
  }
});
