/** Faults of the static pods that hold the address of the control plane (CP-17). */
import { matchesAnySelector } from "../../../model/config/index.ts";
import { aboutNode, aboutService, type ClusterFacts, type SetupFacts } from "../setup-finding.ts";
import { listed } from "../../../model/features/index.ts";
import {
  command,
  controlPlaneAddresses,
  ingressAddresses,
  type KubePod,
  about,
} from "../../../model/kube/index.ts";
import { formatAddress, isSameAddress, parseAddress } from "../../../protocols/ip/index.ts";
import { isNotReady } from "../../../announce/election/index.ts";
import { missingImage, apiServersOf } from "../../plan/index.ts";
import { forCluster, type SetupFault } from "../check.ts";

export const controlPlaneChecks = [
  forCluster([
    {
      code: "DOC-49",
      title: "The address of the control plane would not fail over, or a Service has it too",
      needs: ["cluster"],
      find: (cluster, facts) =>
        [unreadyPods, missingPods, otherAddresses, rivalServices, sharedRouters].flatMap((find) =>
          cluster.view.controlPlanePods?.length
            ? find(cluster.view.controlPlanePods, cluster, facts)
            : [],
        ),
    },
  ]),
];

type Pods = readonly KubePod[];

const nodeOf = ({ spec }: KubePod): string => spec?.nodeName ?? "";
const addressesOf = (pod: KubePod): string[] => controlPlaneAddresses(pod).map(formatAddress);
const copyFix = "put the same output of metallb manifest control-plane on each control plane node";

/** A node that is down has a finding of its own, and a pod that answers says itself what is wrong. */
function unreadyPods(
  pods: Pods,
  { view, namespace }: ClusterFacts,
  { controlPlane }: SetupFacts,
): SetupFault[] {
  return pods.flatMap((pod) => {
    const node = view.nodes.get(nodeOf(pod));
    const isReady = pod.status?.conditions?.some(
      ({ type, status }) => type === "Ready" && status === "True",
    );
    const hasAnswered = controlPlane?.some(
      (answer) => answer.node === nodeOf(pod) && answer.status,
    );
    if (isReady || hasAnswered || (node && isNotReady(node))) return [];
    return {
      severity: "error",
      ...aboutNode(nodeOf(pod)),
      evidence: `pod kube-system/${pod.metadata.name} is not Ready`,
      message: "the node cannot take the address of the control plane",
      fix: missingImage(pod, namespace)?.fix ?? "correct the error with which its log ends",
      details: command`kubectl logs -n kube-system ${pod.metadata.name} --all-containers`,
    };
  });
}

function missingPods(pods: Pods, { view }: ClusterFacts): SetupFault[] {
  const lacking = apiServersOf(view).flatMap(({ nodeName: node }) =>
    node === undefined || pods.map(nodeOf).includes(node) ? [] : node,
  );
  return lacking.map((node) => ({
    severity: "warning",
    ...aboutNode(node),
    evidence: "it runs an API server, and no pod metallb-control-plane",
    message: "the node cannot take the address of the control plane",
    fix: copyFix,
  }));
}

function otherAddresses(pods: Pods): SetupFault[] {
  const groups = [...Map.groupBy(pods, (pod) => addressesOf(pod).join())];
  if (groups.length === 1) return [];
  const evidence = groups
    .map(([addresses, some]) => `${addresses} on ${listed(some.map(nodeOf))}`)
    .join("; ");
  const message = "the pods of the control plane's address have different addresses";
  return [
    {
      severity: "error",
      ...about({ kind: "Namespace", name: "kube-system" }),
      evidence,
      message,
      fix: copyFix,
    },
  ];
}

function rivalServices(pods: Pods, { view }: ClusterFacts): SetupFault[] {
  const held = pods.flatMap(addressesOf);
  return [...view.services].flatMap(([key, service]) =>
    ingressAddresses(service)
      .map(formatAddress)
      .filter((text) => held.includes(text))
      .map((text) => ({
        severity: "error",
        ...aboutService(key),
        evidence: `it has ${text}, the address of the control plane`,
        message: "two nodes may answer for the address",
        fix: "take the address out of the pool, or delete the Service",
      })),
  );
}

/** A router takes one session from each address. */
function sharedRouters(pods: Pods, { view, config }: ClusterFacts): SetupFault[] {
  return pods.flatMap((pod) => {
    const args = pod.spec?.containers?.[0]?.args ?? [];
    if (!view.speakerPods?.has(nodeOf(pod)) || args.some((word) => word.startsWith("--bgp-source")))
      return [];
    const routers = args
      .flatMap((word) => /^--bgp-peer=(.*)/.exec(word)?.[1]?.split(",") ?? [])
      .flatMap((text) => parseAddress(text.trim()) ?? []);
    const labels = view.nodes.get(nodeOf(pod))?.metadata.labels ?? {};
    const rivals = [...(config?.peers ?? [])].filter(
      ({ address, source, sourceAddress, nodeSelectors }) =>
        address &&
        !(source ?? sourceAddress) &&
        routers.some((router) => isSameAddress(router, address)) &&
        matchesAnySelector(nodeSelectors, labels),
    );
    return rivals.map(({ name }) => ({
      severity: "error",
      ...aboutNode(nodeOf(pod)),
      evidence: `its speaker (BGPPeer "${name}") and pod ${pod.metadata.name} connect to the same router`,
      message: "the router accepts only one of the two sessions",
      fix: "leave the control plane nodes out by nodeSelectors of the BGPPeer, or give the pods --bgp-source",
    }));
  });
}
