/** Sends HTTP requests to one API server over kept-alive connections, with Node's own client. */

import type { Agent, AgentOptions, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { type ConnectionOptions, createSecureContext } from "node:tls";
import type { Certificates, KubeConnection } from "./kube-config.ts";
import { http, https } from "../http/index.ts";

export interface HttpCall {
  readonly method: string;
  /** The path with the query, as in the request line. */
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: string;
  readonly signal?: AbortSignal | undefined;
  /** The answer has no time limit and may have pauses of any length. */
  readonly isStream?: boolean;
}

const connectTimeoutMs = 10_000;
/** The maximum time without data, for a request that is no stream. */
const requestTimeoutMs = 30_000;
/** The kernel detects a dead connection this long after its last byte, plus ten probes of one second each. */
const keepAliveProbeAfterMs = 15_000;
/** Longer than most pauses between changes, so that the first write after a pause needs no handshake. */
const idleConnectionMs = 60_000;

interface Connector {
  readonly agent: Agent;
  /** The TLS options of each connection. */
  readonly tls: ConnectionOptions;
}

/** Each client has one. Errors are Node's own, with their `code`. */
export class KubeTransport {
  readonly #connection: KubeConnection;
  readonly #server: URL;
  readonly #isTls: boolean;
  readonly #agents = new Set<Agent>();
  #connector: Promise<Connector> | undefined;
  #certificates: Certificates = {};
  #areCertificatesDoubted = false;

  constructor(connection: KubeConnection) {
    this.#connection = connection;
    this.#server = new URL(connection.server);
    this.#isTls = this.#server.protocol === "https:";
  }

  /** Resolves as soon as the headers of the answer have arrived. The caller must read or destroy the body. */
  async send(call: HttpCall): Promise<IncomingMessage> {
    const { method, headers, body, signal } = call;
    const { agent, tls } = await this.#wayNow();
    return new Promise((resolve, reject) => {
      let answer: IncomingMessage | undefined;
      const request = (this.#isTls ? https : http).request({
        ...tls,
        agent,
        // IPv6 addresses have brackets only in a URL.
        host: this.#server.hostname.replace(/^\[(.*)\]$/, "$1"),
        port: this.#server.port,
        path: this.#server.pathname.replace(/\/$/, "") + call.path,
        method,
        headers: body === undefined ? headers : { ...headers, ...lengthOf(body) },
        timeout: connectTimeoutMs,
        ...(signal ? { signal } : {}),
      });
      // With a proxy it may take some time until there is a socket.
      const opening = setTimeout(() => request.destroy(silence(null)), connectTimeoutMs);
      request.on("close", () => clearTimeout(opening));
      request.on("socket", (socket) => {
        clearTimeout(opening);
        const connected = (): void => void socket.setTimeout(requestTimeoutMs);
        if (socket.connecting) socket.once(this.#isTls ? "secureConnect" : "connect", connected);
        else connected();
      });
      request.on("timeout", () => (answer ?? request).destroy(silence(request.socket)));
      request.on("response", (response) => {
        // A stream may be silent. The kernel's probes and the caller's watchdog detect a dead connection.
        if (call.isStream) response.socket.setTimeout(0);
        answer = response;
        resolve(response);
      });
      request.on("error", (error: NodeJS.ErrnoException) => {
        if (isAboutCertificates(error)) this.doubtCertificates();
        reject(error);
      });
      request.end(body);
    });
  }

  /** One side refused the certificate of the other, so the certificates are read again before the next request. */
  doubtCertificates(): void {
    this.#areCertificatesDoubted = true;
  }

  /** Closes all connections. Requests without an answer fail. */
  close(): void {
    for (const agent of this.#agents) agent.destroy();
  }

  /** Renewed certificates are used for new connections. Open ones continue. */
  #wayNow(): Promise<Connector> {
    const renew = this.#areCertificatesDoubted;
    this.#areCertificatesDoubted = false;
    const found = this.#connection.certificates?.({ renew }) ?? {};
    if (this.#connector === undefined || !areSame(found, this.#certificates)) {
      this.#certificates = found;
      this.#connector = this.#open(found, this.#connector);
    }
    return this.#connector;
  }

  async #open(
    certificates: Certificates,
    before: Promise<Connector> | undefined,
  ): Promise<Connector> {
    let tls: ConnectionOptions = {};
    try {
      if (this.#isTls) tls = tlsOptions(this.#connection, certificates);
    } catch (error) {
      // A new certificate may be written before its key. The old pair is used until the new one is complete.
      if (before === undefined) throw error;
      return before;
    }
    const options = {
      keepAlive: true,
      keepAliveMsecs: keepAliveProbeAfterMs,
      timeout: idleConnectionMs,
    };
    const { proxy } = this.#connection;
    const Direct = this.#isTls ? https.Agent : http.Agent;
    const agent = proxy === undefined ? new Direct(options) : await proxyAgent(proxy, options);
    this.#agents.add(agent);
    return { agent, tls };
  }
}

/** Loaded only when it is needed, as the programs in a cluster hardly ever use a proxy. */
async function proxyAgent(proxy: string, options: AgentOptions): Promise<Agent> {
  if (proxy.startsWith("socks")) {
    const { SocksProxyAgent } = await import("socks-proxy-agent");
    return new SocksProxyAgent(proxy, options);
  }
  const { HttpsProxyAgent } = await import("https-proxy-agent");
  return new HttpsProxyAgent(proxy, options);
}

/** The whole body as text. Rejects if the connection breaks before its end. */
export async function readText(answer: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of answer) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString("utf8");
}

/** Node adds this header only for some methods, and not for DELETE. */
function lengthOf(body: string): Record<string, string> {
  return { "content-length": String(Buffer.byteLength(body)) };
}

function areSame(one: Certificates, other: Certificates): boolean {
  return one.ca === other.ca && one.cert === other.cert && one.key === other.key;
}

/** Throws if certificate and key do not match. */
function tlsOptions(connection: KubeConnection, { ca, cert, key }: Certificates) {
  const { tlsServerName, insecureSkipTlsVerify } = connection;
  return {
    secureContext: createSecureContext({
      ...(ca === undefined ? {} : { ca }),
      ...(cert === undefined ? {} : { cert }),
      ...(key === undefined ? {} : { key }),
      // Every given certificate is trusted, including that of an intermediate authority, as in Go.
      allowPartialTrustChain: true,
    }),
    ...(tlsServerName === undefined ? {} : { servername: tlsServerName }),
    rejectUnauthorized: insecureSkipTlsVerify !== true,
  };
}

function isAboutCertificates({ code = "" }: NodeJS.ErrnoException): boolean {
  return /CERT|SSL|TLS|SIGNATURE/.test(code);
}

function silence(socket: Socket | null): Error {
  const code = socket?.connecting === false ? "ERR_KUBE_SILENT" : "ETIMEDOUT";
  return Object.assign(new Error("no answer in time"), { code });
}
