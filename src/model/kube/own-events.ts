/** Tells the events of controller and speaker from those that others have written in their name (HIST-7). */
import type { KubeEvent } from "./objects.ts";

const programs: ReadonlySet<string> = new Set(["metallb-controller", "metallb-speaker"]);

/**
 * Whether the event names one of the two programs, and is in the namespace where they would write it. The API server takes
 * an event about any object in any namespace, and the role `edit` may create events.
 */
export function isOwnEvent({ metadata, involvedObject, source }: KubeEvent): boolean {
  const { kind, namespace = "" } = involvedObject;
  const isInPlace =
    kind === "Node"
      ? namespace === "" && metadata.namespace === "default"
      : namespace === metadata.namespace;
  return isInPlace && programs.has(source?.component ?? "");
}
