/** The HTTP servers of a program for metrics, health and profiles. They depend on the version that it runs as. */

import {
  parseTlsFlags,
  type Logger,
  type modernFlags,
  type FlagValues,
  type ProcessInterface,
} from "../platform/process/index.ts";
import {
  serveHealth,
  serveMetrics,
  serveProfiles,
  type HttpServer,
  type JsonEndpoints,
  type Unreadiness,
} from "../platform/http/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";
import { Metrics } from "../platform/metrics/index.ts";
import { type PostEndpoints, serveSecureMetrics } from "./secure-metrics.ts";

export interface HttpServersOptions {
  readonly processInterface: ProcessInterface;
  readonly flags: FlagValues<typeof modernFlags> & {
    readonly port: number;
    readonly "remote-pages"?: boolean;
  };
  readonly metrics: Metrics;
  readonly client: KubeClient;
  readonly logger: Logger;
  /** The address on which metrics are served by plain HTTP (LC-42); absent or empty: all addresses. */
  readonly metricsHost?: string;
  /** The address on which health is served (MET-2); absent: all addresses. */
  readonly healthHost?: string;
  /** Further endpoints by path. The health server has them, and as v0.9.5 the metrics server. */
  readonly endpoints?: JsonEndpoints;
  /** On the HTTPS server of the metrics. */
  readonly postEndpoints?: PostEndpoints;
  /** Decides about `/readyz`. Absent: always ready, and as v0.9.5 there are no health endpoints. */
  readonly whyUnready?: Unreadiness;
}

export type WaitingServerOptions = Pick<
  HttpServersOptions,
  "processInterface" | "flags" | "metricsHost" | "healthHost"
>;

/**
 * Opens the server that a liveness probe asks, for a program that waits for the API server (FL-20). Undefined if there is
 * none, or if its port is taken, which `openHttpServers` reports later.
 */
export async function openWaitingServer(
  options: WaitingServerOptions,
): Promise<HttpServer | undefined> {
  const metrics = new Metrics();
  return healthServer({
    ...options,
    metrics,
    whyUnready: () => "waiting for the API server",
  })?.catch(() => undefined);
}

/** Opens all servers. If one fails, that is logged, and the program goes on, as addresses matter more than monitoring. */
export async function openHttpServers(
  options: HttpServersOptions,
): Promise<{ close(): Promise<void> }> {
  const opening = serversOf(options).map(async (server) => {
    try {
      return await server;
    } catch (error) {
      options.logger.error({ op: "startup", error, msg: "going on without this page" });
      return undefined;
    }
  });
  const opened = (await Promise.all(opening)).filter((server) => server !== undefined);
  const ports = [...new Set(opened.map(({ port }) => port))];
  options.logger.info({ op: "startup", ports, msg: "serving" });
  return {
    close: async () => {
      for (const server of opened) await server.close();
    },
  };
}

/** The server with the health endpoints. As v0.9.5 it is that of the metrics. */
function healthServer(
  options: Omit<HttpServersOptions, "client" | "logger">,
): Promise<HttpServer> | undefined {
  const { flags, metrics, metricsHost = "", healthHost = "", endpoints, whyUnready } = options;
  if (options.processInterface === "legacy") {
    const remotePaths = flags["remote-pages"] ? ["/members", "/status", "/wire"] : [];
    const address = { port: flags.port, host: metricsHost, remotePaths };
    return serveMetrics(metrics, address, endpoints, whyUnready);
  }
  const port = flags["health-probe-port"];
  return port === 0 ? undefined : serveHealth({ port, host: healthHost }, endpoints, whyUnready);
}

/** `kubectl port-forward` connects to the loopback address, which a server on the node's address does not have (ST-60). */
function loopbackServer(options: HttpServersOptions): Promise<HttpServer>[] {
  const { flags, metrics, metricsHost = "", endpoints, whyUnready } = options;
  const isCovered = /^(?:|0\.0\.0\.0|::|::1|127\..*|localhost)$/.test(metricsHost);
  if (isCovered || endpoints === undefined || flags.port === 0) return [];
  return [serveMetrics(metrics, { port: flags.port, host: "127.0.0.1" }, endpoints, whyUnready)];
}

function serversOf(options: HttpServersOptions): Promise<HttpServer>[] {
  const { processInterface, flags, metrics, client, logger, postEndpoints = {} } = options;
  const { port } = flags;
  const servers: Promise<HttpServer>[] = [];
  const profiler = flags["pprof-bind-address"];
  if (profiler !== "") servers.push(serveProfiles(profiler));
  const health = healthServer(options);
  if (health !== undefined) servers.push(health);
  if (processInterface === "legacy") return [...servers, ...loopbackServer(options)];
  const tls = parseTlsFlags(flags);
  if (port !== 0 && tls.ok) {
    const certDir = flags["metrics-cert-dir"];
    const secure = { metrics, client, logger, port, tls: tls.options, certDir, postEndpoints };
    servers.push(serveSecureMetrics(secure));
  }
  return servers;
}
