/**
 * Where a kubelet keeps what a container printed, and what `kubectl logs` reads of it.
 *
 * Left out: following (`-f` shows what there is and ends), times, limits by age or size.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Pod } from "./objects.ts";

/** The path below the directory of the pod's node. */
export function podDirectory({ metadata }: Pod): string {
  return `${metadata.namespace}_${metadata.name}`;
}

export function logName(container: string): string {
  return `${container}.log`;
}

/** The log of the run before the last restart. */
export function previousLog(logFile: string): string {
  return `${logFile}.previous`;
}

/** The output of one container of a pod; empty if it was never started. */
export async function readPodLog(
  nodesDirectory: string,
  pod: Pod,
  query: URLSearchParams,
): Promise<string> {
  const asked = query.get("container") ?? pod.spec.containers[0]?.name;
  const container = pod.spec.containers.find(({ name }) => name === asked)?.name;
  if (container === undefined) {
    throw new Error(`container ${asked} is not valid for pod ${pod.metadata.name}`);
  }
  const directory = join(nodesDirectory, pod.spec.nodeName ?? "", podDirectory(pod));
  const current = join(directory, logName(container));
  const file = query.get("previous") === "true" ? previousLog(current) : current;
  const text = await readFile(file, "utf8").catch(() => "");
  const tail = query.get("tailLines");
  if (tail === null) return text;
  const lines = text.split(/(?<=\n)/);
  return lines.slice(Math.max(0, lines.length - Number(tail))).join("");
}
