/** One fault in the setup of a cluster or its nodes, and the facts in which it is looked for. */
import type { Config } from "../../model/config/index.ts";
import {
  type KubeObject,
  type KubeWorkload,
  about,
  nodeSubject,
  serviceSubject,
  subjectName,
  type About,
  type PodRefusal,
  type WebhookFailure,
} from "../../model/kube/index.ts";
import { listed } from "../../model/features/index.ts";
import type { ClusterView } from "../plan/index.ts";
import type { ControlPlaneAnswer } from "./features/control-plane-sight.ts";
import type { Distribution } from "./distribution.ts";
import type {
  MembersResponse,
  NodeResponse,
  StatusResponse,
} from "../../model/speaker-api/index.ts";

export interface SetupFinding extends FindingSubject {
  /** Scripts can rely on it. */
  readonly code: string;
  readonly severity: "error" | "warning";
  /** Present if it is about only this one of a Service's addresses. */
  readonly address?: string;
  /** What was read, with its value. */
  readonly evidence: string;
  /** What is wrong, and what clients notice of it. */
  readonly message: string;
  /** The command or the edit that fixes it. */
  readonly fix: string;
  /** A command that only shows more about it. */
  readonly details?: string;
  /** YAML of objects that the user can copy, if the fix needs some. */
  readonly example?: string;
}

export interface FindingSubject extends About {
  /** The Services that it is about, as `namespace/name`. */
  readonly services?: readonly string[];
  /** Present if it is about several nodes together. `subject` is the first of them. */
  readonly nodes?: readonly string[];
}

export function aboutService(service: string): FindingSubject {
  return { ...about(serviceSubject(service)), services: [service] };
}

export function aboutNode(name: string): FindingSubject {
  return about(nodeSubject(name));
}

export function aboutNodes(nodes: readonly string[]): FindingSubject {
  return titled({ subject: nodeSubject(nodes[0] ?? ""), ...(nodes.length > 1 && { nodes }) });
}

/** `services` are those that have the address. */
export function aboutAddress(ip: string, services: readonly string[] = []): FindingSubject {
  return titled({ subject: { kind: "Address", name: ip }, services });
}

function titled(parts: Omit<FindingSubject, "object">): FindingSubject {
  return { ...parts, object: `${parts.subject.kind} ${namesAfterKind(parts)}` };
}

/** Such as `n1, n2`, or `192.0.2.1 of default/web`. */
export function namesAfterKind({
  subject,
  nodes,
  services = [],
}: Omit<FindingSubject, "object">): string {
  if (nodes !== undefined) return listed(nodes);
  const hasOwners = subject.kind === "Address" && services.length > 0;
  return subjectName(subject) + (hasOwners ? ` of ${services.join(", ")}` : "");
}

/** What the API server knows. */
export interface ClusterFacts {
  /** The namespace of MetalLB. */
  readonly namespace: string;
  /** Those that matter for addresses and announcements. */
  readonly objects: readonly KubeObject[];
  readonly view: ClusterView;
  /** Undefined while there is none, or it is refused. */
  readonly config: Config | undefined;
  /** The DaemonSet that runs the speakers. */
  readonly speakers: KubeWorkload | undefined;
  /** `--lb-class` of the programs; empty: they serve Services without a class. */
  readonly loadBalancerClass: string;
  readonly distribution: Distribution;
  /** How long before the reading a timestamp of an object lies, by this machine's clock. */
  readonly ageMs?: (timestamp: string) => number;
  /** The user may not list the pods of the namespace, or Deployments. */
  readonly areProgramsHidden?: boolean;
  /** The cluster has the pods of the control plane's address, and no other part of MetalLB. */
  readonly hasOnlyControlPlane?: boolean;
  /** Why Kubernetes last failed to create a pod for the speakers. */
  readonly podRefusal?: PodRefusal | undefined;
  /** Present if the API server does not reach the webhooks. */
  readonly webhookFailure?: WebhookFailure | undefined;
  /** By the address of an API server: the IP addresses in its certificate. Read only where DOC-38 needs them. */
  readonly apiServerCertificates?: ReadonlyMap<string, readonly string[]>;
  /** `config.conf` of kube-proxy; undefined: there is none, or it was not read. */
  readonly kubeProxy: string | undefined;
  /** Deployments and DaemonSets of all namespaces that give addresses to Services. */
  readonly loadBalancers: readonly KubeObject[];
  /** The networks of cluster IPs; empty: the API server does not publish them. */
  readonly serviceNetworks: readonly string[];
}

/** What the speaker of a node reported. */
export interface NodeFacts extends NodeResponse {
  /** By how much its clock is ahead of ours: between these two, as the answer took some time. */
  readonly clockAheadMs: readonly [min: number, max: number];
}

export interface SetupFacts {
  /** Undefined: only the nodes are known. */
  readonly cluster: ClusterFacts | undefined;
  readonly nodes: readonly NodeFacts[];
  /** What `metallb status` shows. */
  readonly statuses?: readonly StatusResponse[];
  /** What the pods of the control plane's address have answered. */
  readonly controlPlane?: readonly ControlPlaneAnswer[];
  /** The ring as some speakers see it. Read only if a node has not answered. */
  readonly rings?: readonly MembersResponse[];
  /** By node, how the speakers have found it dead. Read with the rings. */
  readonly deaths?: ReadonlyMap<string, string>;
}

/** A node alone does not show it. */
export function distributionIn({ cluster }: SetupFacts): Distribution {
  return cluster?.distribution ?? "other";
}
