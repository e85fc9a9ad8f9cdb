/** Compiled label selectors, and the syntax of labels. */
import { type Labels, meetsExpression } from "../kube/index.ts";

export const operators = ["In", "NotIn", "Exists", "DoesNotExist"] as const;

export interface Requirement {
  readonly key: string;
  readonly operator: (typeof operators)[number];
  readonly values: readonly string[];
}

/** The labels must meet all requirements. An empty selector matches everything. */
export type Selector = readonly Requirement[];

/** Whether any selector of the list accepts these labels. */
export function matchesAnySelector(selectors: readonly Selector[], labels: Labels): boolean {
  return selectors.some((selector) => matchesSelector(selector, labels));
}

export function matchesSelector(selector: Selector, labels: Labels): boolean {
  return selector.every((requirement) => meetsExpression(requirement, labels));
}

const namePattern = /^[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$/;
const prefixPattern = /^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/;

/** A label key is a name of at most 63 characters. A DNS name of at most 253 characters and `/` may precede it. */
export function isLabelKey(key: string): boolean {
  const parts = key.split("/");
  const name = parts.pop() ?? "";
  const prefix = parts[0];
  return (
    parts.length <= 1 &&
    namePattern.test(name) &&
    (prefix === undefined || (prefix.length <= 253 && prefixPattern.test(prefix)))
  );
}

export function isLabelValue(value: string): boolean {
  return value === "" || namePattern.test(value);
}
