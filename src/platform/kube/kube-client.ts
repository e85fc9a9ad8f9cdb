/** A small Kubernetes client: REST verbs and a streaming watch. */

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { formatJson } from "../../base/index.ts";
import {
  PageTokens,
  type WatchEvent,
  type ResourceRef,
  isStorageInitializing,
} from "../../model/kube/index.ts";
import { boundedChunks, type InputLimit, InputLimitError, monotonicMs } from "../process/index.ts";
import { parseCounts } from "./exact-counts.ts";
import {
  decodedBody,
  http1WatchSeconds,
  type HttpAnswer,
  readText,
  untilAborted,
  type UntilAllowed,
  whenAllowed,
} from "./http-call.ts";
import { KubeApiError } from "./kube-api-error.ts";
import { loadKubeConnection, type KubeConfigSource, type KubeConnection } from "./kube-config.ts";
import { ListParser, pieceBytes } from "./kube-list-parser.ts";
import { KubeTransport } from "./kube-transport.ts";
import { LineSplitter } from "./line-splitter.ts";
import { ServerReturn } from "./server-return.ts";

export type { ResourceRef };

export interface Selectors {
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** How to read answers. */
export interface Reading {
  /** Integers under these keys become bigints if a double cannot represent them. */
  readonly exactKeys?: ReadonlySet<string>;
}

export interface ListOptions extends Selectors, Reading {
  readonly limit?: number;
  readonly continue?: string;
}

export interface ListResult<T> {
  items: T[];
  resourceVersion: string;
  continue?: string;
}

export interface WatchOptions extends Selectors, Reading {
  readonly resourceVersion: string;
  readonly timeoutSeconds?: number;
  /** The server accepted the watch. */
  readonly onOpen?: () => void;
}

export interface PatchOptions {
  readonly type: "merge" | "strategic" | "json" | "apply";
  readonly subresource?: string;
  readonly fieldManager?: string;
  readonly force?: boolean;
  /** The API server returns the result, and stores nothing. */
  readonly dryRun?: "All";
}

export interface DeleteOptions {
  readonly gracePeriodSeconds?: number;
  readonly uid?: string;
}

export interface ReadinessAnswer {
  /** 0: there was no answer. */
  readonly status: number;
  /** The names of the server's checks that fail. */
  readonly failed: readonly string[];
  /** Absent if the server is ready. */
  readonly error?: string;
  /** Node's code, if the connection failed before the time was over. */
  readonly code?: string;
}

/** What a client with `limitedBy` must observe. */
export interface RequestLimits {
  /** Ends all requests but lists and watches, also those that wait for another try, and refuses new ones. */
  readonly signal: AbortSignal;
  /** Asked before each try of a write. */
  readonly untilWritable?: UntilAllowed;
}

/** What a client shares with those that `limitedBy` makes of it. */
interface SharedParts {
  readonly transport: KubeTransport;
  readonly serverReturn: ServerReturn;
  readonly closed: AbortController;
}

type Query = Readonly<Record<string, string | number | boolean | undefined>>;

interface Call {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly query?: Query;
  readonly body?: unknown;
  readonly contentType?: string;
  readonly signal?: AbortSignal;
  readonly isStream?: boolean;
  /** The answer may be compressed. */
  readonly isList?: boolean;
  readonly exactKeys?: ReadonlySet<string> | undefined;
}

const longestParseMs = 2;
const pageSize = 500;
/** How many times a request is sent if the server asks to repeat it later. */
const maxTries = 10;
const quickPausesMs = [50, 150];
/** If the server asks for a longer pause than this, the caller gets the error. */
const longestPauseMs = 120_000;
/** How long to wait for the answer to a readiness check. */
const readyTimeoutMs = 2_000;

const patchContentType = {
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  json: "application/json-patch+json",
  apply: "application/apply-patch+yaml",
} as const;

/** Each process has one. Every failure is a `KubeApiError`, except an abort by `signal`, which throws its reason. */
export class KubeClient {
  readonly connection: KubeConnection;
  /** How many programs of the cluster watch what this one does. They take turns to list it again (K8S-23). */
  clientCount = 1;
  /** The command line has limits for a page and for a whole list. A daemon must take its cluster as it is. */
  listLimits: { readonly page: InputLimit; readonly all: InputLimit } | undefined;
  readonly #program: string | undefined;
  readonly #shared: SharedParts;
  #limits: RequestLimits | undefined;
  /** The size of the pages so far, by the token of the next one. */
  readonly #bytesBefore = new Map<string | undefined, number>();

  /**
   * `program` is the name under which the API server records the writes of this program in `managedFields`. It is
   * MetalLB's name, which users know and configure in other tools. Only `limitedBy` passes `shared`.
   */
  constructor(connection: KubeConnection, program?: string, shared?: SharedParts) {
    this.connection = connection;
    this.#program = program;
    this.#shared = shared ?? {
      transport: new KubeTransport(connection),
      serverReturn: new ServerReturn(() => this.isAvailable()),
      closed: new AbortController(),
    };
  }

  /** A client on the same connections whose requests have these limits. */
  limitedBy(limits: RequestLimits): KubeClient {
    const client = new KubeClient(this.connection, this.#program, this.#shared);
    client.#limits = limits;
    client.listLimits = this.listLimits;
    return client;
  }

  /** A client for the cluster of this pod, or for a kubeconfig file. Throws `KubeConfigError`. */
  static fromEnvironment(source: KubeConfigSource, program?: string): KubeClient {
    return new KubeClient(loadKubeConnection(source), program);
  }

  async list<T>(ref: ResourceRef, options: ListOptions = {}): Promise<ListResult<T>> {
    interface Answer {
      items?: T[] | null;
      metadata?: { resourceVersion?: string; continue?: string };
    }
    const { exactKeys, ...query } = options;
    const call: Call = { method: "GET", path: resourcePath(ref), query, exactKeys, isList: true };
    const read = { bytes: this.#bytesBefore.get(query.continue) ?? 0 };
    this.#bytesBefore.delete(query.continue);
    const answer = (await this.#objectList(call, read)) as Answer;
    const next = answer.metadata?.continue;
    if (next && this.listLimits) this.#bytesBefore.set(next, read.bytes);
    return {
      items: answer.items ?? [],
      resourceVersion: answer.metadata?.resourceVersion ?? "",
      ...(next ? { continue: next } : {}),
    };
  }

  /** Yields the objects of a list page by page. Throws if the server repeats a token (K8S-20). */
  async *pages<T>(
    ref: ResourceRef,
    options: Omit<ListOptions, "continue"> = {},
  ): AsyncGenerator<T[], void, undefined> {
    const tokens = new PageTokens();
    let from = {};
    for (;;) {
      const page = await this.list<T>(ref, { limit: pageSize, ...options, ...from });
      const problem = page.continue && tokens.problemWith(page.continue);
      if (problem) throw badAnswerError(`GET ${resourcePath(ref)}: ${problem}`);
      yield page.items;
      if (page.continue === undefined) return;
      from = { continue: page.continue };
    }
  }

  async get<T>(ref: ResourceRef, name: string): Promise<T> {
    return this.#json<T>({ method: "GET", path: resourcePath(ref, name) });
  }

  /** With `dryRun` the API server checks the object, also by its webhooks, and stores nothing. */
  async create<T>(ref: ResourceRef, body: T, query: { readonly dryRun?: "All" } = {}): Promise<T> {
    return this.#json<T>({ method: "POST", path: resourcePath(ref), query, body });
  }

  /** Creates an object through a subresource, such as the `token` of a service account, and returns it. */
  async post<T>(ref: ResourceRef, name: string, subresource: string, body: T): Promise<T> {
    return this.#json<T>({ method: "POST", path: resourcePath(ref, name, subresource), body });
  }

  /** Replaces the object, or one subresource such as `status`. An outdated resourceVersion causes a 409. */
  async update<T>(ref: ResourceRef, name: string, body: T, subresource?: string): Promise<T> {
    return this.#json<T>({ method: "PUT", path: resourcePath(ref, name, subresource), body });
  }

  async patch<T>(
    ref: ResourceRef,
    name: string,
    patch: unknown,
    options: PatchOptions,
  ): Promise<T> {
    return this.#json<T>({
      method: "PATCH",
      path: resourcePath(ref, name, options.subresource),
      query: { fieldManager: options.fieldManager, force: options.force, dryRun: options.dryRun },
      body: patch,
      contentType: patchContentType[options.type],
    });
  }

  async delete(ref: ResourceRef, name: string, options: DeleteOptions = {}): Promise<void> {
    const { gracePeriodSeconds, uid } = options;
    await this.#json<unknown>({
      method: "DELETE",
      path: resourcePath(ref, name),
      body: { gracePeriodSeconds, ...(uid === undefined ? {} : { preconditions: { uid } }) },
    });
  }

  /** Sends a GET for any path of the API server, such as `/version`. */
  async getPath<T>(path: string): Promise<T> {
    return this.#json<T>({ method: "GET", path });
  }

  /**
   * Yields the changes after `resourceVersion`. The loop ends when the API server ends the stream. It throws if the
   * connection breaks (`KubeApiError`) or `signal` aborts. If there are many events, the event loop gets a turn every 2
   * ms.
   */
  async *watch<T>(
    ref: ResourceRef,
    options: WatchOptions,
    signal: AbortSignal,
  ): AsyncGenerator<WatchEvent<T>, void, undefined> {
    const { onOpen, exactKeys, ...query } = options;
    if (!this.#shared.transport.hasPings) {
      query.timeoutSeconds = Math.min(query.timeoutSeconds ?? Infinity, http1WatchSeconds);
    }
    const call: Call = {
      method: "GET",
      path: resourcePath(ref),
      query: { ...query, watch: true, allowWatchBookmarks: true },
      signal,
      isStream: true,
      exactKeys,
    };
    const body = await this.#request(call);
    onOpen?.();
    const splitter = new LineSplitter();
    let turnBeganMs = monotonicMs();
    try {
      for await (const chunk of body) {
        for (const line of splitter.push(chunk)) {
          yield parseWatchLine<T>(line, call);
          if (monotonicMs() - turnBeganMs < longestParseMs) continue;
          await nextTurn();
          turnBeganMs = monotonicMs();
        }
      }
      signal.throwIfAborted();
    } catch (error) {
      throw this.#asApiError(error, signal);
    }
  }

  /**
   * Calls back once when the API server was away and accepts requests again, within a second or so. Calling the result
   * cancels this.
   */
  awaitReturn(callback: () => void): () => void {
    return this.#shared.serverReturn.await(callback);
  }

  /** Closes all connections. Requests without an answer fail. */
  close(): Promise<void> {
    this.#shared.closed.abort();
    this.#shared.transport.close();
    return Promise.resolve();
  }

  async #json<T>(given: Call): Promise<T> {
    const call = { ...given, ...(this.#limits && { signal: this.#limits.signal }) };
    const text = await this.#textOf(await this.#request(call), call);
    try {
      return parse(text, call) as T;
    } catch {
      throw badAnswer(call, text);
    }
  }

  /** Reads and parses a list in pieces, and gives the event loop a turn after each (K8S-21). */
  async #objectList(call: Call, read: { bytes: number }): Promise<unknown> {
    const answer = await this.#request(call);
    const parser = new ListParser((text) => parse(text, call));
    const { page, all } = this.listLimits ?? {};
    const input = `the list ${this.connection.server}${call.path}`;
    try {
      const body = await decodedBody(answer);
      for await (const chunk of page ? boundedChunks(body, input, page) : body) {
        read.bytes += chunk.length;
        if (all && read.bytes > all.bytes) throw new InputLimitError(input, undefined, all);
        for (let at = 0; at < chunk.length; at += pieceBytes) {
          if (parser.push(chunk.subarray(at, at + pieceBytes))) await nextTurn();
        }
      }
    } catch (error) {
      throw this.#asApiError(error, call.signal);
    }
    let value: unknown;
    try {
      value = parser.end();
    } catch {
      throw badAnswer(call, parser.rest);
    }
    if (!isObjectList(value)) throw badAnswer(call, parser.rest, "no list of objects");
    return value;
  }

  /**
   * Sends a request, and repeats it if the API server asks for that with Retry-After and the status 429 or 5xx. A
   * server that is busy or has just started does so, and it is no failure. Throws for all other statuses except 2xx.
   */
  async #request(call: Call): Promise<HttpAnswer> {
    for (let tries = 1; ; tries++) {
      const answer = await this.#sendAuthorized(call);
      const { statusCode = 0 } = answer;
      if (statusCode < 300) return answer;
      const text = await readText(answer).catch(() => "");
      const pauseMs = tries < maxTries ? askedPauseMs(answer) : undefined;
      if (pauseMs === undefined) {
        throw KubeApiError.refused(`${call.method} ${call.path}`, statusCode, text);
      }
      const quickMs = isFillingCache(call, text) ? quickPausesMs[tries - 1] : undefined;
      await this.#pause(quickMs ?? pauseMs, call.signal);
    }
  }

  /** After a 401 the token and the certificate are read again, and the request is repeated once. */
  async #sendAuthorized(call: Call): Promise<HttpAnswer> {
    const answer = await this.#send(call);
    const { token, certificates } = this.connection;
    if (answer.statusCode !== 401 || (token ?? certificates) === undefined) return answer;
    await this.#textOf(answer, call);
    token?.({ renew: true });
    this.#shared.transport.doubtCertificates();
    return this.#send(call);
  }

  /** Waits a little longer than requested, because many clients got the same answer. */
  async #pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    const ends = [this.#shared.closed.signal, ...(signal === undefined ? [] : [signal])];
    try {
      await sleep(ms * (1 + Math.random() / 4), undefined, { signal: AbortSignal.any(ends) });
    } catch (error) {
      throw this.#asApiError(error, signal);
    }
  }

  /** Asks `/readyz` once. Never rejects. */
  async askReadiness(timeoutMs: number): Promise<ReadinessAnswer> {
    const signal = AbortSignal.timeout(timeoutMs);
    const url = `${this.connection.server}/readyz`;
    try {
      const answer = await this.#sendAuthorized({ method: "GET", path: "/readyz", signal });
      const failed = (await readText(answer)).match(/(?<=^\[-\])\S+/gm) ?? [];
      const { statusCode: status = 0 } = answer;
      const error = [`${url} answers ${status}`, ...failed.slice(0, 3)].join(", ");
      return { status, failed, ...(status !== 200 && { error }) };
    } catch (error) {
      if (signal.aborted) return { status: 0, failed: [], error: `${url} gives no answer in time` };
      const { message, cause = error } = error as Error;
      return {
        status: 0,
        failed: [],
        error: message,
        code: (cause as NodeJS.ErrnoException).code ?? "",
      };
    }
  }

  /** Whether the API server takes requests, whatever it thinks of this user. Never rejects. */
  async isAvailable(): Promise<boolean> {
    try {
      const signal = AbortSignal.timeout(readyTimeoutMs);
      const answer = await this.#send({ method: "GET", path: "/readyz", signal });
      await readText(answer);
      const { statusCode = 0 } = answer;
      // An API server that refuses this request is available too.
      return statusCode < 500 && statusCode !== 429;
    } catch {
      return false;
    }
  }

  async #send(call: Call): Promise<HttpAnswer> {
    const { method, signal, isStream = false, body } = call;
    const { signIn } = this.connection;
    const token = signIn ? await untilAborted(signIn(), signal) : this.connection.token?.();
    const headers = this.#headersOf(call, token);
    const path = call.path + queryText(call.query);
    const content = body === undefined ? {} : { body: formatJson(body) };
    const untilAllowed = isWrite(call) ? this.#limits?.untilWritable : undefined;
    try {
      const sent = { method, path, headers, signal, isStream, untilAllowed, ...content };
      // The transport asks again when it has a connection.
      return await whenAllowed(sent, () => this.#shared.transport.send(sent));
    } catch (error) {
      throw this.#asApiError(error, signal);
    }
  }

  #headersOf({ isList, body, contentType = "application/json" }: Call, token: string | undefined) {
    return {
      ...this.connection.headers,
      accept: "application/json",
      ...(isList && !this.connection.disableCompression && { "accept-encoding": "gzip" }),
      "user-agent": this.#program === undefined ? "metallb-ts" : `${this.#program}/metallb-ts`,
      ...(token ? { authorization: `Bearer ${token}` } : {}),
      ...(body === undefined ? {} : { "content-type": contentType }),
    };
  }

  async #textOf(answer: HttpAnswer, { signal, path }: Call): Promise<string> {
    try {
      return await readText(answer, this.connection.server + path);
    } catch (error) {
      throw this.#asApiError(error, signal);
    }
  }

  #asApiError(error: unknown, signal: AbortSignal | undefined): unknown {
    if (signal?.aborted === true) return signal.reason;
    if (error instanceof KubeApiError) return error;
    if (error instanceof InputLimitError) return badAnswerError(error.message);
    return KubeApiError.unreachable(this.connection.server, this.connection.origin, error);
  }
}

/** The path of a kind, one object of it, or a subresource of that. */
export function resourcePath(ref: ResourceRef, name?: string, subresource?: string): string {
  const parts = ref.group === "" ? ["api", ref.version] : ["apis", ref.group, ref.version];
  if (ref.namespace !== undefined) parts.push("namespaces", ref.namespace);
  parts.push(ref.plural);
  if (name !== undefined) parts.push(name);
  if (subresource !== undefined) parts.push(subresource);
  return `/${parts.map(encodeURIComponent).join("/")}`;
}

/** A review of a token or a permission is a POST too, but stores nothing. */
function isWrite({ method, path }: Call): boolean {
  return method !== "GET" && !/^\/apis\/auth(entication|orization)\.k8s\.io\//.test(path);
}

function queryText(query: Query = {}): string {
  const given = new URLSearchParams();
  for (const [key, value] of Object.entries(query)) {
    if (value !== undefined) given.set(key, String(value));
  }
  return given.size === 0 ? "" : `?${given.toString()}`;
}

function parseWatchLine<T>(line: string, call: Call): WatchEvent<T> {
  let event: Partial<WatchEvent<T>> | null = null;
  try {
    event = parse(line, call) as Partial<WatchEvent<T>> | null;
  } catch {
    // Such data is reported below, together with JSON that is no watch event.
  }
  if (event?.type === undefined || event.object === undefined) throw badAnswer(call, line);
  return event as WatchEvent<T>;
}

function parse(text: string, { exactKeys }: Call): unknown {
  return exactKeys === undefined ? JSON.parse(text) : parseCounts(text, exactKeys);
}

/** Other servers may also answer with JSON. Without this check their answer would count as an empty list. */
function isObjectList(answer: unknown): boolean {
  const { items } = (answer ?? {}) as { items?: unknown };
  // Go may write an empty list as null.
  if (!Array.isArray(items)) return items === null;
  return items.every((item: { metadata?: { name?: unknown } } | null) => {
    return typeof item?.metadata?.name === "string";
  });
}

/** How long to wait, if the API server says so. */
function askedPauseMs({ statusCode = 0, headers }: HttpAnswer): number | undefined {
  const asked = headers["retry-after"] ?? "";
  if ((statusCode !== 429 && statusCode < 500) || !/^\d{1,6}$/.test(asked)) return undefined;
  const ms = Number(asked) * 1000;
  return ms <= longestPauseMs ? ms : undefined;
}

/** The first read of a custom kind makes the server fill its cache. For ours that takes far less than the second that it asks for. */
function isFillingCache({ path }: Call, answer: string): boolean {
  return path.startsWith("/apis/metallb.io/") && isStorageInitializing(answer);
}

function badAnswer(call: Call, text: string, what = "not JSON"): KubeApiError {
  const message = `${call.method} ${call.path}: the answer is ${what}: ${JSON.stringify(text.slice(0, 80))} (is this address a Kubernetes API server?)`;
  return badAnswerError(message);
}

function badAnswerError(message: string): KubeApiError {
  return new KubeApiError(message, { code: "ERR_KUBE_BAD_ANSWER", status: 0, reason: "" });
}
