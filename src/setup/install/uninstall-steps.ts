/** The steps of `metallb uninstall` (SETUP-12, SETUP-13). */
import { firstFew } from "../../base/index.ts";
import { resourceLists } from "../../model/config/index.ts";
import { features } from "../../model/features/index.ts";
import { type Kind, type KubePod, resourceOf } from "../../model/kube/index.ts";
import {
  type SetupOptions,
  confirm,
  exitStatus,
  pollUntil,
  refuse,
  UnfinishedError,
} from "./dialogue.ts";
import { uninstallLines } from "./install-text.ts";
import {
  type AccessNeed,
  missingPermissions,
  needsOf,
  temporaryNeeds,
  withPermissionAdvice,
} from "./permissions.ts";
import {
  homeBinding,
  nodesOutOfReach,
  planUninstall,
  type UninstallPlan,
} from "./plan-uninstall.ts";
import { readSurvey, type SurveyedCluster } from "./read-survey.ts";
import type { ReleaseObject } from "./release-objects.ts";
import {
  listAgain,
  listObjects,
  listSelected,
  readObject,
  refOf,
  removeObject,
  unlessMissing,
} from "./requests.ts";
import { giveNotice, noticeIn } from "./rollout/notice.ts";
import { isOnDownNode } from "./rollout/pod-states.ts";
import { currentNodes } from "./rollout/read-rollout.ts";
import { step, StepError, type Steps, together } from "./steps.ts";
import { type Survey, titleOf } from "./survey.ts";
import { imagesOfManifest } from "./wanted-objects.ts";

export interface UninstallOptions extends SetupOptions {
  readonly deletesPools: boolean;
  /** `--ssh` */
  readonly removesImages: boolean;
}

/** Returns the exit status. */
export function uninstallSteps(options: UninstallOptions): Steps<number> {
  return exitStatus("uninstall", withPermissionAdvice("uninstall", uninstall(options)));
}

function* uninstall(options: UninstallOptions): Steps<number> {
  const { removesImages } = options;
  const { survey, manifests, plan } = yield* readPlan(options);
  const { workloads, deletions, patches } = plan;
  if (plan.refusals.length > 0) return yield* refuse("uninstall", plan.refusals);
  const lacking = yield* missingPermissions(uninstallNeeds(plan, survey));
  if (lacking.length > 0) return yield* refuse("uninstall", lacking);
  if (workloads.length + deletions.length + patches.length === 0 && !removesImages) {
    const kept = plan.kept.map((text) => `Kept: ${text}.`);
    yield* step("say", "metallb-ts is not installed. There is nothing to remove.", ...kept);
    return 0;
  }
  const nodes = [...survey.facts.view.nodes.values()];
  const images = { release: imagesOfManifest(manifests.native), nodes };
  const ofImages = removesImages ? yield* step("checkLogins", images) : [];
  const shown = { ...plan, warnings: [...plan.warnings, ...ofImages] };
  yield* step("say", ...uninstallLines(shown, options));
  const refused = yield* confirm("uninstall", options);
  if (refused !== undefined) return refused;
  yield* step("say", "");
  const doubtful = yield* stopPrograms(options, survey, plan);
  const ending = yield* removeRest(options, survey, plan);
  const result = resultLines(doubtful, ending);
  try {
    if (removesImages) yield* step("removeImages", images);
  } catch (error) {
    if (!(error instanceof StepError)) throw error;
    yield* step("say", ...result);
    throw new UnfinishedError(
      `the cluster is clean, but images are left: ${error.message}`,
      "fix: run metallb uninstall --ssh again when ssh works",
    );
  }
  const left = "Its images stay on the nodes; --ssh removes those that were loaded by ssh.";
  yield* step("say", ...result, ...(removesImages ? [] : [left]));
  return 0;
}

function givesNotice({ workloads }: UninstallPlan, { facts }: Survey): boolean {
  return workloads.length > 0 && Boolean(facts.view.speakerPods?.size);
}

function uninstallNeeds(plan: UninstallPlan, survey: Survey): AccessNeed[] {
  const notice = givesNotice(plan, survey) ? [noticeIn(survey.facts.namespace)] : [];
  return [
    ...needsOf("delete", [...plan.workloads, ...plan.deletions]),
    ...temporaryNeeds(notice),
    ...plan.patches.flatMap(({ object, subresource }) =>
      needsOf("patch", [object]).map((need) => ({ ...need, subresource })),
    ),
  ];
}

/** SETUP-23 */
function resultLines(doubtful: readonly string[], ending: readonly ReleaseObject[]): string[] {
  const rules = `not verified: that the speaker on ${firstFew(doubtful, 10)} has removed its rules. They stop working within minutes, and a reboot removes them.`;
  const but =
    ending.length > 0 ? `, but Kubernetes is still deleting ${firstFew(ending.map(titleOf))}` : "";
  return doubtful.length > 0
    ? [`metallb-ts is removed from the cluster${but}.`, rules]
    : [`metallb-ts is removed${but}.`];
}

const usersKinds: readonly Kind[] = [
  "Pod",
  "Deployment",
  "DaemonSet",
  "StatefulSet",
  "Service",
  "Secret",
  "ConfigMap",
  "ServiceAccount",
  "PersistentVolumeClaim",
];

function* readPlan(
  options: UninstallOptions,
): Steps<SurveyedCluster & { readonly plan: UninstallPlan }> {
  const { survey, manifests } = yield* readSurvey(options);
  const { namespace: home, view } = survey.facts;
  function* list(kinds: readonly Kind[], place?: string): Steps<ReleaseObject[]> {
    return (yield* together(kinds.map((kind) => listObjects(kind, place)))).flat();
  }
  const names = new Set([...view.nodes.keys()].map((node) => `metallb-${node}`));
  const ofFrrK8s = (yield* list(["FRRConfiguration"])).filter(({ metadata }) =>
    names.has(metadata.name),
  );
  const ofFeatures: ReleaseObject[] = [];
  for (const { kind, label, value } of features.flatMap((of) => of.leftovers?.labelled ?? [])) {
    const isOwn = ({ metadata: { labels } }: ReleaseObject): boolean =>
      value === undefined ? Boolean(labels?.[label]) : labels?.[label] === value;
    ofFeatures.push(...(yield* list([kind], home)).filter(isOwn));
  }
  const request = {
    deletesPools: options.deletesPools,
    inNamespace: yield* list(usersKinds, home),
    configuration: yield* list(Object.keys(resourceLists) as Kind[]),
    written: [...ofFeatures, ...ofFrrK8s],
  };
  return { survey, manifests, plan: planUninstall(request, survey, manifests) };
}

/** The permissions stay until the pods are gone. Returns the nodes whose speaker was not seen to end in good order. */
function* stopPrograms(
  { timeoutMs }: UninstallOptions,
  survey: Survey,
  plan: UninstallPlan,
): Steps<string[]> {
  const { namespace } = survey.facts;
  // Without the controller they would refuse every change of a pool.
  for (const object of plan.deletions)
    if (object.kind === "ValidatingWebhookConfiguration") yield* removeObject(object);
  if (givesNotice(plan, survey)) yield* giveNotice(namespace);
  for (const workload of plan.workloads) yield* removeObject(workload);
  const doubtful = new Set(nodesOutOfReach(survey));
  let holders: string[] = [];
  const { isDone, progress } = yield* pollUntil(timeoutMs, function* () {
    const nodes = yield* currentNodes();
    const pods = (yield* listAgain<KubePod>(resourceOf("Pod", namespace))).filter(
      ({ metadata: { labels = {} } }) =>
        labels["app"] === "metallb" && /^(?:speaker|controller)$/.test(labels["component"] ?? ""),
    );
    for (const pod of pods)
      if (pod.metadata.labels?.["component"] === "speaker" && pod.spec?.nodeName)
        if (isOnDownNode(pod, nodes) || wasKilled(pod)) doubtful.add(pod.spec.nodeName);
    const left = pods.filter((pod) => !isOnDownNode(pod, nodes));
    holders = [...new Set(left.map(({ spec }) => spec?.nodeName ?? "no node"))];
    const { length } = left;
    return { isDone: length === 0, progress: `pods left: ${length}`, reached: -length };
  });
  if (isDone) return [...doubtful].sort();
  throw new UnfinishedError(
    `the pods on ${firstFew(holders)} do not end (${progress})`,
    `fix: kubectl describe pods -n ${namespace} shows why. Then run this command again`,
  );
}

function wasKilled({ status }: KubePod): boolean {
  const program = status?.containerStatuses?.find(({ name }) => name === "speaker");
  return Boolean(program?.state?.terminated?.exitCode);
}

const slowDeletionMs = 30_000;

/** The programs write until they end, so the cluster is read again. Returns what Kubernetes is still deleting. */
function* removeRest(
  options: UninstallOptions,
  before: Survey,
  shown: UninstallPlan,
): Steps<ReleaseObject[]> {
  const { plan } = yield* readPlan({ ...options, namespace: before.facts.namespace });
  for (const { object, patch, subresource } of plan.patches) {
    const how = { type: "merge", ...(subresource && { subresource }) } as const;
    yield* unlessMissing(step("patch", refOf(object), object.metadata.name, patch, how));
  }
  // Only what the user has agreed to, and what the programs have made since.
  const agreed = new Set(shown.deletions.map(titleOf));
  const deletions = plan.deletions.filter(
    (object) =>
      agreed.has(titleOf(object)) ||
      !["Namespace", "CustomResourceDefinition"].includes(object.kind),
  );
  const timeoutMs = Math.min(options.timeoutMs, slowDeletionMs);
  // A later run needs the binding to find the namespace of an object that does not go.
  const last = deletions.findIndex((object) => titleOf(object) === titleOf(homeBinding));
  const at = last < 0 ? deletions.length : last;
  return [
    ...(yield* removeAll(deletions.slice(0, at), timeoutMs)),
    ...(yield* removeAll(deletions.slice(at), timeoutMs)),
  ];
}

/** Returns the objects that Kubernetes finishes by itself. */
function* removeAll(objects: readonly ReleaseObject[], timeoutMs: number): Steps<ReleaseObject[]> {
  for (const object of objects) {
    yield* fillCache(object);
    yield* removeObject(object);
  }
  let left = [...objects];
  const { obstacles = [] } = yield* pollUntil(timeoutMs, function* () {
    const found = yield* together(left.map((object) => readObject(object)));
    left = left.flatMap((object, at) => (found[at] ? { ...object, ...found[at] } : []));
    return { isDone: left.length === 0, progress: "" };
  });
  // The pods of a node that is down stay, with their namespace, until it returns.
  const [held] = left.filter(
    ({ kind, metadata }) =>
      !metadata.deletionTimestamp ||
      !["CustomResourceDefinition", "Namespace", "Pod"].includes(kind),
  );
  if (held === undefined) return left;
  const { finalizers = [] } = held.metadata;
  const why =
    finalizers.length > 0 ? `has the finalizer ${firstFew(finalizers)}` : "is still there";
  throw new UnfinishedError(
    `${titleOf(held)} was deleted, but ${why}`,
    ...obstacles,
    "fix: find the program that holds it or makes it anew. Then run this command again",
  );
}

/** If nobody has read the kind of a definition yet, the API server fails to list its objects, and may not retry for minutes. */
function* fillCache({ kind, spec }: ReleaseObject): Steps {
  if (kind !== "CustomResourceDefinition") return;
  const { names } = spec as { names: { kind: Kind } };
  try {
    yield* listSelected(resourceOf(names.kind));
  } catch {
    // Then the deletion may only take longer.
  }
}
