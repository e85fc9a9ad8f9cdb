/** The pod of this process, which owns the status objects that the process creates (ST-10, ST-20). */

import { type KubeObject, resourceOf } from "../model/kube/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";

/** Reads the pod. Throws if that fails, because objects without an owner would never be deleted (FL-2). */
export async function readOwnPod(
  client: KubeClient,
  namespace: string,
  name: string,
): Promise<KubeObject> {
  if (name === "") {
    throw new Error(
      "our own pod is unknown: set METALLB_POD_NAME (from metadata.name) or --pod-name; or give --config to run as v0.9.5 did",
    );
  }
  try {
    return await client.get(resourceOf("Pod", namespace), name);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const text = `cannot read our own pod ${namespace}/${name}: ${why}; check METALLB_POD_NAME or --pod-name`;
    throw new Error(text, { cause });
  }
}
