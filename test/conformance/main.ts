/**
 * Kubernetes' own end-to-end tests of load balancers against the release's images on a real cluster: once where IPv4 is
 * the first family, once where IPv6 is. Words: `ipv4` or `ipv6` for one of them; `recommended` for that manifest in place of
 * metallb-native.yaml; flags, such as --focus=TEXT, are ginkgo's.
 */
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { type NetworkPlan, ownHost } from "../../sandbox/lab/network-plan.ts";
import type { Family } from "../../src/protocols/ip/index.ts";
import {
  clusterComponents,
  realkubeBinaries,
  testSuiteComponents,
} from "../../tools/realkube/index.ts";
import { RealCluster } from "../cluster/real-cluster.ts";
import { releaseImages } from "../cluster/release-images.ts";
import { sandboxImage, writeTestImages } from "../cluster/test-images.ts";
import { writeAgnhostImage } from "./agnhost-image.ts";
import { knownFailures } from "./known-failures.ts";
import { faultsIn, type Result, resultsOf, type SuiteReport, tableOf } from "./results.ts";

const root = dirname(dirname(import.meta.dirname));
/** The directory for images and the output of the last run. */
const directory = join(root, ".cache/conformance");
const nodeNames = ["node1", "node2", "node3"];

/** A client behind a router, because the tests treat every client in the nodes' own network as a node. */
const farClient: NetworkPlan = {
  hosts: {
    [ownHost]: { sysctls: { "ipv4/ip_forward": 1, "ipv6/conf/all/forwarding": 1 } },
    far: { routes: ["default via 172.30.0.1", "default via fd00:30::1"] },
  },
  links: [
    [
      { host: ownHost, name: "v-far", addresses: ["172.30.0.1/24", "fd00:30::1/64"] },
      { host: "far", name: "eth0", addresses: ["172.30.0.2/24", "fd00:30::2/64"] },
    ],
  ],
};

async function prepare(cluster: RealCluster): Promise<void> {
  const { lab } = cluster;
  await lab.addNetwork(farClient);
  const dns = join(import.meta.dirname, "cluster-dns.ts");
  const quiet = "--disable-warning=ExperimentalWarning";
  const argv = [process.execPath, quiet, dns, lab.kubeconfig, lab.topology.server.address];
  lab.spawn("lan", argv, { stdio: "inherit" });
  await cluster.kubectl("apply", "-f", join(root, `manifests/metallb-${manifest}.yaml`));
  await cluster.rolledOut();
  await cluster.kubectl("apply", "-f", join(import.meta.dirname, "cluster.yaml"));
}

/** Runs the tests that `flags` select; without flags all that can pass. */
async function runSuite(
  cluster: RealCluster,
  binaries: string,
  family: Family,
  flags: readonly string[],
): Promise<Result[]> {
  const logFile = join(directory, `ipv${family}.log`);
  process.stderr.write(`IPv${family}: the tests run, and write to ${logFile}\n`);
  const leftOut =
    flags.length > 0 ? [] : knownFailures.filter(({ families }) => families.includes(family));
  for (const { test, why } of leftOut) process.stderr.write(`left out: "${test}": ${why}\n`);
  const log = openSync(logFile, "w");
  const argv = [
    join(binaries, "ginkgo"),
    "--label-filter=Feature: containsAny LoadBalancer",
    // All at the same time, because they wait most of the time.
    "--procs=16",
    "--timeout=60m",
    "-v",
    "--no-color",
    "--silence-skips",
    `--output-dir=${directory}`,
    `--json-report=ipv${family}.json`,
    ...flags,
    ...leftOut.map(({ test }) => `--skip=${test}`),
    join(binaries, "e2e.test"),
    "--",
    "--provider=local",
    `--kubeconfig=${cluster.lab.kubeconfig}`,
    `--kubectl-path=${join(binaries, "kubectl")}`,
    `--num-nodes=${nodeNames.length}`,
  ];
  await once(cluster.lab.spawn("far", argv, { stdio: ["ignore", log, log] }), "exit");
  const [report] = JSON.parse(
    readFileSync(join(directory, `ipv${family}.json`), "utf8"),
  ) as SuiteReport[];
  const results = resultsOf(report ?? { SpecReports: [] }, family);
  if (results.length === 0) throw new Error(`no test ran; ${logFile} says why`);
  return results;
}

const manifest = process.argv.includes("recommended") ? "recommended" : "native";
const words = process.argv.slice(2).filter((word) => word !== "recommended");
const flags = words.filter((word) => word.startsWith("-"));
const families = ([4, 6] as const).filter(
  (family) => words.length === flags.length || words.includes(`ipv${family}`),
);
if (families.length === 0) throw new Error("ipv4 or ipv6; flags as ginkgo has them, --focus=TEXT");
const found = await realkubeBinaries({
  components: [...clusterComponents, ...testSuiteComponents],
  build: true,
});
if (!found.ok) throw new Error(found.reason);
process.env["PATH"] = [found.dir, process.env["PATH"]].join(delimiter);
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
const release = releaseImages();
const images = [
  release,
  ...writeTestImages(directory, release),
  writeAgnhostImage(directory, found.dir),
];
const results: Result[] = [];
for (const family of families) {
  const options = { binaries: found.dir, nodeNames, images, sandboxImage, family };
  const cluster = await RealCluster.start(options);
  try {
    await prepare(cluster);
    results.push(...(await runSuite(cluster, found.dir, family, flags)));
  } finally {
    await cluster.stop();
  }
}
process.stdout.write(`${tableOf(results)}\n`);
for (const { test, family, state, why } of faultsIn(results)) {
  process.stdout.write(`\nIPv${family}: ${test}: ${state}\n${why}\n`);
  process.exitCode = 1;
}
