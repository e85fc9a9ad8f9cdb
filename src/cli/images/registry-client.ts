/** A client of the OCI distribution API, with basic and token authentication. Its errors name the registry and the fix. */
import { setTimeout as pause } from "node:timers/promises";
import { backOffMs, tryParseJson } from "../../base/index.ts";
import { shortenedTo } from "../../model/kube/user-text.ts";
import { InputLimitError } from "../../platform/process/index.ts";
import { proxyOf } from "../../platform/kube/server-proxy.ts";
import { UnreadableError } from "../terminal/verb-program.ts";
import { type HttpRequest, type HttpResponse, type HttpSettings, send } from "./registry-http.ts";
import type { Login } from "./registry-login.ts";
import { indexType } from "./release-images.ts";

export interface RegistryClientOptions extends HttpSettings {
  readonly host: string;
  readonly isPlain: boolean;
  /** What a token must allow, such as `repository:team/speaker:pull`. */
  readonly scopes: readonly string[];
  /** Called when the registry asks for a login. */
  readonly login: () => Login | undefined;
}

export class RegistryError extends UnreadableError {
  /** `denied`: the login is missing or wrong. `forbidden`: it has been accepted, and is not enough. */
  readonly kind: "passing" | "denied" | "forbidden" | "no-tls" | "other";

  constructor(kind: RegistryError["kind"], message: string) {
    super(message);
    this.kind = kind;
  }
}

const manifestTypes = [
  indexType,
  "application/vnd.oci.image.manifest.v1+json",
  "application/vnd.docker.distribution.manifest.list.v2+json",
  "application/vnd.docker.distribution.manifest.v2+json",
].join(", ");
const maxAttempts = 5;
const maxRedirects = 5;

type Body = NonNullable<HttpRequest["body"]>;

export function bufferBody(bytes: Buffer): Body {
  return { size: bytes.length, bytes: () => [bytes] };
}

export class RegistryClient {
  readonly #options: RegistryClientOptions;
  readonly #base: URL;
  #authorization: string | undefined;

  constructor(options: RegistryClientOptions) {
    this.#options = options;
    const host = options.host === "docker.io" ? "registry-1.docker.io" : options.host;
    this.#base = new URL(`${options.isPlain ? "http" : "https"}://${host}/v2/`);
  }

  /** Undefined if there is none. With HEAD its text is empty, and registries count no pull. */
  manifest(method: "GET" | "HEAD", repository: string, tag: string): Promise<string | undefined> {
    const url = new URL(`${repository}/manifests/${tag}`, this.#base);
    return retried(async () => {
      const response = await this.#call({ method, url, headers: { accept: manifestTypes } }, 404);
      return response.status === 404 ? undefined : response.text;
    });
  }

  hasBlob(repository: string, digest: string): Promise<boolean> {
    const url = new URL(`${repository}/blobs/${digest}`, this.#base);
    return retried(async () => (await this.#call({ method: "HEAD", url }, 404)).status !== 404);
  }

  /** In one stream, which all registries take. If the repository `from` has the blob, most registries need no bytes. */
  putBlob(repository: string, digest: string, body: Body, from?: string): Promise<void> {
    const start = new URL(`${repository}/blobs/uploads/`, this.#base);
    if (from !== undefined) start.search = new URLSearchParams({ mount: digest, from }).toString();
    return retried(async () => {
      const begun = await this.#call({ method: "POST", url: start, body: bufferBody(Buffer.of()) });
      if (begun.status === 201) return;
      const url = this.#target(begun.headers.location, start);
      url.search += `${url.search === "" ? "" : "&"}digest=${encodeURIComponent(digest)}`;
      const headers = { "content-type": "application/octet-stream" };
      await this.#call({ method: "PUT", url, headers, body });
    });
  }

  async putManifest(repository: string, name: string, type: string, body: Body): Promise<void> {
    const url = new URL(`${repository}/manifests/${name}`, this.#base);
    await retried(() =>
      this.#call({ method: "PUT", url, headers: { "content-type": type }, body }),
    );
  }

  /** Follows redirects, and logs in. Only the registry's own origin gets the login, or may ask for it. */
  async #call(first: HttpRequest, alsoAccepted?: number): Promise<HttpResponse> {
    let [request, hasLoggedIn] = [first, false];
    for (let redirects = 0; redirects <= maxRedirects;) {
      const isOwn = request.url.origin === this.#base.origin;
      const authorization = isOwn ? this.#authorization : undefined;
      const headers = { ...request.headers, ...(authorization && { authorization }) };
      const response = await this.#send({ ...request, headers });
      const { status } = response;
      if ((status >= 200 && status < 300) || status === alsoAccepted) return response;
      if (status === 401 && isOwn && !hasLoggedIn) {
        this.#authorization = await this.#logIn(response);
        hasLoggedIn = true;
      } else if ([301, 302, 303, 307, 308].includes(status)) {
        request = { ...request, url: this.#target(response.headers.location, request.url) };
        redirects++;
      } else {
        throw this.#refusal(request, response, authorization?.startsWith("Bearer "));
      }
    }
    throw this.#error("other", "redirects in a circle: check the proxy in front of it");
  }

  #target(location: string | undefined, from: URL): URL {
    const url = location && URL.canParse(location, from.href) ? new URL(location, from) : undefined;
    if (url?.protocol === "https:" || url?.protocol === this.#base.protocol) return url;
    const fix = "if a proxy is in front of it, let that set X-Forwarded-Proto";
    throw this.#error("other", `refers to a place that is not HTTPS: ${fix}`);
  }

  async #logIn(challenge: HttpResponse): Promise<string | undefined> {
    const header = challenge.headers["www-authenticate"] ?? "";
    const login = this.#options.login();
    if (!/^bearer\b/i.test(header)) return basicOf(login);
    const parameter = (name: string): string | undefined =>
      new RegExp(`\\b${name}=(?:"([^"]*)"|([^\\s,]*))`, "i").exec(header)?.slice(1).join("");
    const url = this.#target(parameter("realm"), this.#base);
    const request = tokenRequest(url, parameter("service"), this.#options.scopes, login);
    const response = await this.#send(request);
    if (response.status !== 200) throw this.#refusal(request, response);
    const answer = (tryParseJson(response.text) ?? {}) as Record<string, unknown>;
    const token = answer["token"] || answer["access_token"];
    if (typeof token === "string" && /^[ -~]+$/.test(token)) return `Bearer ${token}`;
    throw this.#error("other", `has a token service at ${url.host} that gives no token`);
  }

  async #send(request: HttpRequest): Promise<HttpResponse> {
    let response: HttpResponse;
    try {
      response = await send(request, this.#options);
    } catch (error) {
      if (error instanceof InputLimitError) throw error;
      throw this.#unreached(request, error as NodeJS.ErrnoException);
    }
    const proxy = request.url.protocol === "http:" && proxyOf(request.url.href, this.#options.env);
    if (!proxy || !isFromProxy(response)) return response;
    const { status } = response;
    const fix =
      status === 407
        ? "correct the user and password in HTTP_PROXY"
        : "let the proxy allow it, or add it to NO_PROXY";
    const problem = `cannot be reached, as the proxy ${new URL(proxy).host} answers HTTP ${status}`;
    throw this.#error(status >= 500 ? "passing" : "other", `${problem}: ${fix}`);
  }

  #unreached(
    request: HttpRequest,
    { code = "no answer", message }: NodeJS.ErrnoException,
  ): RegistryError {
    const at = request.url.host === this.#base.host ? "" : ` at ${request.url.host}`;
    if (code === "EPROTO" || /WRONG_VERSION|PACKET_LENGTH/.test(code)) {
      return this.#error("no-tls", `does not speak TLS${at}: give --plain-http if it has none`);
    }
    if (/CERT|SIGNATURE/.test(code)) {
      const fix = "check its name, or give its CA with --registry-ca FILE";
      return this.#error("other", `has a certificate${at} that is not trusted (${code}): ${fix}`);
    }
    const isCut = ["ECONNRESET", "EPIPE", "EAI_AGAIN"].includes(code);
    const kind = isCut || request.body !== undefined ? "passing" : "other";
    const fix = "check its name and port, and HTTPS_PROXY";
    const why = code === "ERR_PROXY" ? message : code;
    return this.#error(kind, `cannot be reached${at} (${why}): ${fix}`);
  }

  #refusal(
    { method, url }: HttpRequest,
    { status, text }: HttpResponse,
    hasToken?: boolean,
  ): RegistryError {
    const { errors } = (tryParseJson(text) ?? {}) as { errors?: { message?: unknown }[] };
    const message = errors?.[0]?.message;
    const said = `HTTP ${status}${typeof message === "string" ? `, ${shortenedTo(200, message)}` : ""}`;
    if (status === 401 || status === 403)
      return this.#denial(said, hasToken === true || status === 403);
    const what = `answers ${method} ${url.pathname} with ${said}`;
    if (status >= 500 || status === 429 || status === 408) {
      return this.#error("passing", `${what}: run this again later; what has arrived is kept`);
    }
    const fix =
      status === 413
        ? "let the proxy in front of it accept bodies of 100 MB"
        : "check that this is a registry, and that the project of the path exists";
    return this.#error("other", `${what}: ${fix}`);
  }

  #denial(said: string, isAccepted: boolean): RegistryError {
    const { host, login } = this.#options;
    const { user = "", source } = login() ?? {};
    const logIn = `run \`docker login ${host}\` or \`podman login ${host}\`, or set METALLB_REGISTRY_USER and METALLB_REGISTRY_PASSWORD`;
    if (source === undefined) return this.#error("denied", `needs a login (${said}): ${logIn}`);
    const fix = `check that it has rights to this path, or ${logIn}`;
    const whose = `the login ${user && `of ${user} `}from ${source}`;
    return this.#error(isAccepted ? "forbidden" : "denied", `refuses ${whose} (${said}): ${fix}`);
  }

  #error(kind: RegistryError["kind"], problem: string): RegistryError {
    return new RegistryError(kind, `the registry ${this.#options.host} ${problem}`);
  }
}

/** A proxy that forwards plain HTTP answers in the registry's place, but not in its form. */
function isFromProxy({ status, headers }: HttpResponse): boolean {
  const isOfRegistry =
    "docker-distribution-api-version" in headers ||
    "www-authenticate" in headers ||
    (headers["content-type"] ?? "").includes("json");
  return status === 407 || ([403, 502, 503, 504].includes(status) && !isOfRegistry);
}

function basicOf(login: Login | undefined): string | undefined {
  if (login?.user === undefined) return undefined;
  return `Basic ${Buffer.from(`${login.user}:${login.secret}`).toString("base64")}`;
}

/** An identity token is exchanged by OAuth 2, a password by a GET. */
function tokenRequest(
  realm: URL,
  service: string | undefined,
  scopes: readonly string[],
  login: Login | undefined,
): HttpRequest {
  const basic = basicOf(login);
  const url = new URL(realm);
  if (login !== undefined && basic === undefined) {
    const form = new URLSearchParams({
      grant_type: "refresh_token",
      refresh_token: login.secret,
      client_id: "metallb-ts",
      service: service ?? "",
      scope: scopes.join(" "),
    });
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    return { method: "POST", url, headers, body: bufferBody(Buffer.from(form.toString())) };
  }
  if (service !== undefined) url.searchParams.set("service", service);
  for (const scope of scopes) url.searchParams.append("scope", scope);
  return { method: "GET", url, ...(basic && { headers: { authorization: basic } }) };
}

async function retried<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let failures = 0; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      const mayPass = error instanceof RegistryError && error.kind === "passing";
      if (!mayPass || failures + 1 === maxAttempts) throw error;
      await pause(backOffMs({ firstMs: 250, maxMs: 4000 }, failures));
    }
  }
}
