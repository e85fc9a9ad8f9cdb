/** Whether a 403 is final. An API server that has just started refuses everything until it has read its roles. */

import type { KubeClient, ResourceRef } from "../platform/kube/index.ts";
import { resourceOf } from "../model/kube/index.ts";

interface AccessReview {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: object;
  readonly spec: object;
  readonly status?: { readonly allowed?: boolean };
}

const reviews = resourceOf("SelfSubjectAccessReview");

/**
 * Asks the API server whether this program may list a kind. Undefined: the server may not have read its roles yet; then it
 * refuses even this request. It reads the roles of a namespace separately. So a refusal for a namespace counts only if
 * ConfigMaps may be listed there, which every role of MetalLB allows.
 */
export async function mayList(client: KubeClient, ref: ResourceRef): Promise<boolean | undefined> {
  const answer = await reviewAccess(client, ref);
  if (answer !== false || ref.namespace === undefined) return answer;
  const { namespace } = ref;
  const known = resourceOf("ConfigMap", namespace);
  return (await reviewAccess(client, known)) === true ? false : undefined;
}

async function reviewAccess(
  client: KubeClient,
  { group, plural, namespace }: ResourceRef,
): Promise<boolean | undefined> {
  const resourceAttributes = { verb: "list", group, resource: plural, namespace };
  try {
    const answer = await client.create<AccessReview>(reviews, {
      apiVersion: "authorization.k8s.io/v1",
      kind: "SelfSubjectAccessReview",
      metadata: {},
      spec: { resourceAttributes },
    });
    return answer.status?.allowed === true;
  } catch {
    return undefined;
  }
}
