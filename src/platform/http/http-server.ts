/** Pages over plain HTTP: metrics as v0.9.5 serves them (LC-42), and health (MET-2). */

import type { AddressInfo, Socket } from "node:net";
import type { Metrics } from "../metrics/index.ts";
import { http } from "./node-http.ts";

export interface HttpServer {
  readonly port: number;
  close(): Promise<void>;
}

export interface PlainPages {
  /** The purpose of the server and its flag, for messages. */
  readonly name: string;
  readonly flag: string;
  /** The address to listen on; absent or empty: all addresses. */
  readonly host?: string;
  readonly port: number;
  /** Returns the page for a path without its query; undefined if there is none. */
  readonly page: (path: string, asked: Asked) => Page | undefined | Promise<Page>;
}

export interface Asked {
  readonly query: URLSearchParams;
  /** Whether the client runs on this machine, or in this pod. */
  readonly isLocal: boolean;
  /** A POST over loopback that no web page has made. The API server's proxy, which tenants can aim, never uses loopback. */
  readonly isCommand: boolean;
}

export interface Page {
  /** Default: 200. */
  readonly status?: number;
  readonly text: string;
  readonly contentType: string;
}

const plainText = "text/plain; charset=utf-8";
const noPage: Page = { status: 404, text: "404: no such page\n", contentType: plainText };
const onlyHere: Page = {
  status: 403,
  text: "403: this page is shown on its own node only; use metallb status, or see the speaker's flag --remote-pages\n",
  contentType: plainText,
};

/** Rejects with a message that names the address if the server cannot listen there. */
export async function servePlain(pages: PlainPages): Promise<HttpServer> {
  const { name, flag, host, port } = pages;
  const server = http.createServer((request, response) => {
    const [path = "", query] = (request.url ?? "").split("?", 2);
    const { socket, method, headers } = request;
    const isCommand = method === "POST" && headers.origin === undefined && isLoopback(socket);
    const asked = { query: new URLSearchParams(query), isLocal: isLocal(socket), isCommand };
    void Promise.resolve(pages.page(path, asked))
      .then((page = noPage) => {
        response.writeHead(page.status ?? 200, { "content-type": page.contentType });
        response.end(page.text);
      })
      .catch((error: unknown) => response.writeHead(500).end(`${String(error)}\n`));
  });
  server.keepAliveTimeout = 60_000;
  await new Promise<void>((listening, refused) => {
    server.once("error", (cause) => {
      const why = "code" in cause ? String(cause.code) : cause.message;
      const text = `cannot serve ${name} on ${host || "all addresses"}, port ${port} (${why}): choose another ${flag} or stop the program that uses it`;
      refused(new Error(text, { cause }));
    });
    server.listen({ port, ...(host ? { host } : {}) }, listening);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((closed) => {
        server.close(() => closed());
        server.closeAllConnections();
      }),
  };
}

type Address = Pick<PlainPages, "host" | "port">;

/** Further pages by path, as JSON. The value may be a promise. */
export type JsonEndpoints = Readonly<Record<string, () => unknown>>;

/** Returns why the program cannot serve now; undefined if it is ready. */
export type Unreadiness = () => string | undefined;

/** LC-42: `/metrics` and the health pages without authentication, and the further pages, of which other hosts get `remotePaths`. */
export function serveMetrics(
  metrics: Metrics,
  { remotePaths = [], ...address }: Address & { readonly remotePaths?: readonly string[] },
  more: JsonEndpoints = {},
  whyUnready?: Unreadiness,
): Promise<HttpServer> {
  // The port is open to the LAN and to all pods, which may read only metrics and health.
  const page: PlainPages["page"] = (path, asked) => {
    if (path === "/metrics") {
      // The probe of manifests/metallb.yaml, which MetalLB's speaker must pass too (INS-11).
      const isProbe = whyUnready !== undefined && asked.query.has("readyz");
      return isProbe ? healthPage("/readyz", whyUnready, asked) : metrics.expose();
    }
    if (!Object.hasOwn(more, path)) return whyUnready && healthPage(path, whyUnready, asked);
    return asked.isLocal || remotePaths.includes(path) ? jsonPage(more, path) : onlyHere;
  };
  return servePlain({ ...address, name: "metrics", flag: "--port", page });
}

/** The paths of Kubernetes' health pages: one check, all checks of a kind, and the only check by its name. */
const healthPaths = /^\/(?:healthz(?:\/(?:healthz)?)?|readyz(?:\/(?:readyz)?)?)$/;

/** MET-2: a process that answers is alive. It is ready unless `whyUnready` has a reason. */
export function serveHealth(
  address: Address,
  more: JsonEndpoints = {},
  whyUnready: Unreadiness = () => undefined,
): Promise<HttpServer> {
  const page: PlainPages["page"] = (path, asked) =>
    healthPage(path, whyUnready, asked) ?? jsonPage(more, path);
  return servePlain({ ...address, name: "health", flag: "--health-probe-port", page });
}

/** The reason may quote the configuration, so other machines do not get it. */
export function healthPage(path: string, whyUnready: Unreadiness, asked: Asked): Page | undefined {
  if (!healthPaths.test(path)) return undefined;
  const why = path.startsWith("/readyz") ? whyUnready() : undefined;
  if (why === undefined) return { text: "ok", contentType: plainText };
  const text = `not ready: ${asked.isLocal ? why : "see the log, or run metallb status"}\n`;
  return { status: 503, text, contentType: plainText };
}

/** Whether the connection comes from the same address of this machine, or over loopback. */
function isLocal(socket: Socket): boolean {
  return socket.remoteAddress === socket.localAddress || isLoopback(socket);
}

function isLoopback({ remoteAddress = "" }: Socket): boolean {
  return /^(?:::ffff:)?127\.|^::1$/.test(remoteAddress);
}

function jsonPage(pages: JsonEndpoints, path: string): Promise<Page> | undefined {
  const content = Object.hasOwn(pages, path) ? pages[path] : undefined;
  return content && asJson(content);
}

export async function asJson(content: () => unknown): Promise<Page> {
  const text = `${JSON.stringify(await content(), undefined, 2)}\n`;
  return { text, contentType: "application/json" };
}
