/**
 * The fields that a speaker keeps of each object. With ten thousand Services the other fields would be most of its
 * memory.
 */

import { sharingKeyAnnotation } from "../../model/features/index.ts";
import type { Node, ObjectMeta, Service, ServiceL2Status } from "../../model/kube/index.ts";
import type { ServiceStatus } from "../../model/status/index.ts";

/** The parts of a Service that one feature reads beyond those that all do. */
export interface ServiceFields {
  readonly annotations?: readonly string[];
  /** By their type. */
  readonly conditions?: readonly string[];
  /** The selector of Services that have this annotation. */
  readonly selectorWith?: string;
}

const sharingAnnotations = [
  "metallb.io/allow-shared-ip",
  "metallb.universe.tf/allow-shared-ip",
  sharingKeyAnnotation,
];

const readConditions = ["Ready", "NetworkUnavailable"];

export function projectService(service: Service, read: readonly ServiceFields[] = []): Service {
  const { metadata, spec, status } = service;
  const { creationTimestamp } = metadata;
  const { type, externalTrafficPolicy, loadBalancerClass } = spec;
  const ingress = status?.loadBalancer?.ingress;
  const annotations = Object.entries(metadata.annotations ?? {}).filter(
    ([key]) =>
      sharingAnnotations.includes(key) || read.some((fields) => fields.annotations?.includes(key)),
  );
  return {
    metadata: {
      ...projectMetadata(metadata),
      ...projectLabels(metadata),
      ...(creationTimestamp !== undefined && { creationTimestamp }),
      ...(annotations.length > 0 && { annotations: Object.fromEntries(annotations) }),
    },
    spec: {
      ...(type !== undefined && { type }),
      ...(externalTrafficPolicy !== undefined && { externalTrafficPolicy }),
      ...(loadBalancerClass !== undefined && { loadBalancerClass }),
      ...projectSelector(service, read),
      ...(type === "LoadBalancer" && projectPorts(spec)),
    },
    ...(ingress !== undefined && {
      status: { loadBalancer: { ingress }, ...projectConditions(service, read) },
    }),
  };
}

function projectSelector(
  { metadata, spec: { selector } }: Service,
  read: readonly ServiceFields[],
): Service["spec"] {
  const isRead = read.some(
    ({ selectorWith }) => selectorWith && metadata.annotations?.[selectorWith],
  );
  return selector && isRead ? { selector } : {};
}

function projectConditions({ status }: Service, read: readonly ServiceFields[]): Service["status"] {
  const conditions = status?.conditions?.filter(({ type }) =>
    read.some((fields) => fields.conditions?.includes(type)),
  );
  return conditions?.length ? { conditions } : {};
}

function projectPorts({
  ports,
  loadBalancerSourceRanges,
  healthCheckNodePort,
  sessionAffinity,
}: Service["spec"]): Service["spec"] {
  return {
    ...(ports !== undefined && { ports }),
    ...(loadBalancerSourceRanges !== undefined && { loadBalancerSourceRanges }),
    ...(healthCheckNodePort !== undefined && { healthCheckNodePort }),
    ...(sessionAffinity === "ClientIP" && { sessionAffinity }),
  };
}

/** The list of images is most of a Node object, and the conditions of pressure come next. */
export function projectNode({ metadata, spec, status = {} }: Node): Node {
  const { addresses, conditions, daemonEndpoints } = status;
  return {
    metadata,
    ...(spec !== undefined && { spec }),
    status: {
      ...(addresses !== undefined && { addresses }),
      ...(daemonEndpoints !== undefined && { daemonEndpoints }),
      ...(conditions !== undefined && {
        conditions: conditions.filter(({ type }) => readConditions.includes(type)),
      }),
    },
  };
}

/** Conditions are written by another part, and no code reads them from here. */
export function projectServiceStatus(
  { metadata, status }: ServiceStatus,
  lists: SharedLists = new SharedLists(),
): ServiceStatus {
  const { conditions: _, ...compared } = (status ?? {}) as NonNullable<ServiceL2Status["status"]>;
  const { ownerReferences } = metadata;
  const peers = status !== undefined && "peers" in status ? status.peers : undefined;
  return {
    metadata: {
      ...projectMetadata(metadata),
      ...projectLabels(metadata),
      ...(ownerReferences !== undefined && { ownerReferences: lists.share(ownerReferences) }),
    },
    ...(status !== undefined && {
      status: peers === undefined ? compared : { ...compared, peers: lists.share(peers) },
    }),
  };
}

const maxSharedLists = 256;

/** Nearly all status objects of a node have the same owner and the same peers, of which there may be hundreds. */
export class SharedLists {
  readonly #byText = new Map<string, readonly unknown[]>();

  /** Returns an equal list that was given before, or else this one. */
  share<List extends readonly unknown[]>(list: List): List {
    const text = JSON.stringify(list);
    const known = this.#byText.get(text);
    if (known !== undefined) return known as List;
    if (this.#byText.size === maxSharedLists) this.#byText.clear();
    this.#byText.set(text, list);
    return list;
  }
}

function projectMetadata({ name, namespace, uid, resourceVersion }: ObjectMeta): ObjectMeta {
  return {
    name,
    ...(namespace !== undefined && { namespace }),
    ...(uid !== undefined && { uid }),
    ...(resourceVersion !== undefined && { resourceVersion }),
  };
}

function projectLabels({ labels }: ObjectMeta): Pick<ObjectMeta, "labels"> {
  return labels === undefined ? {} : { labels };
}
