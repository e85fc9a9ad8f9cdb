/**
 * How MetalLB's speakers are replaced without a reset of open connections (SETUP-9). While its speaker is away, a node's addresses
 * are on other nodes, which do not know its connections. A speaker that keeps connections drops their segments until the owner
 * is back. On the nodes that still have MetalLB's speaker, a temporary pod does that: the reset guard.
 */
import { isReady, type KubePod } from "../../model/kube/index.ts";
import type { AddressPlan } from "../../inspect/plan/index.ts";
import {
  programOf,
  type ReleaseObject,
  replacingAnnotation,
  variableOf,
  type WorkloadObject,
} from "./release-objects.ts";
import type { Survey } from "./survey.ts";
import type { RunningRelease } from "./wanted-objects.ts";

export interface SpeakerReplacement {
  /** By node, in the order of their turns. */
  readonly resetGuards: ReadonlyMap<string, ReleaseObject>;
  /** Addresses will move to nodes that reset their open connections. */
  readonly resetsConnections: boolean;
}

/** On the loopback address, once the rules are in force. */
export const resetGuardPort = 17473;
/** Released: by these labels a later run finds the pods that an interrupted one has left. */
export const resetGuardLabels = { app: "metallb", component: "holder" } as const;

/** Undefined if there are no speakers of MetalLB, or the user replaces the pods by hand. */
export function planReplacement(
  running: RunningRelease,
  speakers: WorkloadObject,
  outlook: AddressPlan,
  { facts: { view } }: Survey,
): SpeakerReplacement | undefined {
  if (!isReplaced(running)) return undefined;
  const pods = [...(view.speakerPods ?? [])].filter(([node]) =>
    isReady(view.nodes.get(node) ?? {}),
  );
  const waiting = pods.flatMap(([node, pod]) => (isReplacedPod(pod, running) ? [] : node)).sort();
  const addresses = new Set(
    Object.values(outlook.services).flatMap(({ ips, pool }) => (pool ? ips : [])),
  );
  const moves = addresses.size > 0 && pods.length > 1;
  const holds = moves && variableOf(speakers, "METALLB_KEEP_CONNECTIONS") === "true";
  const resetGuards = (holds ? waiting : []).map(
    (node, at) => [node, resetGuardPod(speakers, node, at, [...addresses])] as const,
  );
  return {
    resetGuards: new Map(resetGuards),
    resetsConnections: moves && !holds,
  };
}

function isReplaced({ project, speakers }: RunningRelease): boolean {
  if (speakers === undefined) return false;
  if (replacingAnnotation in (speakers.metadata.annotations ?? {})) return true;
  return project === "MetalLB" && speakers.spec.updateStrategy?.type !== "OnDelete";
}

/** By an interrupted run. Kubernetes numbers the templates of a DaemonSet, and labels each pod with that number. */
function isReplacedPod({ metadata }: KubePod, { speakers }: RunningRelease): boolean {
  const { annotations = {} } = speakers!.metadata;
  const number = annotations["deprecated.daemonset.template.generation"] ?? "none";
  return (
    replacingAnnotation in annotations && metadata.labels?.["pod-template-generation"] === number
  );
}

/** It also makes the node pull the image before the old speaker ends. `turn`: how many nodes are replaced before this one. */
function resetGuardPod(
  speakers: WorkloadObject,
  nodeName: string,
  turn: number,
  addresses: readonly string[],
): ReleaseObject {
  const { imagePullSecrets } = speakers.spec.template.spec;
  const container = {
    name: "holder",
    image: programOf(speakers).image,
    imagePullPolicy: "IfNotPresent",
    command: ["/bin/metallb", "hold-connections", ...addresses],
    readinessProbe: { tcpSocket: { host: "127.0.0.1", port: resetGuardPort }, periodSeconds: 1 },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"], add: ["NET_ADMIN"] },
    },
  };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: `metallb-holder-${turn}`,
      namespace: speakers.metadata.namespace!,
      labels: resetGuardLabels,
    },
    spec: {
      nodeName,
      hostNetwork: true,
      automountServiceAccountToken: false,
      restartPolicy: "Never",
      // It ends by itself if the command is interrupted for good.
      activeDeadlineSeconds: 600 + 60 * turn,
      terminationGracePeriodSeconds: 2,
      tolerations: [{ operator: "Exists" }],
      ...(imagePullSecrets && { imagePullSecrets }),
      containers: [container],
    },
  };
}
