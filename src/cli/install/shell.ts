/** Carries out the steps of `metallb install` and `metallb uninstall` (src/setup/install/steps.ts). It decides nothing. */
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { KubeApiError, type KubeClient, type ResourceRef } from "../../platform/kube/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import {
  type SetupStep,
  StepError,
  type StepResults,
  type Steps,
  type WantedImages,
} from "../../setup/install/index.ts";
import { listCluster, listPages } from "../cluster/read-cluster.ts";
import { readKubeProxy, readServiceNetworks } from "../cluster/read-setup.ts";
import { readReleaseManifests } from "../files/release-manifests.ts";
import {
  deliverImages,
  type ImageFlags,
  type ImagePlan,
  type ImageProgress,
  planImages,
  planRemoval,
  type RemovalPlan,
  type SshFlags,
} from "../images/index.ts";
import type { Output } from "../terminal/output.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { FollowedLists } from "./followed-lists.ts";
import { readNeighbours } from "./neighbours.ts";
import { SetupScreen } from "./screen.ts";

export type Shell = {
  readonly [Type in keyof StepResults]: (
    ...args: Parameters<StepResults[Type]>
  ) => ReturnType<StepResults[Type]> | Promise<ReturnType<StepResults[Type]>>;
};

/** The failure of a step is thrown into the steps. If they do not catch it, this throws it. */
export async function carryOut<Result>(steps: Steps<Result>, shell: Shell): Promise<Result> {
  try {
    let next = steps.next();
    while (!next.done) {
      next = await perform(next.value, shell).then(
        (result) => steps.next(result),
        (error: unknown) => steps.throw(asStepError(error)),
      );
    }
    return next.value;
  } catch (error) {
    // The message must not continue a line of progress.
    await shell.warn();
    throw error instanceof StepError ? error.cause : error;
  }
}

async function perform(step: SetupStep, shell: Shell): Promise<unknown> {
  if (step.type === "together") return Promise.all(step.parts.map((part) => carryOut(part, shell)));
  return (shell[step.type] as (...args: readonly unknown[]) => unknown)(...step.args);
}

function asStepError(error: unknown): unknown {
  if (error instanceof KubeApiError) return new StepError(error, error.status);
  return error instanceof UnreadableError ? new StepError(error) : error;
}

interface ShellCall {
  /** Those of uninstall lack the other flags of images, and it plans none. */
  readonly flags: SshFlags & {
    readonly output?: string | undefined;
    readonly "only-images"?: boolean;
  };
  readonly env: NodeJS.ProcessEnv;
  readonly output: Output;
}

export function shellOf(client: KubeClient, { flags, env, output }: ShellCall): Shell {
  const screen = new SetupScreen(output);
  const warn = (...lines: string[]): void => screen.say("err", lines);
  const say = (...lines: string[]): void =>
    screen.say((flags.output ?? "text") === "text" ? "out" : "err", lines);
  const progress = (text: string): void => screen.showProgress(text);
  const report = ({ text, isPassing }: ImageProgress): void =>
    isPassing ? progress(text) : say(`  ${text}`);
  // It holds the way to each node, so that sudo's password is asked for once.
  let removal: Promise<RemovalPlan> | undefined;
  const removalOf = (wanted: WantedImages): Promise<RemovalPlan> =>
    (removal ??= planRemoval({ ...wanted, flags, env }));
  const followed = new FollowedLists(client);
  const writing = (ref: ResourceRef): KubeClient => {
    followed.forget(ref);
    return client;
  };
  return {
    readVersion: async () => (await client.getPath<{ gitVersion: string }>("/version")).gitVersion,
    readCluster: async (namespace) => {
      const [objects, kubeProxy, serviceNetworks] = await Promise.all([
        listCluster(client, { namespace, kubeconfig: undefined, context: undefined }),
        readKubeProxy(client),
        readServiceNetworks(client),
      ]);
      return { objects, kubeProxy, serviceNetworks };
    },
    get: (ref, name) => client.get<object>(ref, name),
    list: async (ref, selectors) => (await client.list<object>(ref, selectors)).items,
    listPages: (ref) => listPages<object>(client, ref),
    listAgain: (ref, selectors) => followed.read(ref, selectors),
    create: (ref, body) => writing(ref).create(ref, body),
    patch: (ref, ...args) => writing(ref).patch<object>(ref, ...args),
    delete: (ref, name) => writing(ref).delete(ref, name),
    readManifests: readReleaseManifests,
    readLocalAddresses,
    readNeighbours: () => readNeighbours(env),
    connect: firstReply,
    planImages: (wanted, asksNobody) => {
      const given = { ...(flags as ImageFlags), ...(asksNobody && { "skip-images": true }) };
      const storesNoLogin = flags["only-images"] === true || flags.output === "yaml";
      return planImages({ ...wanted, flags: given, storesNoLogin, env });
    },
    deliverImages: (delivery) => deliverImages(delivery as ImagePlan, report),
    checkLogins: async (wanted) => (await removalOf(wanted)).warnings,
    removeImages: async (wanted) => (await removalOf(wanted)).remove(report),
    say,
    warn,
    progress,
    leaveNote: noteForCtrlC(warn),
    print: output.out,
    ask,
    now: monotonicMs,
    sleep: (ms) => sleep(ms),
  };
}

/** Without a note the signal has no listener, and ends the process at once. */
function noteForCtrlC(warn: (...lines: string[]) => void): Shell["leaveNote"] {
  let note: readonly string[] = [];
  const listener = (): void => {
    warn("", ...note);
    process.kill(process.pid, "SIGINT");
  };
  return (...lines) => {
    note = lines;
    process.off("SIGINT", listener);
    if (lines.length > 0) process.once("SIGINT", listener);
  };
}

async function ask(question: string): Promise<string | undefined> {
  if (!process.stdin.isTTY) return undefined;
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await new Promise<string>((resolve) => {
    lines.once("close", () => resolve("")).question(question, resolve);
  });
  lines.close();
  return answer;
}

function firstReply(host: string, port: number, request?: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: 1500 });
    const end = (reply?: string): void => {
      socket.destroy();
      resolve(reply);
    };
    socket.on("connect", () => (request === undefined ? end("") : socket.write(request)));
    socket.on("data", (reply) => end(String(reply)));
    for (const failure of ["timeout", "error", "close"]) socket.on(failure, () => end());
  });
}

function readLocalAddresses(): string[] {
  try {
    const all = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
    return all.flatMap(({ internal, cidr }) => (internal || cidr === null ? [] : cidr));
  } catch {
    // Some sandboxes hide the interfaces.
    return [];
  }
}
