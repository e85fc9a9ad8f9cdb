/** One HTTP request to a registry, its token service or its storage. */
import { readdirSync } from "node:fs";
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import tls from "node:tls";
import { http, https } from "../../platform/http/node-http.ts";
import { agentThrough } from "../../platform/kube/proxy-tunnel.ts";
import { proxyOf } from "../../platform/kube/server-proxy.ts";
import { systemAuthorities } from "../../platform/kube/trusted-authorities.ts";
import {
  collectBounded,
  homeDirectory,
  InputLimitError,
  inputLimits,
  readCredentialIfThere,
} from "../../platform/process/index.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  /** `bytes` is called again for each attempt. */
  readonly body?: {
    readonly size: number;
    readonly bytes: () => AsyncIterable<Buffer> | Iterable<Buffer>;
  };
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface HttpSettings {
  readonly env: NodeJS.ProcessEnv;
  /** Called for HTTPS. It takes 0.1 s, so keep the result. */
  readonly secureContext: () => tls.SecureContext;
}

/** The registry may take long to store a layer that it has received. */
const longestSilenceMs = { question: 20_000, upload: 120_000 };

/** Rejects with the error of the connection, or with `InputLimitError`. */
export async function send(request: HttpRequest, settings: HttpSettings): Promise<HttpResponse> {
  const { method, url, body } = request;
  const proxy = proxyOf(url.href, settings.env);
  const isTls = url.protocol === "https:";
  const toProxy = proxy?.startsWith("https:") ? { secureContext: settings.secureContext() } : {};
  const agent = proxy !== undefined && agentThrough({ proxy, tls: toProxy }, isTls, {});
  const outgoing = (isTls ? https : http).request(url, {
    method,
    headers: {
      "user-agent": "metallb-ts",
      ...request.headers,
      ...(body && { "content-length": body.size }),
    },
    ...(isTls && { secureContext: settings.secureContext() }),
    agent,
  });
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const silence = setTimeout(
    () => reject(Object.assign(new Error("no answer"), { code: "ETIMEDOUT" })),
    longestSilenceMs[body ? "upload" : "question"],
  );
  outgoing
    .on("error", reject)
    .on("response", (response) => read(response, url).then(resolve, reject));
  const sending = async function* (): AsyncGenerator<Buffer> {
    for await (const bytes of body?.bytes() ?? []) {
      silence.refresh();
      yield bytes;
    }
  };
  // A server may refuse before it has read the body. Its response counts then, so errors are left to the request.
  pipeline(sending, outgoing).catch(() => undefined);
  try {
    return await promise;
  } finally {
    clearTimeout(silence);
    outgoing.destroy();
    if (agent) agent.destroy();
  }
}

async function read(response: IncomingMessage, { origin }: URL): Promise<HttpResponse> {
  const bytes = await collectBounded(response, `the response of ${origin}`, inputLimits.imageIndex);
  const { statusCode: status = 0, headers } = response;
  return { status, headers, text: bytes.toString() };
}

/** The certificates that the user has for this registry: by `--registry-ca`, or in `certs.d` of Docker and Podman. */
export function privateAuthorities(
  host: string,
  given: string | undefined,
  env: NodeJS.ProcessEnv,
): string[] {
  if (given !== undefined) {
    const text = readCredentialIfThere(given);
    if (text?.includes("-----BEGIN CERTIFICATE-----")) return [text];
    throw new UnreadableError(`--registry-ca ${given} is no readable file with a PEM certificate`);
  }
  const home = homeDirectory(env);
  const tools = [join(home, ".docker"), join(home, ".config/containers")];
  return [...tools, "/etc/docker", "/etc/containers"].flatMap((tool) => {
    const directory = join(tool, "certs.d", host);
    try {
      const names = readdirSync(directory).filter((name) => name.endsWith(".crt"));
      return names.flatMap((name) => readCredentialIfThere(join(directory, name)) ?? []);
    } catch (error) {
      if (error instanceof InputLimitError) throw error;
      return [];
    }
  });
}

/** Trusts these and the usual ones. */
export function trusting(own: readonly string[], env: NodeJS.ProcessEnv): tls.SecureContext {
  return tls.createSecureContext({ ca: [...own, ...systemAuthorities(env)] });
}
