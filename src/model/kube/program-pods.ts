/** What makes a pod, or the workload that runs it, a speaker or the controller. Users can change all other labels and names. */
import type { KubeObject, KubeWorkload, Labels } from "./objects.ts";

/** The first is that of the manifests, the second that of the charts. */
const componentLabels = ["component", "app.kubernetes.io/component"];

/** A speaker matches one of them. */
export const speakerSelectors: readonly string[] = componentLabels.map((key) => `${key}=speaker`);
export const controllerSelectors: readonly string[] = componentLabels.map(
  (key) => `${key}=controller`,
);

export function isSpeakerPod(object: KubeObject): boolean {
  return object.kind === "Pod" && isSpeaker(object);
}

/** Whether it is the DaemonSet of the speakers. */
export function runsSpeakers(object: KubeObject): boolean {
  return object.kind === "DaemonSet" && isSpeaker(object);
}

/** An object from a file may lack its metadata. */
function isSpeaker({ metadata }: Partial<KubeObject>): boolean {
  return componentLabels.some((key) => metadata?.labels?.[key] === "speaker");
}

/** Enough in the namespace of MetalLB. */
export function isController(labels: Labels | undefined): boolean {
  return componentLabels.some((key) => labels?.[key] === "controller");
}

/** In the whole cluster many programs have a controller. With the chart's `nameOverride` only its variables tell ours apart. */
export function runsController({ metadata: { labels }, spec }: KubeWorkload): boolean {
  const names = [labels?.["app"], labels?.["app.kubernetes.io/name"]];
  const variables = (spec?.template?.spec?.containers ?? []).flatMap(({ env = [] }) => env);
  const isOurs =
    names.some((name) => name === "metallb" || name === "metallb-ts") ||
    variables.some(({ name }) => name === "METALLB_POD_NAME" || name === "METALLB_DEPLOYMENT");
  return isOurs && isController(labels);
}

/** The value of the last `--lb-class`; empty: Services without a class. */
export function classOf({ spec }: KubeWorkload): string {
  const words = (spec?.template?.spec?.containers ?? []).flatMap(({ command = [], args = [] }) => [
    ...command,
    ...args,
  ]);
  const at = words.findLastIndex((word) => /^--?lb-class(?:=|$)/.test(word));
  const word = words[at];
  if (word === undefined) return "";
  return word.includes("=") ? word.slice(word.indexOf("=") + 1) : (words[at + 1] ?? "");
}
