/** The metrics server of v0.16, with HTTPS and authorisation by a bearer token (MET-1). */

import { atMostEvery, type Logger } from "../platform/process/index.ts";
import {
  followKeyPair,
  makeSelfSigned,
  readKeyPair,
  type KeyPair,
  type TlsOptions,
} from "../platform/tls/index.ts";
import {
  RequestRefused,
  serveHttps,
  TurnRefused,
  type HttpsAnswer,
  type HttpServer,
  type HttpsRequest,
} from "../platform/http/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";
import type { Metrics } from "../platform/metrics/index.ts";
import { ScrapeAccess, type ScrapePermission } from "./scrape-access.ts";

/** By path: turns the body of a POST into JSON text. Anybody may send one, so the function must check who did. */
export type PostEndpoints = Readonly<Record<string, (body: string) => Promise<string>>>;

export interface SecureMetricsOptions {
  readonly metrics: {
    expose(): ReturnType<Metrics["expose"]> | Promise<ReturnType<Metrics["expose"]>>;
  };
  readonly client: KubeClient;
  readonly logger: Logger;
  /** Absent: all addresses. */
  readonly host?: string;
  readonly port: number;
  /** Of the metrics; default `/metrics`. */
  readonly path?: string;
  readonly tls: TlsOptions;
  /** The directory with tls.crt and tls.key, which are read again when they change; empty: a self-signed certificate. */
  readonly certDir: string;
  /**
   * Returns the answer to the body of a POST to `/probe`, which has its own authentication (src/daemon/probe-exchange.ts).
   */
  readonly postEndpoints?: PostEndpoints;
  /** Endpoints by path that need no authorisation. */
  readonly publicEndpoints?: Readonly<Record<string, () => Promise<HttpsAnswer>>>;
}

/** Enough for the 128 addresses of a probe request. */
const maxBodyBytes = 16 * 1024;
const failureLogIntervalMs = 60_000;

/** Rejects with a readable message if the certificate cannot be read or the port is taken. */
export async function serveSecureMetrics(options: SecureMetricsOptions): Promise<HttpServer> {
  const { metrics, client, logger, host, port, tls, certDir, postEndpoints = {} } = options;
  const { path = "/metrics", publicEndpoints = {} } = options;
  const access = new ScrapeAccess(client, path);
  const logFailure = atMostEvery(failureLogIntervalMs, (error: unknown) => {
    const msg = "the API server cannot say who may read the metrics";
    logger.warn({ op: "metrics", error, msg });
  });
  const server = await serveHttps({
    name: "metrics",
    ...(host !== undefined && { host }),
    port,
    tls,
    certificate: certDir === "" ? selfSigned : given(certDir),
    logger,
    maxBodyBytes: Object.keys(postEndpoints).length === 0 ? 0 : maxBodyBytes,
    answer: async (request) => {
      if (Object.hasOwn(postEndpoints, request.path)) {
        if (request.method !== "POST") throw new RequestRefused(405, "405: only POST");
        const text = await postEndpoints[request.path]!(await request.text());
        return { status: 200, contentType: "application/json", text };
      }
      const endpoint = Object.hasOwn(publicEndpoints, request.path)
        ? publicEndpoints[request.path]
        : undefined;
      if (endpoint !== undefined) return endpoint();
      if (request.path !== path) throw new RequestRefused(404, `404: see ${path}`);
      await authorize(access, request, logFailure);
      return { status: 200, ...(await metrics.expose()) };
    },
  });
  if (certDir === "") return server;
  const following = followKeyPair(certDir, {
    onPair: (pair) => server.useCertificate(pair),
    onError: (error) => logger.warn({ op: "metrics", error, msg: "the old certificate stays" }),
  });
  return {
    port: server.port,
    close: () => {
      following.stop();
      return server.close();
    },
  };
}

async function authorize(
  access: ScrapeAccess,
  request: HttpsRequest,
  logFailure: (error: unknown) => void,
): Promise<void> {
  if (request.method !== "GET") throw new RequestRefused(405, "405: only GET");
  let permission: ScrapePermission;
  try {
    permission = await access.check(request.headers.authorization, request.source);
  } catch (error) {
    if (error instanceof TurnRefused) throw new RequestRefused(503, `503: ${error.message}`);
    logFailure(error);
    throw new RequestRefused(503, "503: the API server cannot be asked about this token now");
  }
  if (permission === "unauthenticated") {
    throw new RequestRefused(401, "401: send a bearer token that the cluster knows");
  }
  if (permission === "forbidden") {
    throw new RequestRefused(
      403,
      `403: this account needs verb "get" on non-resource URL "${access.path}"`,
    );
  }
}

function selfSigned(): Promise<KeyPair> {
  return makeSelfSigned({ commonName: "metallb-metrics", dnsNames: ["localhost"], days: 3650 });
}

function given(certDir: string): KeyPair {
  const read = readKeyPair(certDir);
  if (!read.ok) throw new Error(`--metrics-cert-dir=${read.error}`);
  return read.pair;
}
