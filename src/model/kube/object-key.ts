/** Keys and references that identify an object. */

import type { ObjectMeta, ObjectReference } from "./objects.ts";

type Named = Pick<ObjectMeta, "name" | "namespace">;

/** `namespace/name`, or only `name` for a kind without namespaces. */
export function objectKey(meta: Named): string {
  return meta.namespace ? `${meta.namespace}/${meta.name}` : meta.name;
}

/**
 * The reference to a Node in events. Its uid is the node's name, as in the kubelet's events, or `kubectl describe node` would
 * not find them.
 */
export function nodeReference(name: string): ObjectReference {
  return { kind: "Node", apiVersion: "v1", name, uid: name };
}

/** The key of a Service, `namespace/name`. Logs, metrics and the allocator use it as a name. */
export const serviceKey: (meta: Named) => string = objectKey;
