/**
 * The release on real Kubernetes clusters. Most of the time is spent waiting, so five clusters run side by side.
 * The chapters of a cluster continue one another, as a new cluster takes long. So select them by `CHAPTERS=NAME,NAME`,
 * which gives each what it needs, and not by the name of a test.
 */
import { after, afterEach, before, describe } from "node:test";
import { variants } from "../support/variants.ts";
import { apiServerCases } from "./api-server.cases.ts";
import { badPathCases } from "./bad-paths.cases.ts";
import { bgpGuideCases } from "./bgp-guide.cases.ts";
import { type ClusterParts, clusterParts } from "./cluster-parts.ts";
import { apiAddresses, controlPlaneCases } from "./control-plane.cases.ts";
import { deadNodeCases } from "./dead-node.cases.ts";
import { dhcpCases } from "./dhcp.cases.ts";
import { disturbanceCases } from "./disturbance.cases.ts";
import { drainingCases } from "./draining.cases.ts";
import { earlierReleaseFile } from "./earlier-releases.ts";
import { faultCases, stallCases } from "./fault.cases.ts";
import { faultNodes, faults } from "./faults.ts";
import { gatewayCases } from "./gateway.cases.ts";
import { gettingStartedCases, serveNginx } from "./getting-started.cases.ts";
import { addGuestNetwork } from "./guest-network.ts";
import { installCases, replaceCases } from "./install.cases.ts";
import { hurryRollOuts, installs } from "./installs.ts";
import { manyServicesCases } from "./many-services.cases.ts";
import { migrationCases } from "./migration.cases.ts";
import { mistakeCases } from "./mistake.cases.ts";
import { RealCluster, type RealClusterOptions } from "./real-cluster.ts";
import { recommendedCases } from "./recommended.cases.ts";
import { helmCases, manifestCases, removeManifest } from "./reinstall.cases.ts";
import { rollOutCases } from "./roll-out.cases.ts";
import { serveWeb, serviceCases } from "./services.cases.ts";
import { standbyCases } from "./standby.cases.ts";
import { swapCases } from "./swap.cases.ts";
import { serveGrafana, tutorialCases } from "./tutorial.cases.ts";
import { rollBackCases, upgradeCases } from "./upgrade.cases.ts";

type Step = (cluster: RealCluster) => Promise<unknown>;

interface Chapter {
  readonly cases: (cluster: RealCluster) => void;
  /** What it needs on an empty cluster. Otherwise it continues with the state of the chapter before it. */
  readonly needs: readonly Step[];
  /** It gets what it needs in any case, as the chapter before it leaves no pool and no Service. */
  readonly startsAnew?: boolean;
  /** Its speakers get ready as soon as they can. */
  readonly isHurried?: boolean;
  /** The cluster needs a node that can join. */
  readonly addsNode?: boolean;
  /** It needs a cluster of its own, for which a whole run has no time. */
  readonly runsOnlyIfNamed?: boolean;
  /** How its cluster differs. It counts for a cluster's first chapter. */
  readonly prepare?: (parts: ClusterParts) => Partial<RealClusterOptions>;
}

const tutorial = [installs.tutorial.apply, serveGrafana];
const native = [installs.default.apply, serveWeb];
const oldPair = {
  version: "v0.9.6",
  ownManifest: "manifests/metallb.yaml",
  install: installs.tutorial,
  services: ["monitoring/grafana:3000"],
} as const;
const today = {
  version: "v0.16.1",
  ownManifest: "manifests/metallb-native.yaml",
  install: installs.default,
  services: ["default/web:80", "default/web-local:80"],
} as const;

/** The default install always has all. */
const tutorialFaults = variants({
  few: ["killed", "roll-out", "node-added", "api-server"],
  all: Object.keys(faults),
});

const withoutImages = () => ({ lacksImages: true });

function upgradeFrom(commit: string, setup: "native" | "recommended"): Chapter {
  return {
    cases: (cluster) => upgradeCases(cluster, commit, setup),
    needs: [addGuestNetwork],
    prepare: ({ images }) => ({ images: [...images, earlierReleaseFile(commit, "*.tar")] }),
    runsOnlyIfNamed: true,
  };
}

/** The chapters of each cluster's life, in their order. */
const lives: Record<string, Chapter>[] = [
  {
    tutorial: { cases: tutorialCases, needs: [] },
    "old-swap": { cases: (cluster) => swapCases(cluster, oldPair), needs: tutorial },
    "tutorial-faults": {
      cases: (cluster) => faultCases(cluster, installs.tutorial, tutorialFaults),
      needs: [installs.tutorial.apply],
      addsNode: true,
    },
    "many-services": { cases: manyServicesCases, needs: [installs.tutorial.apply] },
  },
  {
    swap: { cases: (cluster) => swapCases(cluster, today), needs: native },
  },
  {
    "default-faults": {
      cases: (cluster) => faultCases(cluster, installs.default),
      needs: [installs.default.apply],
      isHurried: true,
      addsNode: true,
    },
    "api-server": { cases: apiServerCases, needs: [installs.default.apply] },
    standby: { cases: standbyCases, needs: [installs.default.apply] },
  },
  {
    migration: { cases: migrationCases, needs: tutorial },
    services: { cases: serviceCases, needs: [installs.default.apply], isHurried: true },
    dhcp: { cases: dhcpCases, needs: native },
    disturbances: { cases: disturbanceCases, needs: native },
    draining: { cases: drainingCases, needs: native, isHurried: true },
    gateway: { cases: gatewayCases, needs: [installs.recommended.apply, serveWeb] },
    "dead-node": { cases: deadNodeCases, needs: native, isHurried: true },
    reinstall: { cases: manifestCases, needs: native },
    mistakes: { cases: mistakeCases, needs: native },
  },
  {
    "getting-started": { cases: gettingStartedCases, needs: [] },
    "bgp-guide": { cases: bgpGuideCases, needs: [serveNginx] },
    recommended: {
      cases: recommendedCases,
      needs: [installs.recommended.apply, serveWeb],
      startsAnew: true,
    },
    helm: { cases: helmCases, needs: [...native, removeManifest] },
  },
  { "upgrade-native": upgradeFrom("273b2f3", "native") },
  { "upgrade-recommended": upgradeFrom("dcdc8ed", "recommended") },
  { "roll-back": { cases: rollBackCases, needs: [addGuestNetwork], runsOnlyIfNamed: true } },
  {
    "control-plane": {
      cases: controlPlaneCases,
      needs: [installs.default.apply],
      prepare: () => ({ apiAddresses }),
      runsOnlyIfNamed: true,
    },
  },
  {
    stalls: {
      cases: (cluster) => stallCases(cluster, installs.recommended),
      needs: [installs.recommended.apply],
      runsOnlyIfNamed: true,
    },
  },
  {
    "bad-paths": {
      cases: badPathCases,
      needs: [installs.recommended.apply, serveWeb],
      runsOnlyIfNamed: true,
    },
  },
  {
    "roll-outs": {
      cases: rollOutCases,
      needs: [installs.recommended.apply],
      runsOnlyIfNamed: true,
    },
  },
  {
    install: { cases: installCases, needs: [], prepare: withoutImages, runsOnlyIfNamed: true },
  },
  {
    "install-over-metallb": {
      cases: replaceCases,
      needs: [],
      prepare: withoutImages,
      runsOnlyIfNamed: true,
    },
  },
];

/** A chapter gets a new cluster if the one before it is not chosen. */
function chosenLives(list: string | undefined): Record<string, Chapter>[] {
  const known = lives.flatMap((life) => Object.keys(life));
  const names = list
    ? list.split(",")
    : known.filter((name) => !lives.some((life) => life[name]?.runsOnlyIfNamed));
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new Error(`CHAPTERS: no chapter "${unknown}"; one or more of ${known.join()}`);
  }
  const chosen: Record<string, Chapter>[] = [];
  for (const life of lives) {
    chosen.push({});
    for (const [name, chapter] of Object.entries(life)) {
      if (names.includes(name)) chosen.at(-1)![name] = chapter;
      else chosen.push({});
    }
  }
  return chosen.filter((life) => Object.keys(life).length > 0);
}

function live(cluster: RealCluster, life: Record<string, Chapter>): void {
  after(() => cluster.stop());
  afterEach(async (context) => {
    if (!context.passed) process.stderr.write(`${context.name}\n${await cluster.report()}\n`);
  });
  for (const [index, [name, { cases, needs, startsAnew, isHurried }]] of Object.entries(
    life,
  ).entries()) {
    describe(name, () => {
      before(async () => {
        if (index === 0 || startsAnew) for (const step of needs) await step(cluster);
        if (isHurried) await hurryRollOuts(cluster);
      });
      cases(cluster);
    });
  }
}

const chosen = chosenLives(process.env["CHAPTERS"]);
const parts = await clusterParts([oldPair.version, today.version]);
// A build would block the clusters that are starting.
const differences = chosen.map((life) => Object.values(life)[0]?.prepare?.(parts));
const started = await Promise.all(
  chosen.map(async (life, index) => {
    const addsNode = Object.values(life).some((chapter) => chapter.addsNode);
    const nodes = addsNode ? faultNodes : { nodeNames: faultNodes.nodeNames };
    return {
      life,
      cluster: await RealCluster.start({ ...parts, ...nodes, ...differences[index] }),
    };
  }),
);

describe("the release on real clusters", { concurrency: true }, () => {
  for (const [index, { cluster, life }] of started.entries()) {
    describe(`cluster ${index + 1}`, { concurrency: false }, () => live(cluster, life));
  }
});
