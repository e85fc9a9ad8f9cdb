/**
 * TCP connections: the exchange of tables (push-pull), when a member joins and at intervals, and pings of members that
 * do not answer over UDP (ML-70 to ML-76, ML-110, ML-154).
 */

import { type GossipCommand, logLine } from "./gossip-messages.ts";
import { Joins, type JoinTools } from "./joins.ts";
import { memberStates, type SocketAddress } from "./member.ts";
import { messageOfNode, ownState, versionConflict } from "./push-pull.ts";
import type { Timings } from "./timings.ts";
import type { PacketMessage, PushPull, StreamMessage } from "./codec/index.ts";

/** Protects against an attack: recorded heartbeats of forgotten members make this speaker connect to their sender. */
const maxOpenExchanges = 16;
const exchangePrefix = "push-pull-";

type Dial = Extract<GossipCommand, { kind: "dial" }>;

/** What the exchanges need from the rest of gossip. */
export interface ExchangeTools extends Omit<JoinTools, "dial"> {
  readonly name: string;
  readonly timings: Timings;
  /** The state that is sent with the table. MetalLB speakers ignore it (ML-27d). */
  userState(): Uint8Array;
  /** Handles a member of a received table like a message from a packet. */
  take(message: PacketMessage, nowMs: number): GossipCommand[];
  /** Refutes that this speaker is suspect or dead with `incarnation`. `to` gets the message first. */
  refute(incarnation: number, to: SocketAddress, nowMs: number): GossipCommand[];
  onTcpAck(stream: string): void;
}

export class Exchanges {
  readonly #tools: ExchangeTools;
  readonly #joins: Joins;
  /** The addresses of open connections, by the name of the connection. */
  readonly #dialled = new Map<string, SocketAddress>();
  #count = 0;

  constructor(tools: ExchangeTools) {
    this.#tools = tools;
    this.#joins = new Joins({ ...tools, dial: (streams) => this.#dialToJoin(streams) });
  }

  join(addresses: readonly SocketAddress[]): GossipCommand[] {
    return this.#joins.begin(addresses);
  }

  /** Undefined if the timer belongs to another part of gossip. */
  onTimer(name: string): GossipCommand[] | undefined {
    return this.#joins.onTimer(name);
  }

  begin(to: SocketAddress): GossipCommand {
    const message = this.#ownState(false);
    const stream = `${exchangePrefix}${this.#count++}`;
    const { tcpTimeoutMs: timeoutMs } = this.#tools.timings;
    return this.#addDial({ kind: "dial", stream, to, message, timeoutMs });
  }

  /** An exchange outside the regular interval. Nothing happens if one with this address or too many others are open. */
  beginExtra(to: SocketAddress): GossipCommand[] {
    const open = [...this.#dialled].filter(([stream]) => stream.startsWith(exchangePrefix));
    const isOpen = open.some(([, { address, port }]) => address === to.address && port === to.port);
    return isOpen || open.length >= maxOpenExchanges ? [] : [this.begin(to)];
  }

  /** A message on a connection that another member opened. */
  onMessage(stream: string, message: StreamMessage, nowMs: number): GossipCommand[] {
    if (message.kind === "ping") {
      const isForThisSpeaker = message.node === "" || message.node === this.#tools.name;
      const ack = { kind: "ack", seqNo: message.seqNo } as const;
      return [{ kind: "answer", stream, message: isForThisSpeaker ? ack : undefined }];
    }
    if (message.kind !== "push-pull") return [{ kind: "answer", stream, message: undefined }];
    // The table before the merge, so that both sides see the same two tables (ML-70).
    const answer = this.#ownState(message.isJoin);
    const { commands } = this.#merge(message, nowMs);
    return [{ kind: "answer", stream, message: answer }, ...commands];
  }

  /** The answer on a connection that this speaker opened. */
  onAnswer(stream: string, message: StreamMessage, nowMs: number): GossipCommand[] {
    if (message.kind === "ack" && stream === probeStream(message.seqNo)) {
      this.#tools.onTcpAck(stream);
      return [];
    }
    if (message.kind === "push-pull") {
      const { commands, error } = this.#merge(message, nowMs);
      const refutation = error === undefined ? this.#refuteIn(stream, message.nodes, nowMs) : [];
      return [...commands, ...refutation, ...this.onEnd(stream, error)];
    }
    const error = message.kind === "error" ? message.error : `answered with ${message.kind}`;
    return this.onEnd(stream, error);
  }

  /** The connection ended. `error` is undefined if the exchange succeeded. */
  onEnd(stream: string, error: string | undefined): GossipCommand[] {
    this.#dialled.delete(stream);
    const joined = this.#joins.onEnd(stream, error);
    if (joined !== undefined) return joined;
    // A probe has its own timeout, so a failed connection needs no log line (ML-141).
    if (error === undefined || stream.startsWith(probePrefix)) return [];
    return [logLine("debug", { op: "memberlist", error, msg: "exchange of tables failed" })];
  }

  #ownState(isJoin: boolean): PushPull {
    return ownState(this.#tools.members(), isJoin, this.#tools.userState());
  }

  #dialToJoin(streams: ReadonlyMap<string, SocketAddress>): Dial[] {
    const message = this.#ownState(true);
    const { tcpTimeoutMs: timeoutMs } = this.#tools.timings;
    return [...streams].map(([stream, to]) =>
      this.#addDial({ kind: "dial", stream, to, message, timeoutMs }),
    );
  }

  #addDial(dial: Dial): Dial {
    this.#dialled.set(dial.stream, dial.to);
    return dial;
  }

  /**
   * If this speaker is suspect, dead or left in the table of the other side, it refutes that at once. By gossip alone
   * only some members would receive the refutation, and would miss a speaker that returns.
   */
  #refuteIn(stream: string, nodes: PushPull["nodes"], nowMs: number): GossipCommand[] {
    const to = this.#dialled.get(stream);
    const own = nodes.find(({ name }) => name === this.#tools.name);
    if (to === undefined || own === undefined || memberStates[own.state] === "alive") return [];
    return this.#tools.refute(own.incarnation, to, nowMs);
  }

  #merge(
    { nodes, userState }: PushPull,
    nowMs: number,
  ): { readonly commands: GossipCommand[]; readonly error: string | undefined } {
    const error = versionConflict(this.#tools.members(), nodes);
    if (error !== undefined) {
      const msg =
        "the protocol versions in the table of another member do not match, so it was not merged";
      return { commands: [logLine("warn", { op: "memberlist", error, msg })], error };
    }
    const merged = nodes.flatMap((node) => {
      const message = messageOfNode(node, this.#tools.name);
      return message === undefined ? [] : this.#tools.take(message, nowMs);
    });
    // The state comes first, because its claims have to be known before the table adds their owners.
    const state: GossipCommand[] =
      userState.length === 0 ? [] : [{ kind: "user-state", bytes: userState }];
    return { commands: [...state, ...merged], error: undefined };
  }
}

const probePrefix = "probe-";

/** The name of the connection for a ping over TCP. */
export function probeStream(seqNo: number): string {
  return `${probePrefix}${seqNo}`;
}
