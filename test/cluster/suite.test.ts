/**
 * The release on a real Kubernetes cluster, in the order in which users proceed: the tutorial, the change to
 * metallb-native.yaml, disturbances, and a change to MetalLB's own programs and back.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, afterEach, describe } from "node:test";
import { clusterComponents, realkubeBinaries } from "../../tools/realkube/index.ts";
import { RealCluster } from "./real-cluster.ts";
import { releaseImages } from "./release-images.ts";
import { sandboxImage, writeTestImages } from "./test-images.ts";
import { deadNodeCases } from "./dead-node.cases.ts";
import { cableCases, disturbanceCases } from "./disturbance.cases.ts";
import { drainingCases } from "./draining.cases.ts";
import { migrationCases } from "./migration.cases.ts";
import { mistakeCases } from "./mistake.cases.ts";
import { writeReferenceImages } from "./reference-images.ts";
import { helmCases, manifestCases } from "./reinstall.cases.ts";
import { serviceCases } from "./services.cases.ts";
import { swapCases } from "./swap.cases.ts";
import { tutorialCases } from "./tutorial.cases.ts";

const grafana = ["monitoring/grafana:3000"];
const webs = ["default/web:80", "default/web-local:80"];
const oldPair = {
  version: "v0.9.6",
  ownManifest: "manifests/metallb.yaml",
  services: grafana,
} as const;
const today = {
  version: "v0.16.1",
  ownManifest: "manifests/metallb-native.yaml",
  services: webs,
} as const;

/** In the order of a cluster's life: each step continues with the state of the previous one. */
const chapters: Record<string, (cluster: RealCluster) => void> = {
  "the tutorial": tutorialCases,
  "the old pair and MetalLB's": (cluster) => swapCases(cluster, oldPair),
  "the way to today's manifest": migrationCases,
  Services: serviceCases,
  disturbances: disturbanceCases,
  "today's programs and MetalLB's": (cluster) => swapCases(cluster, today),
  "open connections": drainingCases,
  "a dead node": deadNodeCases,
  "a cut cable": cableCases,
  "removed and installed again": manifestCases,
  mistakes: mistakeCases,
  Helm: helmCases,
};

const found = await realkubeBinaries({ components: [...clusterComponents] });
if (!found.ok) throw new Error(found.reason);
process.env["PATH"] = [found.dir, process.env["PATH"]].join(delimiter);
const folder = mkdtempSync(join(tmpdir(), "test-images-"));
after(() => rmSync(folder, { recursive: true }));
const release = releaseImages();
const cluster = await RealCluster.start({
  binaries: found.dir,
  nodeNames: ["node1", "node2", "node3"],
  images: [
    release,
    ...writeTestImages(folder, release),
    ...writeReferenceImages(folder, "v0.9.6"),
    ...writeReferenceImages(folder, "v0.16.1"),
  ],
  sandboxImage,
});
after(() => cluster.stop());

describe("the release on a real cluster", () => {
  afterEach(async (context) => {
    if (!context.passed) process.stderr.write(`${await cluster.report()}\n`);
  });
  for (const [title, cases] of Object.entries(chapters)) {
    describe(title, () => cases(cluster));
  }
});
