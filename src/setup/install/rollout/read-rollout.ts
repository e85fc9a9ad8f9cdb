/** Reads the pods of the controller and the speakers, with their nodes as they are now (SETUP-20). */
import {
  type KubeEvent,
  type KubeObject,
  type KubePod,
  type Node,
  resourceOf,
  withoutPodName,
} from "../../../model/kube/index.ts";
import { podAdvice } from "../../../inspect/plan/index.ts";
import { UnfinishedError } from "../dialogue.ts";
import { programOf, type ReleaseObject, type WorkloadObject } from "../release-objects.ts";
import { listAgain, listSelected, readObject, unlessMissing, unlessStatus } from "../requests.ts";
import type { Steps } from "../steps.ts";
import { titleOf } from "../survey.ts";
import {
  obstacleOf,
  type RolloutOmission,
  rolloutState,
  type TemplateRevision,
  type WorkloadReading,
} from "./pod-states.ts";

function selectorOf({ metadata }: ReleaseObject): { labelSelector: string } {
  return { labelSelector: `app=metallb,component=${metadata.name}` };
}

export function listPods(workload: ReleaseObject): Steps<readonly KubePod[]> {
  return listAgain(resourceOf("Pod", workload.metadata.namespace), selectorOf(workload));
}

/** For a workload whose pods do not get ready. */
export function fixOfPods(workload: ReleaseObject, pods: readonly KubePod[]): string {
  const pod = pods.find((it) => obstacleOf(it).length > 0);
  if (pod === undefined) return describePods(workload);
  const { fix, details } = podAdvice(pod);
  return details ? `${fix}; see ${details}` : fix;
}

export function describePods({ metadata }: ReleaseObject): string {
  return `kubectl describe pods -n ${metadata.namespace} -l component=${metadata.name} shows why`;
}

/** Each wait reads them again, as a node may go down or return meanwhile. */
export function* currentNodes(): Steps<readonly Node[]> {
  const nodes = yield* listAgain<Node>(resourceOf("Node"));
  return nodes.filter(({ metadata }) => metadata.labels?.["kubernetes.io/os"] !== "windows");
}

/** What Kubernetes keeps of the templates that the workload has had. */
export function* historyOf<Entry extends KubeObject>(workload: WorkloadObject): Steps<Entry[]> {
  const { namespace, uid } = workload.metadata;
  const kind = workload.kind === "DaemonSet" ? "ControllerRevision" : "ReplicaSet";
  const ref = resourceOf(kind, namespace);
  const all = (yield* unlessMissing(listSelected<Entry>(ref, selectorOf(workload)))) ?? [];
  return all.filter(({ metadata }) => metadata.ownerReferences?.some((it) => it.uid === uid));
}

/** The workload comes first: if Kubernetes has seen it, its revision is in the list. */
export function* readWorkload(wanted: WorkloadObject): Steps<WorkloadReading | undefined> {
  const workload = yield* readObject<WorkloadObject>(wanted);
  if (workload === undefined) return undefined;
  const history = workload.kind === "DaemonSet" ? yield* historyOf<TemplateRevision>(workload) : [];
  const revisions = history.sort((a, b) => a.revision - b.revision);
  const pods = (yield* listPods(workload)).filter(
    ({ status }) => status?.phase !== "Failed" && status?.phase !== "Succeeded",
  );
  return { workload, revisions, pods, nodes: yield* currentNodes() };
}

/** `written`: as the API server has stored it. Ready pods prove nothing if another program has undone that. */
export function* readWritten(written: WorkloadObject): Steps<WorkloadReading> {
  const reading = yield* readWorkload(written);
  const image = reading && programOf(reading.workload).image;
  if (reading !== undefined && image === programOf(written).image) return reading;
  throw new OverwrittenError(
    `another program has ${reading ? `set the image ${image} in` : "deleted"} ${titleOf(written)}`,
    "fix: stop that program or make the change there. Then run this command again",
  );
}

/** Nothing is put back then: that would undo the other's change. */
export class OverwrittenError extends UnfinishedError {}

/** Pod Security, a quota or another admission check may refuse the pods. */
export function* whyNoPods({ metadata: { name, namespace } }: WorkloadObject): Steps<string[]> {
  const events = yield* unlessStatus(
    [403],
    listSelected<KubeEvent>(resourceOf("Event", namespace), {
      fieldSelector: "reason=FailedCreate",
    }),
  );
  // The events of a Deployment's pods are about its ReplicaSet, whose name ends with a hash.
  return (events ?? [])
    .filter(({ involvedObject }) => involvedObject.name?.replace(/-[a-z\d]+$/, "") === name)
    .slice(-1)
    .map(({ message }) => withoutPodName(message));
}

/** One look. Undefined unless all ready nodes run the pods of these workloads; else what is left out. */
export function* readRollout(
  workloads: readonly WorkloadObject[],
): Steps<RolloutOmission[] | undefined> {
  const unchecked: RolloutOmission[] = [];
  for (const workload of workloads) {
    const reading = yield* readWorkload(workload);
    const state = reading && rolloutState(reading);
    if (!state?.isDone) return undefined;
    unchecked.push(...state.unchecked);
  }
  return unchecked;
}
