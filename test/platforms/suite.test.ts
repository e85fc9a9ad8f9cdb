/** `metallb install` and the same cases on each platform, side by side. `PLATFORMS=NAME,NAME` runs only these. */
import { after, afterEach, before, describe, it } from "node:test";
import { clusterParts } from "../cluster/cluster-parts.ts";
import { doctorCases, powerCase, trafficCases } from "./common.cases.ts";
import { firewalld, ufw } from "./firewalls.ts";
import { flannel } from "./flannel.ts";
import { kubeadm } from "./kubeadm.ts";
import { networkd } from "./networkd.ts";
import { oldest } from "./oldest.ts";
import { type Platform, startPlatform } from "./platform.ts";
import { Site } from "./site.ts";

const platforms: Record<string, Platform> = { flannel, kubeadm, ufw, firewalld, networkd, oldest };
const parts = await clusterParts();
const sites = new Map<string, Site>();
for (const name of process.env["PLATFORMS"]?.split(",") ?? Object.keys(platforms)) {
  const platform = platforms[name];
  if (platform === undefined)
    throw new Error(
      `PLATFORMS: no platform "${name}"; one or more of ${Object.keys(platforms).join()}`,
    );
  const { skip, prepare, boot } = platform;
  if (skip !== undefined) it(name, { skip });
  else
    sites.set(name, new Site(await startPlatform({ ...parts, ...(await prepare(parts)) }, boot)));
}

for (const site of sites.values()) after(() => site.cluster.stop());

describe("platforms", { concurrency: true }, () => {
  for (const [name, site] of sites) {
    describe(name, { concurrency: false }, () => {
      before(async () => {
        await site.install();
        await site.deploy();
      });
      afterEach(async (context) => {
        if (!context.passed)
          process.stderr.write(`${name}: ${context.name}\n${await site.cluster.report()}\n`);
      });
      trafficCases(site);
      doctorCases(site);
      platforms[name]!.cases(site);
      powerCase(site, platforms[name]!);
    });
  }
});
