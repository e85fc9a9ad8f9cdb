/** Runs a command in a container of a node for `kubectl exec`, with the container's namespaces and environment. */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Pod } from "./objects.ts";
import { podDirectory } from "./pod-log.ts";

/** The file that a kubelet writes about a running container. */
interface Running {
  /** The process ID in the node's own PID namespace. */
  readonly pid: number;
  readonly env: Readonly<Record<string, string>>;
}

export interface ExecPlace {
  /** The directory that has a directory for the pods of each node. */
  readonly nodesDirectory: string;
  /** The beginning of a command line that runs the rest of it on a node. */
  readonly enterNode: (name: string) => readonly string[];
  /** Programs that images contain but the machine does not. */
  readonly programs: string;
}

function fileOf(directory: string, container: string): string {
  return join(directory, `${container}.json`);
}

/** The environment may contain secrets. */
export function writeRunning(directory: string, container: string, running: Running): void {
  writeFileSync(fileOf(directory, container), JSON.stringify(running), { mode: 0o600 });
}

/**
 * Calling the result starts the command. Throws, in the kubelet's words, if the container does not exist or does not
 * run.
 */
export function execInPod(place: ExecPlace, pod: Pod, query: URLSearchParams): () => ChildProcess {
  const container = query.get("container") ?? pod.spec.containers[0]?.name ?? "";
  checkRunning(pod, container);
  const { nodeName = "" } = pod.spec;
  const directory = join(place.nodesDirectory, nodeName, podDirectory(pod));
  const { pid, env } = JSON.parse(readFileSync(fileOf(directory, container), "utf8")) as Running;
  const inside = ["nsenter", "--target", String(pid), "--mount", "--net", "--"];
  const command = [...place.enterNode(nodeName), ...inside, ...query.getAll("command")];
  return () =>
    spawn(command[0]!, command.slice(1), {
      env: { ...env, PATH: `${place.programs}:${env["PATH"]}` },
      stdio: [query.get("stdin") === "true" ? "pipe" : "ignore", "pipe", "pipe"],
    });
}

function checkRunning({ metadata, spec, status }: Pod, container: string): void {
  if (spec.containers.every(({ name }) => name !== container)) {
    throw new Error(`container ${container} is not valid for pod ${metadata.name}`);
  }
  const found = status?.containerStatuses?.find(({ name }) => name === container);
  if (found?.state.running === undefined) {
    throw new Error(`container not found ("${container}"): it does not run`);
  }
}
