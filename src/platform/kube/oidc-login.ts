/** Signs in by `auth-provider: oidc`: takes the kubeconfig's id-token, and renews it there when it has ended (K8S-31). */
import { accessSync, constants, rmSync, truncateSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { stringify } from "yaml";
import { definedOnly, tryParseJson } from "../../base/index.ts";
import { readText } from "./http-call.ts";
import { KubeApiError, whyUnreachable } from "./kube-api-error.ts";
import type { WorkstationAccess } from "./kube-config.ts";
import { KubeTransport } from "./kube-transport.ts";
import {
  type ChosenContext,
  type Kubeconfig,
  parseKubeconfig,
  readKubeconfig,
  readOrRefuse,
} from "./kubeconfig-files.ts";
import { proxyOf } from "./server-proxy.ts";

/** The `config` of the provider. */
type OidcSettings = Readonly<Record<string, string | undefined>>;

interface Surroundings extends Pick<WorkstationAccess, "trusts"> {
  readonly env: NodeJS.ProcessEnv;
}

interface IssuerAnswer {
  readonly status: number;
  readonly fields: Readonly<Record<string, unknown>>;
}

const renewAheadMs = 10_000;
const maxRedirects = 10;
/** kubectl holds the lock only while it writes. One that stays longer was left by a crash. */
const lockTries = 20;
const lockPauseMs = 50;

/** By file and user. A refresh token may be good for one use, so all clients of this process share that. */
const renewals = new Map<string, Promise<string>>();

/** The result gives a token that has not ended, or rejects with a `KubeApiError`. */
export function oidcLogin(chosen: ChosenContext, around: Surroundings): () => Promise<string> {
  const key = `${chosen.user.path}\n${chosen.context.user}`;
  let token = chosen.user.value["auth-provider"]?.config?.["id-token"];
  return async () => {
    if (isCurrent(token)) return token;
    const renewal = renewals.get(key) ?? renew(chosen, around).finally(() => renewals.delete(key));
    renewals.set(key, renewal);
    try {
      return (token = await renewal);
    } catch (error) {
      const message = `cannot renew the id-token of ${chosen.where}: ${(error as Error).message}`;
      throw new KubeApiError(message, { code: "ERR_KUBE_UNAUTHORIZED", status: 401, reason: "" });
    }
  };
}

/** The API server checks the signature. */
function isCurrent(token: string | undefined): token is string {
  const payload = Buffer.from(token?.split(".")[1] ?? "", "base64url").toString();
  const claims = tryParseJson(payload) as { exp?: unknown } | null | undefined;
  return Number(claims?.exp) * 1000 - Date.now() > renewAheadMs;
}

async function renew({ user, context }: ChosenContext, around: Surroundings): Promise<string> {
  const { path } = user;
  const read = (): OidcSettings =>
    settingsIn(parseKubeconfig(readKubeconfig(path), path), context.user);
  // kubectl may have renewed it since this command began.
  const settings = read();
  if (isCurrent(settings["id-token"])) return settings["id-token"];
  for (const field of ["refresh-token", "idp-issuer-url", "client-id"])
    if (!settings[field]) throw new Error(`its auth-provider has no ${field}: sign in again`);
  try {
    accessSync(path, constants.W_OK);
  } catch {
    throw new Error("the new tokens could not be stored: make the file writable");
  }
  const { status, fields } = await redeem(settings, around);
  const tokens = definedOnly({
    "id-token": textOf(fields["id_token"]),
    "refresh-token": textOf(fields["refresh_token"]),
  });
  // Also without an id-token, as the old refresh token may be spent.
  if (status === 200) await whileLocked(path, () => store(path, context.user, tokens));
  // Another program may have been quicker with the same refresh token.
  const stored = read()["id-token"];
  const token = status === 200 ? tokens["id-token"] : isCurrent(stored) ? stored : undefined;
  if (token !== undefined) return token;
  // The rest of the answer may repeat the request.
  const said = /^[a-z_]{1,40}$/.exec(textOf(fields["error"]) ?? "")?.[0] ?? "without an id_token";
  throw new Error(`${settings["idp-issuer-url"]} answers ${status} ${said}: sign in again`);
}

async function redeem(settings: OidcSettings, around: Surroundings): Promise<IssuerAnswer> {
  const { "client-id": id = "", "client-secret": secret = "" } = settings;
  const issuer = settings["idp-issuer-url"]?.replace(/\/$/, "");
  const ask = issuerClient(settings, around);
  const discovery = await ask(`${issuer}/.well-known/openid-configuration`);
  const endpoint = textOf(discovery.fields["token_endpoint"]);
  if (endpoint === undefined) {
    const what = `${issuer} answers ${discovery.status} without a token_endpoint`;
    throw new Error(`${what}: check idp-issuer-url`);
  }
  const grant = { grant_type: "refresh_token", refresh_token: settings["refresh-token"] ?? "" };
  // An issuer takes the client's login either in a header or in the form.
  const login = btoa(`${encodeURIComponent(id)}:${encodeURIComponent(secret)}`);
  const first = await ask(endpoint, grant, { authorization: `Basic ${login}` });
  if (first.status === 200) return first;
  const second = await ask(endpoint, {
    ...grant,
    client_id: id,
    ...(secret && { client_secret: secret }),
  });
  return second.status === 401 ? first : second;
}

/** A GET, which follows redirects, or a POST of `form`. */
function issuerClient(settings: OidcSettings, { env, trusts }: Surroundings) {
  const { "idp-certificate-authority-data": data, "idp-certificate-authority": file } = settings;
  const ca = data
    ? Buffer.from(data, "base64").toString()
    : (file && readOrRefuse(file, "the idp-certificate-authority")) || undefined;
  const askOnce = async (url: URL, form: Record<string, string> | undefined, more: object) => {
    const proxy = proxyOf(url.href, env);
    const place = { server: url.origin, origin: "idp-issuer-url", ...definedOnly({ proxy }) };
    const transport = new KubeTransport({ ...place, trusts, certificates: () => ({ ca }) });
    try {
      const type = form && { "content-type": "application/x-www-form-urlencoded" };
      const answer = await transport.send({
        method: form ? "POST" : "GET",
        path: url.pathname + url.search,
        headers: { accept: "application/json", "user-agent": "metallb-ts", ...type, ...more },
        ...(form && { body: new URLSearchParams(form).toString() }),
      });
      const fields = Object(
        tryParseJson(await readText(answer, url.origin)),
      ) as IssuerAnswer["fields"];
      return { status: answer.statusCode ?? 0, fields, next: answer.headers.location };
    } catch (cause) {
      const fix = "check idp-issuer-url and idp-certificate-authority";
      throw new Error(`cannot reach ${url.origin} (${whyUnreachable(cause)}): ${fix}`, { cause });
    } finally {
      transport.close();
    }
  };
  return async (address: string, form?: Record<string, string>, headers = {}) => {
    let url = new URL(address);
    for (let redirects = 0; ; redirects++) {
      const { next, ...answer } = await askOnce(url, form, headers);
      if (form || next === undefined || redirects === maxRedirects) return answer;
      url = new URL(next, url);
    }
  };
}

/** Takes kubectl's lock. If that cannot be had it writes all the same, or the user would lose the login. */
async function whileLocked(path: string, write: () => void): Promise<void> {
  const lock = `${path}.lock`;
  for (let tries = 0; tries < lockTries; tries++) {
    try {
      writeFileSync(lock, "", { flag: "wx" });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") break;
      await sleep(lockPauseMs);
      continue;
    }
    try {
      return write();
    } finally {
      rmSync(lock, { force: true });
    }
  }
  write();
}

/** Writes in place, so that links, owner and mode stay. Comments stay if replacing the old tokens is enough. */
function store(path: string, user: string | undefined, tokens: OidcSettings): void {
  const before = readKubeconfig(path);
  const wanted = parseKubeconfig(before, path);
  const settings = settingsIn(wanted, user);
  let text = before;
  for (const [field, token = ""] of Object.entries(tokens)) {
    const old = settings[field];
    if (old) text = text.replace(old, () => token);
  }
  Object.assign(settings, tokens);
  if (!means(text, wanted)) {
    const isJson = tryParseJson(before) !== undefined;
    text = isJson
      ? `${JSON.stringify(wanted, undefined, 2)}\n`
      : stringify(wanted, { compat: "yaml-1.1", lineWidth: 0, indentSeq: false });
  }
  // The file is never empty meanwhile.
  writeFileSync(path, text, { flag: "r+" });
  truncateSync(path, Buffer.byteLength(text));
}

function means(text: string, wanted: Kubeconfig): boolean {
  try {
    return isDeepStrictEqual(parseKubeconfig(text, ""), wanted);
  } catch {
    return false;
  }
}

function settingsIn({ users }: Kubeconfig, name: string | undefined): OidcSettings {
  return users?.find((entry) => entry?.name === name)?.user?.["auth-provider"]?.config ?? {};
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}
