/** Runs one BGP session: its TCP connections and its timers. */
import type { Socket } from "node:net";
import { networkInterfaces } from "node:os";
import {
  type Notice,
  type Route,
  type RouteTable,
  Session,
  type SessionCommand,
  type SessionCounts,
  type SessionStatus,
  type SessionTimer,
} from "../../bgp/index.ts";
import type { Peer } from "../../config/index.ts";
import { carriesFamily } from "../../election/index.ts";
import { formatAddress, type IpAddress } from "../../ip/index.ts";
import { type EventRecorder, type Logger, monotonicMs, NamedTimers } from "../../platform/index.ts";
import { localEnd } from "./node-addresses.ts";
import { PeerDial, wordsOf } from "./peer-dial.ts";
import { SessionEvents } from "./session-events.ts";

/** The time that the last message gets to leave before the socket is destroyed. */
const lingerMs = 1000;
const defaultHoldSeconds = 90;
const restartSeconds = 120;
/** A router without an export filter sends its whole table. So much of it is read in one turn of the event loop (BGP-120). */
const bytesPerTurn = 8192;

export interface PeerConnectionOptions {
  readonly peer: Peer;
  readonly nodeName: string;
  readonly logger: Logger;
  readonly ownEvents?: Pick<EventRecorder, "record">;
  /** Called with the address of the router after each TCP handshake. */
  readonly onConnected: (router: IpAddress) => void;
}

export class PeerConnection {
  readonly #options: PeerConnectionOptions;
  readonly #session: Session;
  readonly #events: SessionEvents;
  readonly #timers = new NamedTimers<SessionTimer>((name) => this.#step({ kind: "timer", name }));
  #dial: PeerDial | undefined;
  #socket: Socket | undefined;

  constructor(options: PeerConnectionOptions) {
    const { peer, nodeName } = options;
    this.#options = options;
    this.#events = new SessionEvents(nodeName, peer.name);
    const { holdTimeSeconds: holdSeconds = defaultHoldSeconds, keepaliveTimeSeconds } = peer;
    this.#session = new Session({
      peer: peerText(peer),
      // BGP-80: the router sees this number alone.
      localAsn: peer.shownAsn ?? peer.localAsn,
      peerAsn: peer.dynamicAsn ?? peer.peerAsn,
      holdSeconds: Math.floor(holdSeconds),
      nodeName,
      families: ([4, 6] as const).filter((family) => carriesFamily(peer, family)),
      hasPassword: peer.password !== "",
      random: Math.random,
      hint: (failure) => this.#dial?.hint(failure) ?? "",
      ...(keepaliveTimeSeconds !== undefined && { keepaliveSeconds: keepaliveTimeSeconds }),
      ...(peer.connectTimeSeconds !== undefined && { connectSeconds: peer.connectTimeSeconds }),
      ...(peer.routerId && { routerId: peer.routerId }),
      ...(peer.gracefulRestart === true && { restartSeconds }),
      ...(peer.role && { role: peer.role }),
      isPasswordPadded: peer.password !== peer.password.trim(),
    });
    this.#step({ kind: "start" });
  }

  status(): SessionStatus {
    return this.#session.status();
  }

  prefixes(): ReturnType<Session["prefixes"]> {
    return this.#session.prefixes();
  }

  get counts(): Readonly<SessionCounts> {
    return this.#session.counts;
  }

  /** `areAll` is false while the speaker starts and does not know all Services yet. */
  setRoutes(routes: readonly Route[] | RouteTable, areAll: boolean): void {
    this.#step({ kind: "routes", routes, areAll });
  }

  /** BFD has lost the peer. */
  lost(): void {
    this.#step({ kind: "lost" });
  }

  /** `notice` is sent to the peer. Without it, a peer with graceful restart keeps the routes. */
  stop(notice: Notice | undefined): void {
    this.#step({ kind: "stop", notice });
    this.#timers.cancelAll();
  }

  #step(event: Parameters<Session["step"]>[0]): void {
    const commands = this.#session.step(event, monotonicMs());
    // The messages of one step leave in one packet.
    this.#socket?.cork();
    const socket = this.#socket;
    for (const command of commands) this.#run(command);
    socket?.uncork();
    const note = this.#events.noteFor(this.#session.lastError, monotonicMs());
    if (note !== undefined) this.#options.ownEvents?.record(note);
  }

  #run(command: SessionCommand): void {
    switch (command.kind) {
      case "connect":
        return this.#connect();
      case "send":
        return this.#send(command.bytes);
      case "close":
        return this.#close();
      case "set-timer":
        return this.#timers.set(command.name, command.ms);
      case "cancel-timer":
        return this.#timers.cancel(command.name);
      default:
        return this.#options.logger[command.level](command.fields);
    }
  }

  #connect(): void {
    this.#dial = new PeerDial(this.#options.peer, {
      onConnected: (socket, router) => {
        this.#connected(socket);
        this.#options.onConnected(router);
      },
      onFailed: (failure, why) => this.#step({ kind: "failed", failure, why }),
    });
  }

  #connected(socket: Socket): void {
    this.#socket = socket;
    socket.setNoDelay(true);
    let why = "connection closed";
    const isCurrent = (): boolean => this.#socket === socket;
    socket.on("data", (bytes: Buffer) => {
      if (!isCurrent()) return;
      if (bytes.length >= bytesPerTurn) {
        socket.pause().unshift(bytes.subarray(bytesPerTurn));
        setImmediate(() => socket.resume());
      }
      this.#step({ kind: "received", bytes: bytes.subarray(0, bytesPerTurn) });
    });
    socket.on("drain", () => {
      if (isCurrent()) this.#step({ kind: "writable", isWritable: true });
    });
    socket.on("error", (error) => (why = wordsOf(error)));
    socket.on("close", () => {
      if (!isCurrent()) return;
      this.#socket = undefined;
      this.#step({ kind: "closed", why });
    });
    const local = localEnd(socket.localAddress ?? "", networkInterfaces());
    if (local !== undefined) this.#step({ kind: "connected", local });
  }

  #send(bytes: Uint8Array): void {
    const socket = this.#socket;
    if (socket === undefined || socket.write(bytes)) return;
    // The event is deferred, because the state machine takes one event at a time.
    setImmediate(() => {
      if (this.#socket === socket && socket.writableNeedDrain) {
        this.#step({ kind: "writable", isWritable: false });
      }
    });
  }

  /** Buffered data is still sent, but a peer that does not read cannot keep the socket open. */
  #close(): void {
    this.#dial?.cancel();
    const socket = this.#socket;
    this.#socket = undefined;
    if (socket === undefined) return;
    socket.end();
    const timer = setTimeout(() => socket.destroy(), lingerMs);
    socket.once("close", () => clearTimeout(timer));
  }
}

/** The address with its port, as metrics have it. */
export function peerText({ address, interface: name = "", port }: Peer): string {
  return `${address === undefined ? name : formatAddress(address)}:${port}`;
}
