/** Asks each API server at its own address whether it is ready (CP-2). */
import { afterRound, type ApiServer, type ServerHealth } from "../../announce/api-servers/index.ts";
import { KubeClient } from "../../platform/kube/index.ts";
import type { Logger } from "../../platform/process/index.ts";

const timeoutMs = 1000;
/** A name in the certificate of every API server. Its own address need not be there. */
const tlsServerName = "kubernetes.default.svc";

export class ServerChecks {
  readonly #connection: KubeClient["connection"];
  readonly #logger: Logger;
  /** By URL. */
  readonly #clients = new Map<string, KubeClient>();
  #readiness: ReadonlyMap<string, ServerHealth> = new Map();
  /** The client of a server that passed the last round. The cluster IP may still lead to a dead one. */
  readyClient: KubeClient | undefined;
  /** Why no server passed the last round. */
  failure: string | undefined;

  constructor({ connection }: KubeClient, logger: Logger) {
    this.#connection = connection;
    this.#logger = logger;
  }

  /** Undefined if the server is not checked. */
  isReady(address: string): boolean | undefined {
    return this.#readiness.get(address)?.isReady;
  }

  /** `listed` has the addresses that are ready endpoints. A speaker that starts goes on from there. */
  async round(servers: readonly ApiServer[], listed: ReadonlySet<string>): Promise<void> {
    const clients = this.#clientsOf(servers);
    const problems = await Promise.all(clients.map((client) => client.whyUnready(timeoutMs)));
    const before = new Map(
      servers.map(({ address }) => [
        address,
        this.#readiness.get(address) ?? { isReady: listed.has(address), against: 0 },
      ]),
    );
    const passed = servers.filter((_, at) => problems[at] === undefined);
    this.#readiness = afterRound(before, new Set(passed.map(({ address }) => address)));
    this.readyClient = clients[problems.indexOf(undefined)];
    this.failure = passed.length === 0 ? problems[0] : undefined;
    for (const [at, { address }] of servers.entries()) {
      const isReady = this.isReady(address);
      if (isReady === before.get(address)?.isReady) continue;
      const fields = { op: "checkApiServer", address };
      if (isReady) this.#logger.info({ ...fields, msg: "the API server is ready" });
      else
        this.#logger.warn({ ...fields, error: problems[at], msg: "the API server is not ready" });
    }
  }

  close(): void {
    this.#clientsOf([]);
  }

  /** Closes those of all other servers. */
  #clientsOf(servers: readonly ApiServer[]): readonly KubeClient[] {
    const { protocol } = new URL(this.#connection.server);
    const urls = servers.map(
      ({ address, port }) =>
        `${protocol}//${address.includes(":") ? `[${address}]` : address}:${port}`,
    );
    for (const [url, client] of this.#clients) {
      if (urls.includes(url)) continue;
      this.#clients.delete(url);
      void client.close();
    }
    const origin = "the endpoints of the Service default/kubernetes";
    return urls.map((server) => {
      // A check that times out must leave no connection behind.
      const connection = { ...this.#connection, server, origin, tlsServerName, usesHttp2: false };
      if (!this.#clients.has(server))
        this.#clients.set(server, new KubeClient(connection, "speaker"));
      return this.#clients.get(server)!;
    });
  }
}
