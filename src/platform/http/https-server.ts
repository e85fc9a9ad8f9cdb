/**
 * An HTTPS server for clients that are not authenticated. It limits connections, time and memory. A request that it
 * cannot serve gets a short answer in plain text, and no log line.
 */
export { RequestRefused } from "./held-bodies.ts";

import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { Server as TlsServer } from "node:tls";
import { once } from "node:events";
import { type KeyPair, prepareAtFirstCall, type TlsOptions } from "../tls/index.ts";
import type { HttpServer } from "./http-server.ts";
import { HeldBodies, RequestRefused } from "./held-bodies.ts";
import type { Logger } from "../process/index.ts";
import { https } from "./node-http.ts";
import { OpenConnections } from "./open-connections.ts";

export interface HttpsRequest {
  /** The address of the client. */
  readonly source: string;
  readonly method: string;
  /** The path without the query. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  /** Reads the whole body. Rejects with `RequestRefused` if it exceeds the limit of the server. */
  text(): Promise<string>;
}

export interface HttpsAnswer {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
}

export interface HttpsOptions {
  /** The purpose of the server for messages, such as "webhooks". */
  readonly name: string;
  /** Absent: all addresses. */
  readonly host?: string;
  readonly port: number;
  readonly tls: TlsOptions;
  /** A function, because the certificate is created for the first client. */
  readonly certificate: KeyPair | (() => Promise<KeyPair>);
  /** Whether to offer HTTP/2 beside HTTP/1.1 (WH-1). */
  readonly allowsHttp2?: boolean;
  /** The maximum size of a body; default 8 MiB. */
  readonly maxBodyBytes?: number;
  readonly logger: Logger;
  readonly answer: (request: HttpsRequest) => Promise<HttpsAnswer>;
}

export interface HttpsServer extends HttpServer {
  /** Sets the certificate for new connections. Open ones continue. */
  useCertificate(certificate: KeyPair): void;
}

const mebibyte = 1024 * 1024;
const connectionsMax = 128;
/** How much of a refused body is read and dropped, so that the client receives the answer. */
const discardedBytesMax = 64 * mebibyte;
const handshakeMs = 10_000;
const headersMs = 10_000;
const requestMs = 30_000;
const idleMs = 120_000;
const plainText = "text/plain; charset=utf-8";

/** Listens. Rejects with a message that contains the address and the fix. */
export async function serveHttps(options: HttpsOptions): Promise<HttpsServer> {
  const { name, host, port, tls, certificate } = options;
  const bodies = new HeldBodies(options.maxBodyBytes ?? 8 * mebibyte);
  const connections = new OpenConnections(connectionsMax);
  const server = createServer(options, (request, response) => {
    const { socket } = request;
    // A client may send its request slowly on purpose, so such a connection can be closed to make room for others.
    connections.setBusy(socket, () => request.complete);
    response.once("close", () => connections.setBusy(socket, undefined));
    void respond(options, bodies, request, response);
  });
  const useCertificate = (pair: KeyPair): void => server.setSecureContext({ ...tls, ...pair });
  if (typeof certificate === "function") {
    prepareAtFirstCall(server, async () => useCertificate(await certificate()));
  }
  server.on("connection", (socket: Socket) => connections.add(socket));
  server.listen({ port, ...(host ? { host } : {}) });
  try {
    await once(server, "listening");
  } catch (cause) {
    const why = cause instanceof Error && "code" in cause ? String(cause.code) : String(cause);
    const text = `cannot serve ${name} on ${host || "all addresses"}, port ${port} (${why}): choose another port or stop the program that uses it`;
    throw new Error(text, { cause });
  }
  server.on("error", (error) => options.logger.error({ op: name, error, msg: "server failed" }));
  return {
    port: (server.address() as AddressInfo).port,
    useCertificate,
    close: async () => {
      const closed = once(server, "close");
      server.close();
      connections.closeAll();
      await closed;
    },
  };
}

type Listener = (request: IncomingMessage, response: ServerResponse) => void;

function createServer(options: HttpsOptions, listener: Listener): TlsServer {
  const { tls, certificate, allowsHttp2 = false } = options;
  const pair = typeof certificate === "function" ? {} : certificate;
  const common = { ...tls, ...pair, handshakeTimeout: handshakeMs };
  if (!allowsHttp2) {
    const limits = { headersTimeout: headersMs, requestTimeout: requestMs };
    return https.createServer({ ...common, ...limits, keepAliveTimeout: idleMs }, listener);
  }
  const http2 = process.getBuiltinModule("node:http2");
  const server = http2.createSecureServer(
    { ...common, allowHTTP1: true, settings: { maxConcurrentStreams: connectionsMax } },
    // Both versions of HTTP have the same interface here, as trailers and pushes are not used.
    listener as unknown as Parameters<typeof http2.createSecureServer>[1],
  );
  server.setTimeout(idleMs);
  return Object.assign(server, { headersTimeout: headersMs, requestTimeout: requestMs });
}

async function respond(
  { name, logger, answer }: HttpsOptions,
  bodies: HeldBodies,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const body = bodies.of(request);
  const { method = "", url = "", headers } = request;
  const path = url.split("?", 1)[0] as string;
  let result: HttpsAnswer;
  try {
    const source = request.socket.remoteAddress ?? "";
    result = await answer({ source, method, path, headers, text: body.text });
  } catch (error) {
    if (error instanceof RequestRefused) {
      result = { status: error.status, contentType: plainText, text: `${error.message}\n` };
    } else {
      logger.error({ op: name, error, path, msg: "request failed" });
      const text = "internal error: see the log of this program\n";
      result = { status: 500, contentType: plainText, text };
    }
  }
  body.release();
  await discard(request);
  if (response.destroyed) return;
  response.writeHead(result.status, {
    "content-type": result.contentType,
    "x-content-type-options": "nosniff",
  });
  response.end(result.text);
}

/** Reads and drops the rest of the body, up to a limit. An answer before the end of the body often gets lost. */
async function discard(request: IncomingMessage): Promise<void> {
  if (request.readableEnded) return;
  let bytes = 0;
  try {
    for await (const chunk of request) {
      bytes += (chunk as Buffer).length;
      if (bytes > discardedBytesMax) return;
    }
  } catch {
    // The client has closed the connection.
  }
}
