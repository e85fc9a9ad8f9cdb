/** Asks each API server at its own address whether it is ready, and reads its certificates (CP-2). */
import {
  afterRound,
  type ApiServer,
  type RoundResults,
  type ServerHealth,
} from "../../announce/api-servers/index.ts";
import { type ServerCause, serverCauses } from "../../model/features/index.ts";
import type { ApiServersStatus } from "../../model/speaker-api/index.ts";
import { KubeClient, type ReadinessAnswer } from "../../platform/kube/index.ts";
import { holds, type Logger, monotonicMs } from "../../platform/process/index.ts";
import { causeOfFailure, type Handshake, Handshakes } from "./handshakes.ts";

const timeoutMs = 1000;
const handshakeEveryMs = 5000;
/** An election of etcd's leader takes fewer. */
const roundsUntilBlind = 10;
/** A name in the certificate of every API server. Its own address need not be there. */
const tlsServerName = "kubernetes.default.svc";

interface Checked {
  readonly client: KubeClient;
  /** The last round got no answer, or no good connection. */
  isDoubted: boolean;
  /** The last handshake without SNI that showed a certificate. */
  byAddress?: Handshake;
}

interface CheckResult {
  readonly cause: ServerCause | undefined;
  readonly error: string | undefined;
}

export class ServerChecks {
  readonly #connection: KubeClient["connection"];
  readonly #logger: Logger;
  /** Undefined without TLS, and behind a proxy. */
  readonly #handshakes: Handshakes | undefined;
  /** By URL. */
  readonly #checked = new Map<string, Checked>();
  #health: ReadonlyMap<string, ServerHealth> = new Map();
  #last: readonly (ApiServer & CheckResult)[] = [];
  #endMs: number | undefined;
  #handshakeMs = -Infinity;
  #failedRounds = 0;
  /** The client of a server that passed the last round. The cluster IP may still lead to a dead one. */
  readyClient: KubeClient | undefined;

  constructor({ connection }: KubeClient, logger: Logger) {
    this.#connection = connection;
    this.#logger = logger;
    const isDirect = connection.server.startsWith("https:") && connection.proxy === undefined;
    this.#handshakes = isDirect ? new Handshakes(connection) : undefined;
  }

  /** Those of the last round, each with the cause if this speaker leaves it out. */
  get servers(): readonly (ApiServer & { readonly cause: ServerCause | undefined })[] {
    return this.#last.map((server) => ({ ...server, cause: this.#causeOf(server) }));
  }

  /** Why no server has passed for a while. */
  get blindness(): ApiServersStatus["blind"] {
    if (this.#failedRounds < roundsUntilBlind) return undefined;
    const { cause, error } = this.#last.find((one) => one.cause === "token") ?? this.#last[0]!;
    return { cause: cause!, error: error! };
  }

  /** Undefined if this speaker does not check. */
  get status(): ApiServersStatus | undefined {
    const servers = this.#last.map(({ address, nodeName: node, error }) => {
      return { address, node, leftOut: this.#causeOf({ address }), error };
    });
    return servers.length === 0 ? undefined : { servers, blind: this.blindness };
  }

  /** For each server whose certificate is known: why a client of this address refuses it. */
  certificatesFor(ip: string): RoundResults {
    return new Map(
      this.#last.flatMap((server) => {
        const { cause, certificate } = this.#checked.get(this.#urlOf(server))?.byAddress ?? {};
        if (certificate === undefined) return [];
        return [[server.address, cause ?? (certificate.checkIP(ip) ? undefined : "lacks-address")]];
      }),
    );
  }

  /** `listed` has the addresses that are ready endpoints. */
  async round(servers: readonly ApiServer[], listed: ReadonlySet<string>): Promise<void> {
    const checked = this.#open(servers);
    if (servers.length === 0) return this.#forget();
    const fromMs = this.#endMs ?? monotonicMs();
    const isDue = fromMs - this.#handshakeMs >= handshakeEveryMs;
    if (isDue) this.#handshakeMs = fromMs;
    const last = await Promise.all(
      servers.map(async (server, at) => {
        return { ...server, ...(await this.#check(server, checked[at]!, isDue)) };
      }),
    );
    const [before, toMs] = [this.#health, monotonicMs()];
    const results = new Map(last.map(({ address, cause }) => [address, cause]));
    const round = { results, fromMs, toMs, listed, returnMs: holds.apiServerReturnMs };
    [this.#health, this.#last, this.#endMs] = [afterRound(before, round), last, toMs];
    const passed = last.filter(({ cause }) => cause === undefined);
    const best = passed.find((server) => !this.#causeOf(server)) ?? passed[0];
    this.readyClient = best && checked[last.indexOf(best)]!.client;
    this.#failedRounds = best ? 0 : this.#failedRounds + 1;
    for (const { address, error } of last) {
      const cause = this.#causeOf({ address });
      const wasReady = before.has(address) ? !before.get(address)!.cause : listed.has(address);
      if (wasReady === (cause === undefined)) continue;
      const fields = { op: "checkApiServer", address };
      if (cause === undefined) this.#logger.info({ ...fields, msg: "the API server is ready" });
      else this.#logger.warn({ ...fields, cause, error, msg: "the API server is not ready" });
    }
  }

  close(): void {
    this.#open([]);
  }

  /** What a speaker found before it stopped checking says nothing when it begins again. */
  #forget(): void {
    [this.#health, this.#last, this.#failedRounds] = [new Map(), [], 0];
    [this.#endMs, this.readyClient] = [undefined, undefined];
  }

  #causeOf({ address }: Pick<ApiServer, "address">): ServerCause | undefined {
    return this.#health.get(address)?.cause;
  }

  /** After a request without an answer, the handshake tells a dead node from a server that waits for etcd. */
  async #check(server: ApiServer, checked: Checked, isDue: boolean): Promise<CheckResult> {
    const handshakes = isDue || checked.isDoubted ? this.#handshakes : undefined;
    const [answer, byName, byAddress] = await Promise.all([
      checked.client.askReadiness(timeoutMs),
      handshakes?.read(server, tlsServerName, timeoutMs),
      handshakes?.read(server, "", timeoutMs),
    ]);
    if (byAddress?.certificate) checked.byAddress = byAddress;
    checked.isDoubted = answer.status === 0 || byName?.cause !== undefined;
    if (byName?.cause === undefined) return { cause: causeOfAnswer(answer), error: answer.error };
    const { cause } = byName;
    return { cause, error: `${this.#urlOf(server)} ${serverCauses[cause].says}` };
  }

  #urlOf({ address, port }: ApiServer): string {
    const { protocol } = new URL(this.#connection.server);
    return `${protocol}//${address.includes(":") ? `[${address}]` : address}:${port}`;
  }

  /** Closes the clients of all other servers. */
  #open(servers: readonly ApiServer[]): readonly Checked[] {
    const urls = servers.map((server) => this.#urlOf(server));
    for (const [url, { client }] of this.#checked) {
      if (urls.includes(url)) continue;
      this.#checked.delete(url);
      void client.close();
    }
    const origin = "the endpoints of the Service default/kubernetes";
    return urls.map((server) => {
      // A check that times out must leave no connection behind.
      const connection = { ...this.#connection, server, origin, tlsServerName, usesHttp2: false };
      if (!this.#checked.has(server))
        this.#checked.set(server, {
          client: new KubeClient(connection, "speaker"),
          isDoubted: true,
        });
      return this.#checked.get(server)!;
    });
  }
}

function causeOfAnswer({ status, failed, code }: ReadinessAnswer): ServerCause | undefined {
  if (status === 200) return undefined;
  if (status === 0) return code === undefined ? "silent" : causeOfFailure(code);
  if (status === 401 || status === 403) return "token";
  if (failed.includes("shutdown")) return "stopping";
  return failed.includes("etcd") || failed.includes("etcd-readiness") ? "etcd" : "unready";
}
