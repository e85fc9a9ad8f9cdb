/**
 * The fields that a speaker keeps of each object. With ten thousand Services the other fields would be most of its
 * memory.
 */

import {
  apiServerSetting,
  balanceSetting,
  portCheckSetting,
  preemptAnnotation,
} from "../../model/config/index.ts";
import type { Node, ObjectMeta, Service, ServiceL2Status } from "../../model/kube/index.ts";
import { leaseConditionOf, type ServiceStatus } from "../../model/status/index.ts";

/** Annotations that a speaker reads; all others are dropped. */
const readAnnotations = [
  "metallb.io/allow-shared-ip",
  "metallb.universe.tf/allow-shared-ip",
  preemptAnnotation,
  portCheckSetting.name,
  balanceSetting.name,
  apiServerSetting.name,
];

const readConditions = ["Ready", "NetworkUnavailable"];

export function projectService(service: Service): Service {
  const { metadata, spec, status } = service;
  const lease = leaseConditionOf(service);
  const { creationTimestamp } = metadata;
  const { type, externalTrafficPolicy, loadBalancerClass } = spec;
  const ingress = status?.loadBalancer?.ingress;
  const annotations = Object.entries(metadata.annotations ?? {}).filter(([key]) => {
    return readAnnotations.includes(key);
  });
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
      ...projectSelector({ metadata, spec }),
      ...(type === "LoadBalancer" && projectPorts(spec)),
    },
    ...(ingress !== undefined && {
      status: { loadBalancer: { ingress }, ...(lease && { conditions: [lease] }) },
    }),
  };
}

/** It matters only where it keeps `metallb-ts/api-server` from having an effect. */
function projectSelector({ metadata, spec: { selector } }: Service): Service["spec"] {
  return selector && metadata.annotations?.[apiServerSetting.name] ? { selector } : {};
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
export function projectServiceStatus({ metadata, status }: ServiceStatus): ServiceStatus {
  const { conditions: _, ...compared } = (status ?? {}) as NonNullable<ServiceL2Status["status"]>;
  const { ownerReferences } = metadata;
  return {
    metadata: {
      ...projectMetadata(metadata),
      ...projectLabels(metadata),
      ...(ownerReferences !== undefined && { ownerReferences }),
    },
    ...(status !== undefined && { status: compared }),
  };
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
