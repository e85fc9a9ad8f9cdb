/**
 * Gets credentials from a program that the kubeconfig names (client.authentication.k8s.io), as clouds and SSO use it.
 */

import { spawnSync } from "node:child_process";
import { basename, dirname, resolve } from "node:path";
import { tryParseJson } from "../../base/index.ts";
import { InputLimitError, inputLimits, programCall } from "../process/index.ts";
import type { Renewed } from "./renewed-file.ts";

/** The `exec` section of a kubeconfig's user. */
export interface ExecSection {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value?: string | null }[] | null;
  readonly installHint?: string;
  readonly provideClusterInfo?: boolean;
  readonly interactiveMode?: string;
}

export interface ExecContext {
  /** The path of the kubeconfig. A relative command is relative to its directory. */
  readonly path: string;
  /** The context and the file, for messages. */
  readonly where: string;
  /** The description of the cluster for the program, if the kubeconfig requests that. */
  readonly cluster: Readonly<Record<string, unknown>>;
  /** Whether a user at a terminal can answer requests of the program. */
  readonly hasTerminal: boolean;
}

export interface ExecCredential {
  readonly token?: Renewed<string | undefined>;
  readonly identity?: Renewed<{ readonly cert: string; readonly key: string }>;
}

interface CredentialStatus {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

const versions = [
  "client.authentication.k8s.io/v1",
  "client.authentication.k8s.io/v1beta1",
] as const;
const longestAnswerMs = 60_000;
/** A token is renewed shortly before it expires, so that it does not expire during a request. */
const renewAheadMs = 10_000;

/**
 * Runs the program now, and again when its credentials expire or `renew` requests it. The event loop waits for the
 * program, because this is used by command lines only. Error messages never contain its output. Throws an `Error` with
 * the fix.
 */
export function execCredential(section: ExecSection, context: ExecContext): ExecCredential {
  let status = runPlugin(section, context);
  const current = ({ renew = false } = {}): CredentialStatus => {
    if (renew || isEnding(status)) status = renewed() ?? status;
    return status;
  };
  /** If the program fails later, its last credentials stay in use, and the API server's refusal shows the problem. */
  const renewed = (): CredentialStatus | undefined => {
    try {
      return runPlugin(section, context);
    } catch {
      return undefined;
    }
  };
  return {
    ...(status.token && { token: (options) => current(options).token }),
    ...(status.clientCertificateData && {
      identity: (options) => {
        const { clientCertificateData: cert = "", clientKeyData: key = "" } = current(options);
        return { cert, key };
      },
    }),
  };
}

function isEnding({ expirationTimestamp }: CredentialStatus): boolean {
  const endMs = expirationTimestamp === undefined ? NaN : Date.parse(expirationTimestamp);
  // Go writes the year 1 for no time.
  return endMs > 0 && endMs - Date.now() < renewAheadMs;
}

function runPlugin(section: ExecSection, context: ExecContext): CredentialStatus {
  const { where } = context;
  const { command = "", args, installHint } = section;
  if (command === "") throw new Error(`the exec plugin of ${where} has no command: name a program`);
  const apiVersion = checkVersion(section, where);
  const interactive = checkTerminal(section, context);
  const spec = { interactive, ...(section.provideClusterInfo && { cluster: context.cluster }) };
  const request = JSON.stringify({ kind: "ExecCredential", apiVersion, spec });
  const path = basename(command) === command ? command : resolve(dirname(context.path), command);
  const env = { ...process.env, ...environmentOf(section), KUBERNETES_EXEC_INFO: request };
  const call = programCall(path, args ?? [], env);
  const run = spawnSync(call.program, call.args, {
    ...call.options,
    encoding: "utf8",
    maxBuffer: inputLimits.programOutput.bytes,
    env,
    stdio: [interactive ? "inherit" : "ignore", "pipe", "inherit"],
    // A user at a terminal may be signing in with a browser, and can press Ctrl-C.
    ...(!context.hasTerminal && { timeout: longestAnswerMs }),
  });
  if (run.error === undefined && run.status === 0) {
    return readStatus(run.stdout, apiVersion) ?? refuseAnswer(command, where, apiVersion);
  }
  throw failureOf(`the exec plugin "${command}" of ${where}`, whyOf(run), installHint);
}

function failureOf(plugin: string, why: string, installHint: string | undefined): Error {
  if (why === "ENOBUFS")
    return new InputLimitError(`the output of ${plugin}`, undefined, inputLimits.programOutput);
  return new Error(
    `${plugin} failed (${why}): ${installHint ?? "run it by hand to see what is wrong"}`,
  );
}

function environmentOf({ env }: ExecSection): Record<string, string> {
  return Object.fromEntries((env ?? []).map(({ name, value }) => [name, value ?? ""]));
}

function checkVersion({ apiVersion = "" }: ExecSection, where: string): string {
  if (versions.some((known) => known === apiVersion)) return apiVersion;
  const fix = `use ${versions.join(" or ")}`;
  throw new Error(`the exec plugin of ${where} has apiVersion "${apiVersion}": ${fix}`);
}

/** Whether the program may ask the user questions. */
function checkTerminal(section: ExecSection, { hasTerminal, where }: ExecContext): boolean {
  const { command, interactiveMode = "IfAvailable" } = section;
  if (interactiveMode === "Always" && !hasTerminal) {
    const fix = "run this in a terminal, or sign in first";
    throw new Error(`the exec plugin "${command}" of ${where} asks questions: ${fix}`);
  }
  return hasTerminal && interactiveMode !== "Never";
}

function whyOf({ error, status }: { error?: Error; status: number | null }): string {
  if (error !== undefined) return "code" in error ? String(error.code) : error.message;
  return status === null ? "killed" : `exit status ${status}`;
}

function readStatus(text: string, apiVersion: string): CredentialStatus | undefined {
  const answer = tryParseJson(text) as { apiVersion?: string; status?: CredentialStatus } | null;
  const status = answer?.apiVersion === apiVersion ? answer.status : undefined;
  const isUsable = status?.token || (status?.clientCertificateData && status.clientKeyData);
  return isUsable ? status : undefined;
}

function refuseAnswer(command: string, where: string, apiVersion: string): never {
  throw new Error(
    `the exec plugin "${command}" of ${where} did not answer with an ExecCredential of ${apiVersion} that has a token, or a certificate and its key: update it`,
  );
}
