/** The ServiceL2Status and ServiceBGPStatus objects that one node should have for one Service (ST-20, ST-21). */
import type {
  Condition,
  KubeObject,
  OwnerReference,
  ServiceBGPStatus,
  ServiceL2Status,
} from "../kube/index.ts";

const nodeLabel = "metallb.io/node";
const nameLabel = "metallb.io/service-name";
const namespaceLabel = "metallb.io/service-namespace";

export type ServiceStatus = ServiceL2Status | ServiceBGPStatus;

type Status = NonNullable<ServiceStatus["status"]>;

/** The differences between the two kinds. */
export interface ServiceStatusKind {
  readonly kind: "ServiceL2Status" | "ServiceBGPStatus";
  readonly plural: string;
  readonly generateName: string;
  /** Whether only one node may have an object for a Service. With layer 2 an address has one owner, with BGP any number. */
  readonly isExclusive: boolean;
}

export const serviceL2Statuses: ServiceStatusKind = {
  kind: "ServiceL2Status",
  plural: "servicel2statuses",
  generateName: "l2-",
  isExclusive: true,
};

export const serviceBgpStatuses: ServiceStatusKind = {
  kind: "ServiceBGPStatus",
  plural: "servicebgpstatuses",
  generateName: "bgp-",
  isExclusive: false,
};

/** How this node announces a Service: on these interfaces (undefined: all), or to these BGP peers. */
export type ServiceAnnouncement =
  | { readonly interfaces: Iterable<string> | undefined }
  | { readonly peers: Iterable<string> };

/** The speaker that writes the objects. Its pod owns them, so they are deleted with it. */
export interface StatusWriter {
  readonly node: string;
  readonly namespace: string;
  readonly pod: KubeObject;
}

/** The Service that an object is about, as `namespace/name`. Undefined if one of the three labels is missing. */
export function serviceOfStatus({ metadata }: KubeObject): string | undefined {
  const { [nodeLabel]: node, [nameLabel]: name, [namespaceLabel]: namespace } = labelsOf(metadata);
  const isComplete = node !== undefined && name !== undefined && namespace !== undefined;
  return isComplete ? `${namespace}/${name}` : undefined;
}

/** Selects the objects of one node. */
export function statusesOfNode(node: string): string {
  return `${nodeLabel}=${node}`;
}

/**
 * Selects the objects of all nodes about these Services, which are given as `namespace/name`. It also selects objects about a
 * Service that has the name of one and the namespace of another.
 */
export function statusesAbout(services: readonly string[]): string {
  const parts = services.map((service) => service.split("/"));
  const [namespaces, names] = [0, 1].map((at) => listOf(parts.map((part) => part[at] ?? "")));
  return `${nodeLabel},${nameLabel} in (${names}),${namespaceLabel} in (${namespaces})`;
}

/** Selects the objects of all other nodes about Services with these names, in any namespace. Without names it selects all. */
export function statusesOfOthers(node: string, serviceNames: readonly string[]): string {
  const others = `${nodeLabel},${nodeLabel}!=${node}`;
  const names = listOf(serviceNames);
  return names === "" ? others : `${others},${nameLabel} in (${names})`;
}

function listOf(names: readonly string[]): string {
  return [...new Set(names)].sort().join(",");
}

/** The next write for the objects of one Service. */
export type StatusAction =
  | { readonly kind: "delete"; readonly name: string }
  /** The new object has no status, which needs a second write. */
  | { readonly kind: "create"; readonly object: ServiceStatus }
  /** A merge patch that makes the pod of this speaker an owner. The object is from an earlier pod of the node. */
  | { readonly kind: "adopt"; readonly name: string; readonly patch: object }
  /** A merge patch for the status. */
  | { readonly kind: "writeStatus"; readonly name: string; readonly patch: object };

/** The wanted and existing state for one Service. */
export interface ServiceStatusView {
  readonly kind: ServiceStatusKind;
  readonly writer: StatusWriter;
  /** `namespace/name` */
  readonly service: string;
  /** Undefined if this node does not announce the Service. */
  readonly wanted: ServiceAnnouncement | undefined;
  /** The objects about the Service with the label of this node. */
  readonly existing: Iterable<ServiceStatus>;
  /**
   * The conditions for a new object. They are written with its first status to save a write; later another writer keeps them.
   */
  readonly firstConditions?: () => readonly Condition[];
}

/** The next write that is needed; undefined if nothing differs. Of several objects the first by name stays. */
export function nextStatusAction(view: ServiceStatusView): StatusAction | undefined {
  const { kind, writer, service, wanted, existing } = view;
  const status = wanted && statusOf(writer, service, wanted);
  const [kept, ...extras] = [...existing].sort((a, b) =>
    a.metadata.name < b.metadata.name ? -1 : 1,
  );
  const isWrong = kept !== undefined && (status === undefined || contradicts(kept, status));
  const needless = isWrong ? kept : extras[0];
  if (needless !== undefined) return { kind: "delete", name: needless.metadata.name };
  if (status === undefined) return undefined;
  if (kept === undefined) return { kind: "create", object: newObject(kind, writer, service) };
  return adoption(kept, writer) ?? correction(kept, status, view.firstConditions);
}

/**
 * Makes the pod of this speaker an owner. Otherwise the object would be deleted, because its former owner no longer exists.
 */
function adoption({ metadata }: ServiceStatus, { pod }: StatusWriter): StatusAction | undefined {
  const owner = ownerOf(pod);
  const { name, ownerReferences = [] } = metadata;
  if (ownerReferences.some(({ uid }) => uid === owner.uid)) return undefined;
  return { kind: "adopt", name, patch: { metadata: { ownerReferences: [owner] } } };
}

function correction(
  kept: ServiceStatus,
  status: Status,
  firstConditions: ServiceStatusView["firstConditions"],
): StatusAction | undefined {
  const before = kept.status ?? {};
  if (isEqual(status, before)) return undefined;
  // A merge patch removes a field only if its value is null.
  const isListGone = "interfaces" in before && !("interfaces" in status);
  const conditions = kept.status === undefined ? (firstConditions?.() ?? []) : [];
  const patch = {
    status: {
      ...status,
      ...(isListGone && { interfaces: null }),
      ...(conditions.length > 0 && { conditions }),
    },
  };
  return { kind: "writeStatus", name: kept.metadata.name, patch };
}

/** Whether the object is about another node or Service. These fields cannot be changed (CRD-20, CRD-21). */
function contradicts({ status: before = {} }: ServiceStatus, wanted: Status): boolean {
  return (["node", "serviceName", "serviceNamespace"] as const).some((field) => {
    return before[field] !== undefined && before[field] !== wanted[field];
  });
}

function newObject(
  { kind, generateName }: ServiceStatusKind,
  { node, namespace, pod }: StatusWriter,
  service: string,
): ServiceStatus {
  const [serviceNamespace = "", serviceName = ""] = service.split("/");
  return {
    apiVersion: "metallb.io/v1beta1",
    kind,
    metadata: {
      generateName,
      namespace,
      labels: {
        [nodeLabel]: node,
        [nameLabel]: serviceName,
        [namespaceLabel]: serviceNamespace,
      },
      ownerReferences: [ownerOf(pod)],
    } as unknown as ServiceStatus["metadata"], // The API server generates the name.
  };
}

function ownerOf({ metadata: { name, uid = "" } }: KubeObject): OwnerReference {
  return { apiVersion: "v1", kind: "Pod", name, uid };
}

function statusOf({ node }: StatusWriter, service: string, wanted: ServiceAnnouncement): Status {
  const [serviceNamespace = "", serviceName = ""] = service.split("/");
  const about = { node, serviceName, serviceNamespace };
  if ("peers" in wanted) return { ...about, peers: [...wanted.peers].sort() };
  if (wanted.interfaces === undefined) return about;
  return { ...about, interfaces: [...wanted.interfaces].sort().map((name) => ({ name })) };
}

/** Compares two statuses without their conditions, which another speaker writes after a wire check. */
function isEqual(a: object, b: object): boolean {
  const text = (status: object): string =>
    JSON.stringify(
      Object.entries(status)
        .filter(([name]) => name !== "conditions")
        .sort(([name], [other]) => (name < other ? -1 : 1)),
    );
  return text(a) === text(b);
}

function labelsOf({ labels = {} }: KubeObject["metadata"]): Readonly<Record<string, string>> {
  return labels;
}
