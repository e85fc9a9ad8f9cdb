/** Reads an HTTP endpoint on the loopback address of a pod through `kubectl port-forward`, which starts no process in the pod. */
import { type ChildProcess, spawn } from "node:child_process";
import { fetchResponse } from "./speaker-endpoint.ts";
import type { ClusterPlace } from "./read-cluster.ts";
import { forwardFailureIn } from "./kubectl-texts.ts";

export interface Kubectl {
  /** Flags that name the cluster and the namespace. */
  readonly place: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Ends the request early. */
  readonly signal?: AbortSignal;
}

export type ForwardedResponse =
  | { readonly text: string; readonly askedMs: readonly [from: number, to: number] }
  /** The speaker was reached, and refused the request or did not answer in time. */
  | { readonly error: string }
  /** The speaker was not reached: kubectl failed, or nothing listens on the loopback address. The embedded API server forwards no ports. */
  | { readonly unreached: "forbidden" | "unsupported" | "failed" };

interface ForwardedRequest {
  readonly port: string;
  readonly endpoint: string;
  /** Called when the pod's node has accepted the connection. */
  readonly onReached: () => void;
}

const startTimeoutMs = 15_000;

export type Unforwarded = Extract<ForwardedResponse, { unreached: string }>;

export interface ForwardedPort {
  /** Such as `http://127.0.0.1:40000`. */
  readonly origin: string;
  readonly close: () => void;
}

/** Never rejects. kubectl runs until the port is closed. */
export async function forwardPort(
  pod: string,
  port: string,
  { place, env, signal }: Kubectl,
): Promise<ForwardedPort | Unforwarded> {
  const words = [...place, "port-forward", "--address=127.0.0.1", `pod/${pod}`, `:${port}`];
  const child = spawn("kubectl", words, { env, signal, stdio: ["ignore", "pipe", "pipe"] });
  track(child);
  const local = await localPort(child);
  const close = (): void => untrack(child);
  if (typeof local === "string") return { origin: `http://127.0.0.1:${local}`, close };
  close();
  return local;
}

/** Never rejects. */
export async function readForwarded(
  pod: string,
  { port, endpoint, onReached }: ForwardedRequest,
  kubectl: Kubectl,
): Promise<ForwardedResponse> {
  const forwarded = await forwardPort(pod, port, kubectl);
  if ("unreached" in forwarded) return forwarded;
  try {
    onReached();
    const sentMs = Date.now();
    const text = await fetchResponse(`${forwarded.origin}/${endpoint}`);
    return { text, askedMs: [sentMs, Date.now()] };
  } catch (error) {
    // Errors of the connection have a code.
    const { code, message } = error as NodeJS.ErrnoException;
    return code === undefined ? { error: message } : { unreached: "failed" };
  } finally {
    forwarded.close();
  }
}

/** The flags of kubectl that name a cluster and a namespace. */
export function kubectlPlace({ kubeconfig, context, namespace }: ClusterPlace): string[] {
  return [
    ...(kubeconfig ? ["--kubeconfig", kubeconfig] : []),
    ...(context ? ["--context", context] : []),
    "--namespace",
    namespace,
  ];
}

/** kubectl prints the port that it chose when it is connected to the pod. */
function localPort(child: ChildProcess): Promise<string | Unforwarded> {
  let stdout = "";
  let stderr = "";
  return new Promise((resolve) => {
    const timer = setTimeout(() => fail(), startTimeoutMs);
    const fail = (): void => {
      clearTimeout(timer);
      resolve({ unreached: forwardFailureIn(stderr) });
    };
    child.stderr?.on("data", (chunk) => (stderr += String(chunk)));
    child.stdout?.on("data", (chunk) => {
      stdout += String(chunk);
      const port = /127\.0\.0\.1:(\d+) ->/.exec(stdout)?.[1];
      if (port === undefined) return;
      clearTimeout(timer);
      // It prints a line for each connection, as long as it runs.
      for (const stream of [child.stdout, child.stderr])
        stream?.removeAllListeners("data").resume();
      resolve(port);
    });
    child.on("error", fail).on("close", fail);
  });
}

/** kubectl forwards until it is killed, so a signal that ends this command must end it too. */
const running = new Set<ChildProcess>();
const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

function track(child: ChildProcess): void {
  // First, as `endAll` must still see a listener that is called only once.
  if (running.size === 0) for (const signal of signals) process.prependListener(signal, endAll);
  running.add(child);
}

function untrack(child: ChildProcess): void {
  child.kill();
  // If kubectl is a script, its children may keep the pipes open.
  child.stdout?.destroy();
  child.stderr?.destroy();
  running.delete(child);
  if (running.size === 0) for (const signal of signals) process.off(signal, endAll);
}

function endAll(signal: NodeJS.Signals): void {
  for (const child of running) untrack(child);
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
}
