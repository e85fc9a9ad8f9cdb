/** Reads kubeconfig files like kubectl: several files are merged, and relative paths are relative to their file. */
import { existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type Document, LineCounter, parseDocument } from "yaml";
import { findDeepNesting } from "../../base/index.ts";
import type { ExecSection } from "./exec-credential.ts";
import {
  heapBytes,
  type InputLimit,
  InputLimitError,
  inputLimits,
  moreMemory,
  readBounded,
  textOfBytes,
  withinMemory,
} from "../process/index.ts";
import { type Renewed, renewedFiles } from "./renewed-file.ts";

/** The configuration cannot be used. The message names the file, the field and the fix. */
export class KubeConfigError extends Error {
  readonly code = "ERR_KUBECONFIG";
}

export interface KubeconfigContext {
  readonly cluster?: string;
  readonly user?: string;
  readonly namespace?: string;
}

export interface KubeconfigCluster {
  readonly server?: string;
  readonly "certificate-authority"?: string;
  readonly "certificate-authority-data"?: string;
  readonly "insecure-skip-tls-verify"?: boolean;
  readonly "tls-server-name"?: string;
  readonly "proxy-url"?: string;
  readonly "disable-compression"?: boolean;
  readonly extensions?: readonly { readonly name?: string; readonly extension?: unknown }[] | null;
}

export interface KubeconfigUser {
  readonly token?: string;
  readonly tokenFile?: string;
  readonly username?: string;
  readonly password?: string;
  readonly "client-certificate"?: string;
  readonly "client-certificate-data"?: string;
  readonly "client-key"?: string;
  readonly "client-key-data"?: string;
  readonly as?: string;
  readonly "as-uid"?: string;
  readonly "as-groups"?: readonly string[] | null;
  readonly "as-user-extra"?: Readonly<Record<string, readonly string[]>> | null;
  readonly exec?: ExecSection | null;
  readonly "auth-provider"?: {
    readonly name?: string;
    readonly config?: Readonly<Record<string, string>> | null;
  };
}

export interface Kubeconfig {
  readonly "current-context"?: string;
  readonly contexts?: readonly ({ name: string; context?: KubeconfigContext } | null)[];
  readonly clusters?: readonly ({ name: string; cluster?: KubeconfigCluster } | null)[];
  readonly users?: readonly ({ name: string; user?: KubeconfigUser } | null)[];
}

/** A part of a kubeconfig, and the file that contains it. */
export interface Found<T> {
  readonly path: string;
  readonly value: T;
}

export interface ChosenContext {
  readonly name: string;
  /** The context and the file, for messages. */
  readonly where: string;
  readonly context: KubeconfigContext;
  readonly cluster: Found<KubeconfigCluster>;
  readonly user: Found<KubeconfigUser>;
}

/**
 * The cluster and user of a context, by default of the current one. If several files define something, the first one
 * counts. Missing and empty files are ignored. Throws `KubeConfigError`.
 */
export function chooseContext(paths: readonly string[], wanted: string | undefined): ChosenContext {
  const files = parseFiles(paths);
  const all = files.map(({ path }) => path).join(" and ");
  const name = wanted ?? files.map(({ value }) => value["current-context"]).find(Boolean);
  if (!name)
    throw new KubeConfigError(`kubeconfig ${all} has no current-context: set one in the file`);
  const { path, value } = named(files, "contexts", name, `context of kubeconfig ${all}`);
  const where = `context "${name}" of kubeconfig ${path}`;
  const context = givenIn(value.context);
  const cluster = named(files, "clusters", context.cluster ?? "", `cluster in ${where}`);
  // Without TLS kubectl needs no user, so it does not miss one.
  const isPlain = !/^https:/i.test(cluster.value.cluster?.server ?? "");
  const userName = context.user ?? "";
  const hasUser =
    userName !== "" &&
    (!isPlain || entriesOf(files, "users").some(({ value: each }) => each.name === userName));
  const user: Found<{ user?: KubeconfigUser }> = hasUser
    ? named(files, "users", userName, `user in ${where}`)
    : { path, value: {} };
  return {
    name,
    where,
    context,
    cluster: { path: cluster.path, value: withBooleans(givenIn(cluster.value.cluster)) },
    user: { path: user.path, value: givenIn(user.value.user) },
  };
}

/** For Go a field that is null or empty is absent. */
function givenIn<T extends object>(section: T | undefined): T {
  const given = Object.entries(section ?? {}).filter(([, value]) => value !== null && value !== "");
  return Object.fromEntries(given) as T;
}

/** kubectl reads YAML 1.1, which has more words for true. */
function withBooleans(cluster: KubeconfigCluster): KubeconfigCluster {
  const fields = (["insecure-skip-tls-verify", "disable-compression"] as const)
    .filter((field) => field in cluster)
    .map((field) => [field, /^(?:true|y|yes|on)$/i.test(String(cluster[field]))] as const);
  return { ...cluster, ...Object.fromEntries(fields) };
}

/** A pipe, as in `--kubeconfig <(command)`, can be read only once. */
const textsOfPipes = new Map<string, string>();

/** A file that is there but cannot be read is an error, as the next one may name another cluster. */
function parseFiles(paths: readonly string[]): Found<Kubeconfig>[] {
  const there = [...new Set(paths)].filter((path) => existsSync(path));
  const files = (there.length > 0 ? there : paths.slice(0, 1)).map((path) => {
    const text = textsOfPipes.get(path) ?? readKubeconfig(path);
    if (!statSync(path).isFile()) textsOfPipes.set(path, text);
    return { path, value: parseKubeconfig(text, path) };
  });
  if (files.some(({ value }) => value !== nothing)) return files;
  const path = files[0]?.path;
  throw new KubeConfigError(`kubeconfig ${path} is empty: write clusters, users and contexts`);
}

const nothing: Kubeconfig = {};

/** The parser's memory grows with the values, not with their length. A context with its cluster and user has about 20 lines. */
const maxSeparators = 100_000;
const maxWords = 1_000_000;
/** Each word or sign may be a fault, for which the parser keeps an error with its stack. */
const heapPerWord = 2500;
/** The parser builds a quoted text character by character. */
const heapPerByte = 64;

function refuseDense(text: string, path: string): void {
  const words = Math.min(maxWords, Math.floor(heapBytes() / heapPerWord));
  for (const [pattern, limit, what, more] of [
    [/[\n,]/g, maxSeparators, "lines and commas", ""],
    [/[^\s[\]{},"']+|[\S\n]/g, words, "words and signs", words < maxWords ? `; ${moreMemory}` : ""],
  ] as const) {
    if (text.matchAll(pattern).drop(limit).next().done) continue;
    const size = `more than ${limit} ${what}, which is the limit`;
    throw new KubeConfigError(
      `kubeconfig ${path} has ${size}: ${inputLimits.kubeconfig.fix}${more}`,
    );
  }
}

/** Like kubectl it reads the first document, with `<<`, and the last of two equal keys. Throws `KubeConfigError`. */
export function parseKubeconfig(text: string, path: string): Kubeconfig {
  const refuse = (where: string): never => {
    throw new KubeConfigError(`kubeconfig ${path} is not valid YAML: ${where}`);
  };
  refuseDense(text, path);
  const deep = findDeepNesting(text);
  if (deep !== undefined)
    refuse(`it is nested too deeply; correct line ${text.slice(0, deep).split("\n").length}`);
  // The parser's messages are left out, because they may contain a token.
  const options = { merge: true, uniqueKeys: false, strict: false, logLevel: "silent" } as const;
  const lineCounter = new LineCounter();
  let document: Document;
  try {
    document = parseDocument(text, { ...options, lineCounter, prettyErrors: false });
  } catch {
    return refuse("it is nested too deeply; correct the brackets and the indentation");
  }
  const at = document.errors[0] && lineCounter.linePos(document.errors[0].pos[0]);
  if (at !== undefined) refuse(`correct line ${at.line}, column ${at.col}`);
  let value: unknown;
  try {
    value = document.toJS({ maxAliasCount: 10_000 }) ?? nothing;
  } catch {
    refuse("an alias has no anchor");
  }
  if (typeof value === "object") return value as Kubeconfig;
  throw new KubeConfigError(`${path} is no kubeconfig: write clusters, users and contexts`);
}

type ListKey = "contexts" | "clusters" | "users";
type Entry<Key extends ListKey> = NonNullable<NonNullable<Kubeconfig[Key]>[number]>;

function entriesOf<Key extends ListKey>(
  files: readonly Found<Kubeconfig>[],
  key: Key,
): Found<Entry<Key>>[] {
  return files.flatMap(({ path, value }) => {
    const list: unknown = value[key];
    const some = Array.isArray(list) ? (list as (Entry<Key> | null)[]) : [];
    return some.flatMap((entry) => (entry === null ? [] : { path, value: entry }));
  });
}

function named<Key extends ListKey>(
  files: readonly Found<Kubeconfig>[],
  key: Key,
  name: string,
  what: string,
): Found<Entry<Key>> {
  const entries = entriesOf(files, key);
  const found = entries.find((entry) => entry.value.name === name);
  if (found !== undefined) return found;
  const known = entries.map((entry) => entry.value.name).join(", ") || "none";
  throw new KubeConfigError(`no ${what} is named "${name}" (there are: ${known})`);
}

/**
 * The value of a field: the text in `field-data` (base64), else that of the file whose path is in `field`, which is
 * read again when it is renewed. Undefined if both are absent or empty.
 */
export function fileOrData<Field extends string>(
  { path, value }: Found<{ readonly [key in Field | `${Field}-data`]?: string }>,
  field: Field,
  where: string,
): Renewed<string | undefined> | undefined {
  const data: string | undefined = value[`${field}-data`];
  if (data) {
    const text = Buffer.from(data, "base64").toString("utf8");
    return () => text;
  }
  const file: string | undefined = value[field];
  if (!file) return undefined;
  const place = resolve(dirname(path), file);
  readOrRefuse(place, `the ${field} of ${where}`);
  const read = renewedFiles({ text: place });
  return (options) => read(options).text;
}

export function readKubeconfig(path: string): string {
  return readOrRefuse(path, "the kubeconfig", withinMemory(inputLimits.kubeconfig, heapPerByte));
}

export function readOrRefuse(
  path: string,
  what: string,
  limit: InputLimit = inputLimits.credential,
): string {
  try {
    const bytes = readBounded(path, limit);
    return textOfBytes(bytes) ?? bytes.toString();
  } catch (cause) {
    if (cause instanceof InputLimitError)
      throw new KubeConfigError(`cannot read ${what}: ${cause.message}`, { cause });
    const why = cause instanceof Error && "code" in cause ? String(cause.code) : String(cause);
    throw new KubeConfigError(
      `cannot read ${what}, file ${path} (${why}): check the path and its permissions`,
      { cause },
    );
  }
}
