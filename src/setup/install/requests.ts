/** The requests of install and uninstall to the API server, as steps. */
import {
  apiVersionOf,
  type Kind,
  type KubeObject,
  resourceOf,
  type ResourceRef,
} from "../../model/kube/index.ts";
import type { ReleaseObject } from "./release-objects.ts";
import { type ListSelectors, step, StepError, type Steps } from "./steps.ts";

export const fieldManager = "metallb-install";

export function refOf({ kind, metadata }: ReleaseObject): ResourceRef {
  return resourceOf(kind, metadata.namespace);
}

/** Undefined if the API server answers with one of the statuses. */
export function* unlessStatus<Result>(
  statuses: readonly number[],
  steps: Steps<Result>,
): Steps<Result | undefined> {
  try {
    return yield* steps;
  } catch (error) {
    if (error instanceof StepError && statuses.includes(error.status ?? 0)) return undefined;
    throw error;
  }
}

/** Undefined if the object or its kind does not exist. */
export function unlessMissing<Result>(steps: Steps<Result>): Steps<Result | undefined> {
  return unlessStatus([404], steps);
}

export function* readObject<Read extends ReleaseObject>(
  object: ReleaseObject,
): Steps<Read | undefined> {
  return (yield* unlessMissing(step("get", refOf(object), object.metadata.name))) as Read;
}

export function* removeObject(object: ReleaseObject): Steps {
  yield* unlessMissing(step("delete", refOf(object), object.metadata.name));
}

/** In one request. */
export function* listSelected<Item>(
  ref: ResourceRef,
  selectors: ListSelectors = {},
): Steps<readonly Item[]> {
  return (yield* step("list", ref, selectors)) as readonly Item[];
}

/** The same for a wait, and a list that grows with the nodes. */
export function* listAgain<Item>(
  ref: ResourceRef,
  selectors: ListSelectors = {},
): Steps<readonly Item[]> {
  return (yield* step("listAgain", ref, selectors)) as readonly Item[];
}

/** Empty if the cluster does not have the kind. */
export function* listObjects<Listed extends KubeObject = ReleaseObject>(
  kind: Kind,
  namespace?: string,
): Steps<Listed[]> {
  const items = (yield* unlessMissing(step("listPages", resourceOf(kind, namespace)))) ?? [];
  return items.map((item) => ({ ...(item as Listed), apiVersion: apiVersionOf(kind), kind }));
}
