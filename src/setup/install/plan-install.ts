/** Decides what `metallb install` does to a cluster, or why it must not (docs/rules/setup.md). */
import { counted, firstFew, type ProblemWithFix } from "../../base/index.ts";
import { findingText, isError, isInternalPeer, type Peer } from "../../model/config/index.ts";
import { objectKey, quoted, command, classOf, ingressAddresses } from "../../model/kube/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import {
  clusterFacts,
  type ClusterFacts,
  missingSettings,
  poolChecks,
  readKubeProxyConfig,
} from "../../inspect/doctor/index.ts";
import { type AddressPlan, planAddresses } from "../../inspect/plan/index.ts";
import { installedByOther, managerWarnings } from "./edits/managers.ts";
import { type FirstPool, planFirstPool, type PoolRequest } from "./first-pool.ts";
import { corrected } from "./pool/corrections.ts";
import { removalIfUnused } from "./pool/existing-objects.ts";
import { planProof, type ProofPlan } from "./pool/plan-proof.ts";
import {
  findObject,
  findWorkload,
  programOf,
  isProofService,
  type ReleaseObject,
  variableOf,
  type WorkloadObject,
} from "./release-objects.ts";
import { planReplacement, type SpeakerReplacement } from "./replacement.ts";
import { placementWarnings } from "./rollout/placement.ts";
import {
  isOfOtherProgram,
  isVersionBelow,
  metallbWorkloads,
  rivalBalancers,
  type Survey,
  titleOf,
  unreadyNodes,
} from "./survey.ts";
import {
  isOwnImage,
  type ReleaseManifests,
  runningRelease,
  type RunningRelease,
  type SetupRequest,
  tagOf,
  wantedRelease,
  type WantedRelease,
} from "./wanted-objects.ts";

export interface InstallRequest extends SetupRequest {
  readonly pool: PoolRequest;
  /** Services may lose their addresses, and another load balancer may run. */
  readonly allowsAddressChanges: boolean;
  /** The objects go to a repository, so a GitOps controller may own the running ones. */
  readonly isForGitOps: boolean;
}

export interface InstallPlan extends WantedRelease {
  readonly running: RunningRelease;
  readonly pool: FirstPool;
  /** The objects of `pool` that the cluster lacks. */
  readonly newConfiguration: readonly ReleaseObject[];
  /** MetalLB's controller takes no Lease, so it ends before the new one starts. */
  readonly stopsController: boolean;
  /** Set while speakers of MetalLB run. */
  readonly replacement: SpeakerReplacement | undefined;
  /** The cluster afterwards. */
  readonly outlook: AddressPlan;
  readonly hasPools: boolean;
  readonly proof: ProofPlan;
  /** The first Service of `proof`. */
  readonly proofService: ReleaseObject | undefined;
  readonly warnings: readonly string[];
  readonly refusals: readonly ProblemWithFix[];
}

export interface InstallRun {
  readonly survey: Survey;
  readonly plan: InstallPlan;
  readonly timeoutMs: number;
  /** False with `--no-wait`. */
  readonly waits: boolean;
}

export function planInstall(
  request: InstallRequest,
  survey: Survey,
  manifests: ReleaseManifests,
): InstallPlan {
  const { facts } = survey;
  const running = runningRelease(survey, manifests);
  const wanted = wantedRelease(request, survey, manifests);
  const speakers = findWorkload(wanted.objects, "speaker")!;
  const pool = planFirstPool(request.pool, survey, request.allowsAddressChanges);
  const newConfiguration = pool.objects.filter(
    ({ kind, metadata }) => !findObject(facts.objects, kind, metadata.name),
  );
  const added = [...newConfiguration, ...pool.corrections.map(corrected)];
  // An annotation that an earlier release's pool gets is no reason to refuse an upgrade.
  const written = [
    ...newConfiguration,
    ...pool.corrections.filter(({ patch }) => patch.spec).map(corrected),
  ];
  const after = factsWith(facts, speakers, added);
  const outlook = outlookOf(after, speakers);
  const hasPools = after.view.resources.pools.length > 0 || after.view.configMap !== undefined;
  const replacement = planReplacement(running, speakers, outlook, survey);
  const restarts = programOf(speakers).image !== running.images?.speaker || Boolean(request.setup);
  const risks = addressRisks(survey, outlook, {
    hasPools,
    speakers,
    running,
    newConfiguration: written,
  });
  const proof = planProof({
    after,
    outlookWith: (service) =>
      outlookOf(factsWith(withPlannedAddresses(after, outlook), speakers, [service]), speakers),
    controller: findWorkload(wanted.objects, "controller")!,
    asked: pool.name,
  });
  const plan = {
    ...wanted,
    running,
    pool,
    newConfiguration,
    stopsController: Boolean(running.controller && !isOwnImage(running.controller, manifests)),
    replacement,
    outlook,
    hasPools,
    proof,
    proofService: proof.tests[0]?.service,
  };
  const ofCluster = clusterRefusals(request, survey, running);
  const refusals = [
    ...pool.refusals,
    ...configurationRefusals(outlook, after, { restarts, newConfiguration: written, running }),
    ...(request.allowsAddressChanges ? [] : risks),
  ];
  const warnings = [
    ...pool.warnings,
    ...(request.allowsAddressChanges ? risks.map(({ problem }) => `${problem}.`) : []),
    ...nextPoolWarnings(plan, survey),
    ...clusterWarnings(plan, survey, after),
    ...(request.isForGitOps ? [] : managerWarnings(metallbWorkloads(survey), survey)),
    ...(restarts ? restartWarnings(plan, after) : []),
    ...(restarts ? placementWarnings(speakers, survey) : []),
  ];
  return { ...plan, warnings, refusals: ofCluster.length > 0 ? ofCluster : refusals };
}

/** Without the test Service of an interrupted run. */
function factsWith(
  facts: ClusterFacts,
  speakers: WorkloadObject,
  added: readonly ReleaseObject[],
): ClusterFacts {
  const others = facts.objects.filter((object) =>
    object.kind === "Service"
      ? !isProofService(object, facts.namespace)
      : object.kind !== "DaemonSet" && !findObject(added, object.kind, object.metadata.name),
  );
  return clusterFacts({ ...facts, objects: [...others, speakers, ...added] });
}

/** Services that wait come before the test, whatever their names. Only the objects are brought up to date. */
function withPlannedAddresses(facts: ClusterFacts, outlook: AddressPlan): ClusterFacts {
  const objects = facts.objects.map((object) => {
    const { ips = [] } =
      (object.kind === "Service" && outlook.services[objectKey(object.metadata)]) || {};
    const ingress = ips.map((ip) => ({ ip }));
    return ips.length > 0 ? { ...object, status: { loadBalancer: { ingress } } } : object;
  });
  return { ...facts, objects };
}

function outlookOf({ view, namespace }: ClusterFacts, speakers: WorkloadObject): AddressPlan {
  const bgpType = variableOf(speakers, "METALLB_BGP_TYPE") ?? "native";
  return planAddresses(view, { namespace, bgpType });
}

/** SETUP-7 */
function clusterRefusals(
  request: InstallRequest,
  survey: Survey,
  running: RunningRelease,
): ProblemWithFix[] {
  const { namespace } = survey.facts;
  if (isVersionBelow(survey.version, 1, 25)) {
    const fix = "upgrade it, or apply one of the manifests with kubectl";
    return [{ problem: `Kubernetes ${survey.version} is older than 1.25`, fix }];
  }
  const foreign = metallbWorkloads(survey).flatMap((workload): ProblemWithFix | [] => {
    const { name, namespace: place = "" } = workload.metadata;
    const chart = `metallb-ts-${tagOf(request.images.speaker)}-chart.tgz`;
    const managed = installedByOther(workload, survey, { chart, isForGitOps: request.isForGitOps });
    if (managed !== undefined) return managed;
    const title = titleOf(workload);
    if (place !== namespace) {
      const problem = `${title} is another installation, whose webhooks and permissions have the same names`;
      return { problem, fix: command`upgrade that one with -n ${place}, or remove it` };
    }
    if (name === "controller" || name === "speaker") return [];
    const fix = "upgrade it in the way it was installed, with this release's manifest";
    return { problem: `${title} has another name than in the manifests`, fix };
  });
  const taken = survey.existing
    .filter(isOfOtherProgram)
    .filter(({ metadata }) => /^(?:controller|speaker|pod-lister)$/.test(metadata.name))
    .map((object) => ({
      problem: `${titleOf(object)} belongs to another program`,
      fix: "choose another namespace with -n",
    }));
  const down = unreadyNodes(survey);
  const force = command`kubectl delete pods --all --force -n ${namespace}`;
  const ending = survey.existing
    .filter(({ metadata }) => metadata.deletionTimestamp)
    .map((object) => ({
      problem: `Kubernetes is still deleting ${titleOf(object)}`,
      fix:
        object.kind === "Namespace" && down.length > 0
          ? `its pods on ${firstFew(down)} end only when the node returns. If it stays off: ${force}`
          : "wait until it is gone",
    }));
  return [...foreign, ...taken, ...ending, ...downgrade(running, request)].slice(0, 1);
}

function downgrade({ project, images }: RunningRelease, request: InstallRequest): ProblemWithFix[] {
  const [from, to] = [tagOf(images?.speaker), tagOf(request.images.speaker)];
  const isNewer =
    [from, to].every((tag) => /^v\d+\.\d+\.\d+$/.test(tag)) &&
    from.localeCompare(to, "en", { numeric: true }) > 0;
  if (project !== "metallb-ts" || !isNewer) return [];
  const fix = `use the metallb command of ${from}, or go back with kubectl apply and this release's manifest`;
  return [{ problem: `the cluster runs metallb-ts ${from}, which is newer than ${to}`, fix }];
}

type Change = Pick<InstallPlan, "running" | "newConfiguration">;

/** A running program keeps the last good version of a faulty object, and a new one cannot. */
function configurationRefusals(
  outlook: AddressPlan,
  after: ClusterFacts,
  { restarts, newConfiguration, running }: Change & { readonly restarts: boolean },
): ProblemWithFix[] {
  if (!restarts && newConfiguration.length === 0) return [];
  const hasFrr = variableOf(running.speakers, "METALLB_BGP_TYPE") === "frr";
  const fix = `correct the configuration first${hasFrr ? ", or keep FRR with --setup frr" : ""}`;
  const errors = outlook.findings.filter(
    (finding) => isError(finding) && !finding.code.startsWith("PLAN-"),
  );
  const titles = newConfiguration.map(titleOf);
  const overlaps = poolChecks
    .run({ cluster: after, nodes: [] })
    .filter(({ object }) => titles.includes(object));
  return [
    ...errors.map((finding) => ({
      problem: findingText(finding),
      fix: titles.includes(finding.object) ? "give other values" : fix,
    })),
    ...overlaps.map(({ evidence }) => ({ problem: evidence, fix: "give other --addresses" })),
  ];
}

const migration =
  "metallb migrate --from-cluster converts its configuration, and the manual has the order of steps";

const anyway = "--allow-address-changes goes on all the same";

/** SETUP-6 */
function addressRisks(
  survey: Survey,
  outlook: AddressPlan,
  change: Change & { readonly hasPools: boolean; readonly speakers: WorkloadObject },
): ProblemWithFix[] {
  const { hasPools, speakers, running, newConfiguration } = change;
  const isSameClass = running.speakers && classOf(running.speakers) === classOf(speakers);
  // An upgrade of metallb-ts changes nothing about who serves which Service.
  if (running.project === "metallb-ts" && isSameClass && newConfiguration.length === 0) return [];
  const rivals = hasPools && classOf(speakers) === "" ? rivalBalancers(survey) : [];
  const moved = lostAddresses(survey, outlook, speakers).ofPools;
  const losses = {
    problem: `${counted(moved.length, "Service")} would lose an address: ${firstFew(moved, 5)}`,
    fix: `include these addresses in --addresses. If another load balancer gave them: ${migration}. ${anyway}`,
  };
  return [
    ...rivals.map(({ name, evidence, fix = "switch it off" }) => ({
      problem: `${name} serves the same Services (${evidence}), and each would replace the other's addresses`,
      fix: `${migration}. If no Service needs it: ${fix}. --lb-class runs beside it, and ${anyway}`,
    })),
    ...(moved.length > 0 ? [losses] : []),
    ...(running.speakers && !isSameClass ? classRisks(survey, running.speakers, speakers) : []),
  ];
}

/** The Services of the former class keep their addresses in their status, but no node announces them. */
function classRisks(
  { facts }: Survey,
  before: WorkloadObject,
  after: WorkloadObject,
): ProblemWithFix[] {
  const keys = Object.entries(outlookOf(facts, before).services).flatMap(([key, { pool, ips }]) => {
    const service = facts.view.services.get(key)!;
    const isServed =
      pool && ingressAddresses(service).some((ip) => ips.includes(formatAddress(ip)));
    return isServed && !isProofService(service, facts.namespace) ? key : [];
  });
  if (keys.length === 0) return [];
  const problem = `with --lb-class ${quoted(classOf(after))}, ${counted(keys.length, "Service")} of another class would no longer be served: ${firstFew(keys, 5)}`;
  return [{ problem, fix: `leave out --lb-class; ${anyway}` }];
}

/** Services with the addresses that they would lose. `ofNodes` have only those of nodes, which ServiceLB leaves behind. */
function lostAddresses(
  { facts: { view } }: Survey,
  outlook: AddressPlan,
  speakers: WorkloadObject,
): Record<"ofPools" | "ofNodes", string[]> {
  const ofNodes = new Set(
    [...view.nodes.values()].flatMap(({ status }) =>
      (status?.addresses ?? []).map(({ address }) => address),
    ),
  );
  const found = { ofPools: [] as string[], ofNodes: [] as string[] };
  for (const [key, service] of view.services) {
    const { ips, dhcp } = outlook.services[key] ?? {};
    if (!ips || dhcp || (service.spec.loadBalancerClass ?? "") !== classOf(speakers)) continue;
    const lost = ingressAddresses(service)
      .map(formatAddress)
      .filter((ip) => !ips.includes(ip));
    if (lost.length > 0)
      found[lost.every((ip) => ofNodes.has(ip)) ? "ofNodes" : "ofPools"].push(
        `${key} (${lost.join(", ")})`,
      );
  }
  return found;
}

type Planned = Omit<InstallPlan, "warnings" | "refusals">;

/** With a further pool it is not evident which one the next Service gets. */
function nextPoolWarnings({ newConfiguration, proof }: Planned, survey: Survey): string[] {
  const next = proof.tests.find(({ isOfNextService }) => isOfNextService)?.pool.name;
  const addsPool = newConfiguration.some(({ kind }) => kind === "IPAddressPool");
  if (!addsPool || next === undefined || survey.facts.view.resources.pools.length === 0) return [];
  const live = findObject(survey.facts.objects, "IPAddressPool", next);
  const removal = live && removalIfUnused(live, survey);
  const mistake = removal ? ` If that pool was a mistake: ${removal}` : "";
  return [
    `The next Service gets its address from the pool ${next}, unless it names one.${mistake}`,
  ];
}

function clusterWarnings(plan: Planned, survey: Survey, after: ClusterFacts): string[] {
  const unready = unreadyNodes(survey);
  const proxy = readKubeProxyConfig(after.kubeProxy ?? "");
  const delayed = plan.setup?.options.find((option) => option.needsQuickKubeProxy);
  const effects = (proxy ? missingSettings(proxy, delayed !== undefined) : []).map(({ key }) =>
    key === "strictARP"
      ? "kube-proxy runs in IPVS mode without strictARP, so every node answers ARP for every address"
      : `kube-proxy updates its rules once a second, which delays ${delayed?.title}`,
  );
  const rivals = plan.hasPools ? [] : rivalBalancers(survey);
  const { ofNodes } = lostAddresses(survey, plan.outlook, findWorkload(plan.objects, "speaker")!);
  return [
    ofNodes.length > 0 &&
      `These Services get an address from a pool in place of the nodes' own: ${firstFew(ofNodes, 5)}.`,
    ...effects.map((effect) => `${effect}. Afterwards run: metallb prepare kube-proxy --apply`),
    ...rivals.map(
      ({ name }) => `${name} goes on serving the Services until there is a pool: ${migration}.`,
    ),
    unready.length > 0 &&
      `Not Ready: ${firstFew(unready)}. Such a node gets its speaker when it returns.`,
    after.view.nodes.size === 0 && "The cluster has no nodes, so no pod can start.",
    plan.ignoresExcludeLabel &&
      "Every node has the label node.kubernetes.io/exclude-from-external-load-balancers, so the speakers get --ignore-exclude-lb.",
  ].filter((text) => typeof text === "string");
}

/** The checks of docs/getting-started/upgrade.md. */
function restartWarnings(plan: Planned, { config }: ClusterFacts): string[] {
  if (plan.running.speakers === undefined) return [];
  return [
    plan.replacement?.resetsConnections === true &&
      "Without kept connections, open connections are reset when their address moves away and back. New connections work all the time.",
    ...bgpWarnings(plan, config?.peers ?? []),
    config?.generation === "legacy" &&
      plan.running.project === "MetalLB" &&
      "Old and new speakers form two rings during the rollout, so two nodes may answer for one address. The ConfigMap stays in force; metallb migrate --from-cluster converts it.",
  ].filter((text) => typeof text === "string");
}

function bgpWarnings({ running, objects }: Planned, peers: readonly Peer[]): (string | false)[] {
  const [before, after] = [running.speakers, findWorkload(objects, "speaker")].map((speakers) =>
    variableOf(speakers, "METALLB_BGP_TYPE"),
  );
  // Its sessions outlive the speakers.
  if (after === "frr-k8s") return [];
  const abrupt = peers.filter((peer) => !peer.gracefulRestart).map(({ name }) => name);
  const losesFrr = before === "frr" && after !== "frr";
  return [
    abrupt.length > 0 &&
      `BGPPeer ${firstFew(abrupt)} has no enableGracefulRestart, so the router switches nodes while a speaker restarts, which may reset open connections.`,
    losesFrr &&
      "The speakers speak BGP themselves, and FRR's containers are removed. --setup frr keeps them.",
    losesFrr &&
      peers.some(isInternalPeer) &&
      "With iBGP, set localPref: 100 in each BGPAdvertisement first.",
  ];
}
