/** Runs one BGP session: its TCP connections and its timers. */
import type { Socket } from "node:net";
import { isSameValue } from "../../base/index.ts";
import {
  type Notice,
  type Route,
  type RouteTable,
  Session,
  type SessionCommand,
  type SessionCounts,
  type SessionStatus,
  type SessionTimer,
} from "../../protocols/bgp/index.ts";
import type { Peer } from "../../model/config/index.ts";
import type { Reporter } from "../core/reporter.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import { chooseSource, type Interfaces, linkOf, localEnd } from "./node-addresses.ts";
import { PeerDial, wordsOf } from "./peer-dial.ts";
import { keepsSocket, settingsOf } from "./peer-settings.ts";
import type { SessionEvents } from "./session-events.ts";

/** The time that the last message gets to leave before the socket is destroyed. */
const lingerMs = 1000;
/** Network managers remove an address and add it again when they apply their configuration. The session outlives that. */
const sourceGoneMs = 3000;
/** A router without an export filter sends its whole table. So much of it is read in one turn of the event loop (BGP-120). */
const bytesPerTurn = 8192;

/** The addresses of a peer's last BGP connection or, before the first one, of the last attempt. */
export interface ConnectionEnds {
  readonly router: IpAddress | undefined;
  readonly source: IpAddress | undefined;
}

export interface PeerConnectionOptions {
  readonly peer: Peer;
  readonly nodeName: string;
  readonly logger: Logger;
  readonly reporter?: Pick<Reporter, "report">;
  /** It outlives the connection, so that the session that follows an edit is reported as up again. */
  readonly events: SessionEvents;
  /** Of the connection before a reset, so that BFD goes on meanwhile. */
  readonly ends?: ConnectionEnds | undefined;
  readonly interfaces: () => Interfaces;
  /** Called when `ends` has changed, or the session has ended. */
  readonly onChange: () => void;
}

export class PeerConnection {
  readonly #options: PeerConnectionOptions;
  readonly #session: Session;
  readonly #timers = new NamedTimers<SessionTimer | "source-gone">((name) =>
    name === "source-gone" ? this.#leaveLostSource() : this.#step({ kind: "timer", name }),
  );
  #peer: Peer;
  #dial: PeerDial | undefined;
  #socket: Socket | undefined;
  /** The name of the interface that had the address of the socket. */
  #link: string | undefined;
  #ends: ConnectionEnds;

  constructor(options: PeerConnectionOptions) {
    this.#options = options;
    this.#peer = options.peer;
    this.#ends = options.ends ?? { router: undefined, source: undefined };
    this.#session = new Session({
      ...settingsOf(options.peer, options.nodeName),
      random: Math.random,
      hint: (failure) => this.#dial?.hint(failure) ?? "",
    });
    this.#step({ kind: "start" });
  }

  /** The settings in force. */
  get peer(): Peer {
    return this.#peer;
  }

  get ends(): ConnectionEnds {
    return this.#ends;
  }

  get isEstablished(): boolean {
    return this.#session.isEstablished;
  }

  /** Applies an edit in place (BGP-20). False: it takes another connection, and nothing has changed. */
  change(peer: Peer): boolean {
    const { nodeName, interfaces } = this.#options;
    const settings = settingsOf(peer, nodeName);
    const isSame = isSameValue(settings, settingsOf(this.#peer, nodeName));
    const source = this.isEstablished ? this.#ends.source : undefined;
    if (!keepsSocket(this.#peer, peer, source && { source, interfaces: interfaces() }))
      return false;
    if (!isSame && !this.#session.fits(settings)) return false;
    this.#peer = peer;
    if (!isSame) this.#step({ kind: "settings", settings });
    return true;
  }

  /** The addresses of the node may have changed (BGP-73, BGP-124). */
  followInterfaces(): void {
    const interfaces = this.#options.interfaces();
    const local = localEnd(this.#socket?.localAddress ?? "", interfaces);
    if (local === undefined) return;
    if (linkOf(local.address, interfaces) === undefined) {
      this.#timers.setOnce("source-gone", sourceGoneMs);
      return;
    }
    this.#timers.cancel("source-gone");
    this.#step({ kind: "addresses", others: local.others });
  }

  /** Without its address the connection is dead, and TCP does not say so. It is kept while no other address could replace it. */
  #leaveLostSource(): void {
    const { source } = this.#ends;
    if (source === undefined || this.#peer.sourceAddress !== undefined) return;
    const place = this.#peer.source ?? { interface: this.#link ?? "" };
    if (typeof chooseSource(place, source.family, this.#options.interfaces()) === "string") return;
    this.#step({ kind: "source-lost" });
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

  /** `notice` is sent to the peer. Without it, a peer with graceful restart keeps the routes. Resolves when the socket is closed. */
  stop(notice: Notice | undefined): Promise<void> {
    const socket = this.#socket;
    this.#step({ kind: "stop", notice });
    this.#timers.cancelAll();
    return new Promise((resolve) => socket?.once("close", () => resolve()) ?? resolve());
  }

  #step(event: Parameters<Session["step"]>[0]): void {
    const wasUp = this.isEstablished;
    const commands = this.#session.step(event, monotonicMs());
    // The messages of one step leave in one packet.
    this.#socket?.cork();
    const socket = this.#socket;
    for (const command of commands) this.#run(command);
    socket?.uncork();
    if (wasUp && !this.isEstablished) this.#options.onChange();
    const note = this.#options.events.noteFor(
      this.#peer.name,
      this.#session.lastError,
      monotonicMs(),
    );
    if (note !== undefined) this.#options.reporter?.report(note);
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
    this.#dial = new PeerDial(this.#peer, this.#options.interfaces, {
      onConnected: (socket, router) => {
        this.#setEnds({ router, source: this.#dial?.source });
        this.#connected(socket);
      },
      onFailed: (failure, why) => this.#step({ kind: "failed", failure, why }),
    });
    // A router may take no BGP connection before BFD is up, so BFD does not wait for one.
    const source = this.#dial.source ?? this.#ends.source;
    if (this.#ends.router === undefined) this.#setEnds({ router: undefined, source });
  }

  #setEnds(ends: ConnectionEnds): void {
    if (isSameValue(ends, this.#ends)) return;
    this.#ends = ends;
    this.#options.onChange();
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
    const local = localEnd(socket.localAddress ?? "", this.#options.interfaces());
    this.#link = local && linkOf(local.address, this.#options.interfaces())?.name;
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
    this.#timers.cancel("source-gone");
    const socket = this.#socket;
    this.#socket = undefined;
    if (socket === undefined) return;
    socket.end();
    const timer = setTimeout(() => socket.destroy(), lingerMs);
    socket.once("close", () => clearTimeout(timer));
  }
}
