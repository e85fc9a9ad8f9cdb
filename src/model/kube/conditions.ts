/** Reads the conditions in the status of an object, such as a Node or a Pod. */

interface WithConditions {
  readonly status?: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** `True`, `False` or `Unknown`; undefined if the object has no such condition. */
export function conditionStatus({ status }: WithConditions, type: string): string | undefined {
  return status?.conditions?.find((condition) => condition.type === type)?.status;
}

/** Whether a Pod or a Node is ready. Without the condition `Ready` it is not. */
export function isReady(object: WithConditions): boolean {
  return conditionStatus(object, "Ready") === "True";
}
