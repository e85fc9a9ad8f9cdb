/** Asks this node's API server whether it is ready, and the address whether any server has it (CP-11, CP-13, CP-18). */
import { hash, type X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { Agent } from "node:https";
import { text } from "node:stream/consumers";
import { createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import {
  boundElsewhere,
  connectionsTo,
  isRefusal,
  parseTcpSockets,
  EtcdConnections,
  type ServerAnswer,
  type ShownCertificate,
  type ServerCheck,
  type TcpSocket,
} from "../../announce/control-plane/index.ts";
import { https } from "../../platform/http/index.ts";
import {
  inputLimits,
  readBounded,
  isOwnSendError,
  monotonicMs,
} from "../../platform/process/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { portState } from "../lan/node-asker.ts";
import type { PodSettings } from "./settings.ts";

/** `unconnected`: not even TCP was answered. */
type Attempt = ServerAnswer | { readonly kind: "unconnected" };
type Surroundings = Pick<ServerCheck, "boundTo" | "closedPorts" | "reachesEtcd">;

const timeoutMs = 1000;
const probes = 3;
/** An open connection shows neither a new certificate nor a port that takes no new ones. */
const reconnectMs = 2000;
const portsMs = 1000;
/** The kernel walks all its sockets for the list. */
const socketsMs = { usual: 10_000, blind: 2000 } as const;

export class NodeChecks {
  /** Why the client certificate cannot be used. */
  credentialsError: string | undefined;
  readonly #settings: PodSettings;
  readonly #own: IpAddress;
  readonly #onUnsent: (error: Error) => void;
  readonly #certificates = new WeakMap<TLSSocket, ShownCertificate>();
  readonly #etcd = new EtcdConnections();
  #agent: Agent | undefined;
  /** An expired client certificate is refused even where anonymous requests are not, so it is shown only when needed. */
  #showsCertificate = false;
  #surroundings: Surroundings = {};
  #wasConnected = false;
  #wasBlind = false;
  /** The named ports that listen only on other addresses. */
  #boundPorts: readonly number[] = [];
  /** A named port is open at the owner's own address only, for an unknown reason. */
  #hasBlockedPort = false;
  readonly #doneMs = { connect: -Infinity, ports: -Infinity, sockets: -Infinity };

  /** A server that cannot be asked counts as unready, so that a node that knows its state gets the address. `onUnsent` gets the true cause. */
  constructor(settings: PodSettings, own: IpAddress, onUnsent: (error: Error) => void) {
    [this.#settings, this.#own, this.#onUnsent] = [settings, own, onUnsent];
  }

  /** The owner asks the address itself. Never rejects. */
  async check(isOwner: boolean): Promise<ServerCheck> {
    const isFresh = this.#isDue("connect", reconnectMs);
    if (isFresh) this.close();
    const hosts = isOwner ? this.#settings.addresses : [this.#own];
    if (this.#isDue("ports", portsMs)) void this.#checkPorts(isOwner);
    let check = await this.#checkAt(hosts, isOwner);
    if (
      isRefusal(check.answer) &&
      this.#settings.clientCertificate &&
      (isFresh || !this.#wasBlind)
    ) {
      this.#showsCertificate = !this.#showsCertificate;
      this.close();
      check = await this.#checkAt(hosts, isOwner);
    }
    const isBlind = (this.#wasBlind = isRefusal(check.answer));
    const isNews = isConnected(check.answer) !== this.#wasConnected;
    this.#wasConnected = isConnected(check.answer);
    if (this.#isDue("sockets", isNews ? 0 : socketsMs[isBlind ? "blind" : "usual"]))
      void this.#readSockets();
    return { ...check, ...this.#surroundings };
  }

  /** Whether a connection from this node reaches each of the addresses. The handshake is completed, or the server would count an error. */
  async reaches(addresses: readonly IpAddress[]): Promise<boolean> {
    const agent = new https.Agent(this.#agentOptions());
    const attempts = await Promise.all(addresses.map((ip) => this.#ask(ip, agent)));
    agent.destroy();
    return attempts.every(isConnected);
  }

  async countConnections(): Promise<number | undefined> {
    const sockets = await readTcpSockets();
    return sockets && connectionsTo(sockets, this.#settings.addresses);
  }

  /** Ends the open connections. */
  close(): void {
    this.#agent?.destroy();
    this.#agent = undefined;
  }

  async #checkAt(hosts: readonly IpAddress[], isOwner: boolean): Promise<ServerCheck> {
    const agent = (this.#agent ??= new https.Agent({ ...this.#agentOptions(), keepAlive: true }));
    const attempts = await Promise.all(hosts.map((ip) => this.#ask(ip, agent)));
    if (!isOwner) return { answer: answerOf(attempts[0]!) };
    const servesAddress = attempts.every(isConnected) && !this.#hasBlockedPort;
    return {
      answer: answerOf(attempts.find(isConnected) ?? (await this.#ask(this.#own, agent))),
      servesAddress,
    };
  }

  /** A resumed session would show the certificate of its first connection. */
  #agentOptions(): { maxCachedSessions: 0; secureContext?: SecureContext } {
    const files = this.#showsCertificate ? this.#settings.clientCertificate : undefined;
    if (files === undefined) return { maxCachedSessions: 0 };
    try {
      const [cert, key] = [files.cert, files.key].map((path) =>
        readBounded(path, inputLimits.credential),
      );
      const secureContext = createSecureContext({ cert, key });
      this.credentialsError = undefined;
      return { maxCachedSessions: 0, secureContext };
    } catch (error) {
      this.credentialsError = (error as NodeJS.ErrnoException).code ?? "it is unreadable";
      return { maxCachedSessions: 0 };
    }
  }

  /** The pod has no CA. It sends no secret either: the proof of a client certificate is of no use to another server. */
  #ask(ip: IpAddress, agent: Agent): Promise<Attempt> {
    const place = { host: formatAddress(ip), port: this.#settings.apiPort, path: "/readyz" };
    const options = {
      ...place,
      agent,
      rejectUnauthorized: false,
      signal: AbortSignal.timeout(timeoutMs),
    };
    return new Promise((resolve) => {
      let hasConnected = false;
      const onError = (error: NodeJS.ErrnoException): void => {
        if (isOwnSendError(error)) this.#onUnsent(error);
        if (request.reusedSocket && !options.signal.aborted && agent === this.#agent)
          return resolve(this.#ask(ip, agent));
        const isSilent = hasConnected || request.reusedSocket;
        resolve({
          kind: error.code === "ECONNREFUSED" ? "refused" : isSilent ? "silent" : "unconnected",
        });
      };
      const request = https.get(options, (response) => {
        const certificate = this.#certificateOf(response.socket as TLSSocket);
        const dateMs = Date.parse(response.headers.date ?? "") || Date.now();
        const status = response.statusCode!;
        text(response).then(
          (body) => resolve({ kind: "answer", status, body, dateMs, certificate }),
          onError,
        );
      });
      request.on("error", onError).on("socket", (socket) => {
        if (socket.connecting) socket.once("connect", () => (hasConnected = true));
      });
    });
  }

  #certificateOf(socket: TLSSocket): ShownCertificate {
    return this.#certificates.getOrInsertComputed(socket, () => {
      const shown = socket.getPeerX509Certificate();
      return {
        fromMs: shown?.validFromDate.getTime() ?? -Infinity,
        toMs: shown?.validToDate.getTime() ?? Infinity,
        from: shown?.validFrom,
        to: shown?.validTo,
        issuer: shown && issuerOf(shown),
        hasAddress: this.#settings.addresses.some((ip) => shown?.checkIP(formatAddress(ip))),
      };
    });
  }

  /** The checks of the API server do not wait for this. A standby must know what the owner would find, or two would swap for ever. */
  async #checkPorts(isOwner: boolean): Promise<void> {
    const { checkPorts, addresses } = this.#settings;
    const isOpen = async (hosts: readonly IpAddress[], port: number): Promise<boolean> => {
      const states = await Promise.all(hosts.map((ip) => portState([ip], port, portsMs / 2)));
      return states.every((state) => state === "open" || state === "unsent");
    };
    const stateOf = async (port: number): Promise<"open" | "closed" | "blocked"> => {
      if (isOwner && (await isOpen(addresses, port))) return "open";
      if (this.#boundPorts.includes(port) || !(await isOpen([this.#own], port))) return "closed";
      return isOwner ? "blocked" : "open";
    };
    const states = await Promise.all(checkPorts.map(stateOf));
    const closedPorts = checkPorts.filter((_, at) => states[at] === "closed");
    this.#hasBlockedPort = states.includes("blocked");
    this.#surroundings = { ...this.#surroundings, closedPorts };
  }

  async #readSockets(): Promise<void> {
    const sockets = await readTcpSockets();
    if (sockets === undefined) return;
    const { apiPort, addresses, checkPorts } = this.#settings;
    this.#boundPorts = checkPorts.filter((port) => boundElsewhere(sockets, port, addresses));
    const boundTo = boundElsewhere(sockets, apiPort, addresses);
    this.#surroundings = {
      ...this.#surroundings,
      boundTo,
      reachesEtcd: this.#etcd.review(sockets),
    };
  }

  #isDue(what: "connect" | "ports" | "sockets", everyMs: number): boolean {
    const nowMs = monotonicMs();
    const isDue = nowMs - this.#doneMs[what] >= everyMs;
    if (isDue) this.#doneMs[what] = nowMs;
    return isDue;
  }
}

/** The extension "authority key identifier" as DER names it (RFC 5280 section 4.2.1.1). */
const authorityKeyOid = Buffer.from("0603551d23", "hex");

/** The CAs of all kubeadm clusters have one name, so the identifier of the key counts too. */
function issuerOf({ issuer, raw }: X509Certificate): string {
  const at = raw.indexOf(authorityKeyOid) + authorityKeyOid.length;
  const identifier =
    at < authorityKeyOid.length ? "" : raw.toString("hex", at, at + 2 + raw[at + 1]!);
  return hash("sha256", `${issuer} ${identifier}`).slice(0, 8);
}

const isConnected = ({ kind }: Attempt): boolean => kind === "answer" || kind === "silent";

const answerOf = (attempt: Attempt): ServerAnswer =>
  attempt.kind === "unconnected" ? { kind: "silent" } : attempt;

/** Undefined if they cannot be read. A kernel without IPv6 lacks the second file. */
async function readTcpSockets(): Promise<TcpSocket[] | undefined> {
  const read = (name: string): Promise<string | undefined> =>
    readFile(`/proc/net/${name}`, "latin1").catch(() => undefined);
  const [v4, v6 = ""] = await Promise.all([read("tcp"), read("tcp6")]);
  return v4 === undefined ? undefined : parseTcpSockets(v4 + v6);
}

/** One after the other, so that neither a lost packet nor a pause of this process passes for silence. */
export async function probeAddresses(
  addresses: readonly IpAddress[],
  port: number,
  waitMs: number,
): ReturnType<typeof portState> {
  for (let count = 0; count < probes; count++) {
    const state = await portState(addresses, port, waitMs / probes);
    if (state !== "silent") return state;
  }
  return "silent";
}
