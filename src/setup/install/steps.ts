/**
 * Install and uninstall are generators that yield steps: each says what to do next, and gets the result back. So they decide
 * everything, and do nothing. `src/cli/install/shell.ts` carries the steps out.
 */
import type { KubeObject, Node, ResourceRef } from "../../model/kube/index.ts";
import type { ProgramImages, ReleaseManifests } from "./wanted-objects.ts";

export interface ListSelectors {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

export interface WriteOptions {
  readonly type: "merge" | "json" | "apply";
  readonly subresource?: string;
  readonly fieldManager?: string;
  readonly force?: boolean;
  readonly dryRun?: "All";
}

export interface WantedImages {
  /** The images that the release's manifests name. */
  readonly release: ProgramImages;
  readonly installed?: ProgramImages & { readonly pullSecrets: readonly string[] };
  readonly nodes: readonly Node[];
}

/** How the images reach the nodes, as far as the steps need to know. */
export interface ImageDelivery {
  readonly references: ProgramImages;
  readonly pullSecret?: { readonly name: string; readonly dockerConfigJson?: string };
  /** It is known that the pods do without a login that an earlier run has stored. */
  readonly needsNoLogin?: boolean;
  readonly hasWork: boolean;
  /** What will be done: as a rule at most three lines of 76 columns. */
  readonly sentences: readonly string[];
  readonly warnings: readonly string[];
}

/** What the verbs that inspect a cluster read of it too. */
export interface ClusterContents {
  readonly objects: readonly KubeObject[];
  readonly kubeProxy: string | undefined;
  readonly serviceNetworks: readonly string[];
}

/** An entry in the workstation's table of ARP and NDP. `doubted`: the kernel is about to confirm it, or drop it. */
export interface LanNeighbour {
  readonly address: string;
  readonly mac: string;
  readonly state: "confirmed" | "doubted" | "old";
}

/** Each kind of step, with its arguments and its result. */
export interface StepResults {
  readVersion(): string;
  readCluster(namespace: string): ClusterContents;
  get(ref: ResourceRef, name: string): object;
  list(ref: ResourceRef, selectors: ListSelectors): readonly object[];
  listPages(ref: ResourceRef): readonly object[];
  /** For a list that a wait repeats. It shows the command's own writes to its kind, and may be a moment behind those of others. */
  listAgain(ref: ResourceRef, selectors: ListSelectors): readonly object[];
  create(ref: ResourceRef, body: object): object;
  patch(ref: ResourceRef, name: string, patch: object, options: WriteOptions): object;
  delete(ref: ResourceRef, name: string): void;

  readManifests(namespace: string): ReleaseManifests;
  /** Such as `192.168.1.50/24`. */
  readLocalAddresses(): readonly string[];
  /** Undefined where the operating system does not show them. */
  readNeighbours(): readonly LanNeighbour[] | undefined;
  /** The first piece of the reply to `request`, or "" for an open connection without one. Undefined: no answer. */
  connect(host: string, port: number, request?: string): string | undefined;

  /** `asksNobody`: as with `--skip-images`. */
  planImages(wanted: WantedImages, asksNobody: boolean): ImageDelivery;
  deliverImages(delivery: ImageDelivery): Pick<ImageDelivery, "needsNoLogin"> | undefined;
  /** Changes nothing. Fails if ssh cannot work on a Ready node; returns warnings about the others. */
  checkLogins(wanted: WantedImages): readonly string[];
  removeImages(wanted: WantedImages): void;

  /** Whole lines, which may contain texts from the cluster. */
  say(...lines: string[]): void;
  warn(...lines: string[]): void;
  /** What is going on. The next progress or line takes its place. */
  progress(text: string): void;
  /** What is said if the user presses Ctrl-C from now on. */
  leaveNote(...lines: string[]): void;
  /** For programs: to standard output, unchanged. */
  print(text: string): void;
  /** Undefined without a terminal. */
  ask(question: string): string | undefined;

  /** Monotonic milliseconds. */
  now(): number;
  sleep(ms: number): void;
}

export type SetupStep =
  | { readonly type: keyof StepResults; readonly args: readonly unknown[] }
  | { readonly type: "together"; readonly parts: readonly Steps<unknown>[] };

export type Steps<Result = void> = Generator<SetupStep, Result, unknown>;

export function* step<Type extends keyof StepResults>(
  type: Type,
  ...args: Parameters<StepResults[Type]>
): Steps<ReturnType<StepResults[Type]>> {
  return (yield { type, args }) as ReturnType<StepResults[Type]>;
}

type ResultsOf<Parts> = { [At in keyof Parts]: Parts[At] extends Steps<infer Of> ? Of : never };

/** Runs the parts at the same time, like `Promise.all`. */
export function* together<const Parts extends readonly Steps<unknown>[]>(
  parts: Parts,
): Steps<ResultsOf<Parts>> {
  return (yield { type: "together", parts }) as ResultsOf<Parts>;
}

/** A step has failed, with a message for users. Unless the steps catch it, the exit status is 2. */
export class StepError extends Error {
  override readonly name = "StepError";
  /** For a request to the API server: the HTTP status, or 0 without an answer. */
  readonly status: number | undefined;

  constructor(cause: Error, status?: number) {
    super(cause.message, { cause });
    this.status = status;
  }
}
