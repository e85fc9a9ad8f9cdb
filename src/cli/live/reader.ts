/** Runs the doctor and `explain` in a process of their own: in a large cluster they compute for seconds (VIEW-5). */
import { type ChildProcess, fork } from "node:child_process";
import type { ControlPlaneAnswer } from "../../inspect/doctor/index.ts";
import type { Examination } from "../../inspect/overview/index.ts";
import type { ClusterPlace } from "../cluster/read-cluster.ts";
import { isBundled } from "../../platform/process/compiled-code.ts";
import type { Kind, KubeObject } from "../../model/kube/index.ts";

export interface ReaderJobs {
  readonly examine: {
    /** The nodes whose speakers are asked; empty: all. */
    readonly given: { readonly nodes: readonly string[] };
    readonly result: Omit<Examination, "askedMs"> & {
      readonly cpuMs: number;
      /** Absent if the cluster could not be read. */
      readonly controlPlane?: readonly ControlPlaneAnswer[] | undefined;
    };
  };
  readonly explain: {
    readonly given: { readonly services: readonly string[]; readonly loadBalancerClass: string };
    /** The text by Service. Those for which the time did not suffice are missing. */
    readonly result: Readonly<Record<string, string>>;
  };
}

export type ReaderRequest = {
  [Job in keyof ReaderJobs]: {
    readonly job: Job;
    readonly place: ClusterPlace;
  } & ReaderJobs[Job]["given"];
}[keyof ReaderJobs];

/** The objects of a kind, or some of them. The reader gets them before its request. */
export interface KindList {
  readonly kind: Kind;
  readonly objects: readonly KubeObject[];
}

const program = new URL(isBundled ? "./live-reader.mjs" : "./reader-main.ts", import.meta.url);
const timeout = 300_000;
/** One message with 10,000 Services would stall the view. */
const objectsPerMessage = 200;

/** Rejects with an error whose message is for users. */
export function inReader<Job extends keyof ReaderJobs>(
  request: ReaderRequest & { readonly job: Job },
  lists: readonly KindList[],
  env: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Promise<ReaderJobs[Job]["result"]> {
  return new Promise((resolve, reject) => {
    const child = fork(program, {
      env,
      signal,
      timeout,
      stdio: ["ignore", "ignore", "ignore", "ipc"],
    });
    child.on(
      "message",
      (answer: { readonly result: ReaderJobs[Job]["result"]; readonly error?: string }) => {
        if (answer.error === undefined) resolve(answer.result);
        else reject(new Error(answer.error));
      },
    );
    child.on("error", reject);
    child.on("disconnect", () =>
      reject(new Error("the process that reads the cluster ended without an answer")),
    );
    void sendJob(child, lists, request);
  });
}

/** A message fails only if the child has ended, which its events report. */
async function sendJob(
  child: ChildProcess,
  lists: readonly KindList[],
  request: ReaderRequest,
): Promise<void> {
  const send = (message: KindList | ReaderRequest) =>
    new Promise((sent) => child.send(message, sent));
  for (const { kind, objects } of lists) {
    // A kind without objects gets a message too, or the reader would list it.
    for (let at = 0; at === 0 || at < objects.length; at += objectsPerMessage) {
      if (await send({ kind, objects: objects.slice(at, at + objectsPerMessage) })) return;
    }
  }
  await send(request);
}
