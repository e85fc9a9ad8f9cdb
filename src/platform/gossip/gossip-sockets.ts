/** The sockets of gossip: one port for UDP and TCP (ML-1 to ML-7). They only encode and decode messages. */

import { randomFillSync } from "node:crypto";
import { createSocket, type RemoteInfo, type Socket as UdpSocket } from "node:dgram";
import { connect, createServer, isIPv6, type Server, type Socket } from "node:net";
import {
  decodePacket,
  encodePacket,
  encodeStream,
  type GossipCommand,
  type GossipEvent,
  Keyring,
  type SecretKeys,
  type SocketAddress,
  type ProblemReason,
  type StreamMessage,
  StreamReader,
} from "../../protocols/memberlist/index.ts";
import { OpenConnections } from "../http/index.ts";

export interface GossipSocketOptions {
  readonly address: string;
  readonly port: number;
  readonly label?: Uint8Array;
  /** The first key encrypts, and all keys decrypt. Empty: plain text. The keys of a keyring may change. */
  readonly keys: SecretKeys | Keyring;
  readonly compresses: boolean;
  readonly verifiesIncoming: boolean;
  readonly verifiesOutgoing: boolean;
  /** A message on a connection that another member opened (ML-6). */
  readonly tcpTimeoutMs: number;
  readonly onEvent: (event: GossipEvent) => void;
  /** Bytes that were dropped, with their sender. */
  readonly onProblem: (reason: ProblemReason, from: string) => void;
}

type Send = Extract<GossipCommand, { kind: "send" }>;
type Dial = Extract<GossipCommand, { kind: "dial" }>;

const receiveBufferBytes = 2 * 1024 * 1024;
const minBufferBytes = 64 * 1024;
/**
 * ML-77: limits connections whose first message shows that the client knows the key. Connections without a message yet
 * have their own limit.
 */
const maxServed = 128;
const maxSilent = 128;
const nonceBytes = 12;

export class GossipSockets {
  readonly #options: GossipSocketOptions;
  readonly #keyring: Keyring;
  readonly #udp: UdpSocket;
  readonly #tcp: Server;
  readonly #accepted = new Map<string, Socket>();
  readonly #silent = new OpenConnections(maxSilent);
  readonly #dialled = new Set<Socket>();
  readonly #nonces = new NoncePool();
  /** The messages that were sent last, with their packets. */
  #last:
    | (Pick<Send, "messages" | "withChecksum"> & {
        readonly packets: Map<SecretKeys, readonly Uint8Array[]>;
      })
    | undefined;
  #accepts = 0;

  private constructor(options: GossipSocketOptions) {
    this.#options = options;
    this.#keyring = Keyring.of(options.keys);
    const family = isIPv6(options.address) ? 6 : 4;
    this.#udp = createSocket({
      type: `udp${family}`,
      // For `ShortHeartbeatSocket`. The TCP listener keeps a second speaker off the port.
      reusePort: true,
      // Accepts only addresses of the socket's family, so that Node neither looks up a name nor checks the address for
      // each packet.
      lookup: (host, _options, callback) => callback(null, host, family),
    });
    this.#udp.on("message", (bytes, from) => this.#onPacket(bytes, from));
    // The socket reports a packet that could not be delivered as an error. The next packet may get through.
    this.#udp.on("error", () => undefined);
    this.#tcp = createServer({ allowHalfOpen: false }, (socket) => this.#accept(socket));
  }

  /** Listens on both. Rejects with the port and the fix if that fails. */
  static async open(options: GossipSocketOptions): Promise<GossipSockets> {
    const sockets = new GossipSockets(options);
    try {
      await sockets.#listen();
      return sockets;
    } catch (cause) {
      sockets.close();
      const { address, port } = options;
      const why = (cause as Error).message;
      const fix = "free the port, or choose another with METALLB_ML_BIND_PORT on all speakers";
      throw new Error(`gossip cannot listen on ${address}, port ${port}: ${why}; ${fix}`, {
        cause,
      });
    }
  }

  /** The given port, or the one that the kernel chose if the given port was 0. */
  get port(): number {
    return this.#udp.address().port;
  }

  send({ to, messages, withChecksum }: Send): void {
    // Without a callback, because the result is not needed, and Node would use a turn of the event loop to report it.
    const isUserMessage = messages.length === 1 && messages[0]?.message.kind === "user";
    const onSent = isUserMessage
      ? undefined
      : (error: Error | null): void => {
          if (error) this.#options.onEvent({ kind: "send-failed", to });
        };
    for (const keys of this.#keyring.secretsTo(to.address)) {
      for (const packet of this.#packets(messages, withChecksum, keys)) {
        this.#udp.send(packet, to.port, to.address, onSent);
      }
    }
  }

  /** A message for several members is encoded and encrypted once. Equal packets reveal no more than one of them. */
  #packets(
    messages: Send["messages"],
    withChecksum: boolean,
    keys: SecretKeys,
  ): readonly Uint8Array[] {
    if (this.#last?.messages !== messages || this.#last.withChecksum !== withChecksum) {
      this.#last = { messages, withChecksum, packets: new Map() };
    }
    const known = this.#last.packets.get(keys);
    if (known !== undefined) return known;
    const parts = messages.map(({ bytes }) => bytes);
    const packets = encodePacket(parts, { ...this.#encoding(keys), withChecksum });
    this.#last.packets.set(keys, packets);
    return packets;
  }

  dial(command: Dial): void {
    this.#dial(command, this.#keyring.secretsTo(command.to.address)[0]!, true);
  }

  /** A peer that lacks the key answers with an error in its own. If that is known here, one more attempt uses it. */
  #dial(command: Dial, keys: SecretKeys, mayRepeat: boolean): void {
    const { stream, to, message, timeoutMs } = command;
    const socket = connect({ host: to.address, port: to.port });
    const end = (event: GossipEvent | { readonly again: SecretKeys }): void => {
      clearTimeout(timer);
      if (!this.#dialled.delete(socket)) return;
      socket.destroy();
      if ("again" in event) this.#dial(command, event.again, false);
      else this.#options.onEvent(event);
    };
    const fail = (error: string): void => end({ kind: "stream-failed", stream, error });
    const timer = setTimeout(() => fail(`no answer within ${timeoutMs} ms`), timeoutMs);
    this.#dialled.add(socket);
    socket.on("error", (error) => fail(error.message));
    socket.on("close", () => fail("closed without an answer"));
    socket.on("connect", () => socket.write(encodeStream(message, this.#encoding(keys))));
    const reader = this.#reader(to.address, true);
    socket.on("data", (chunk) => {
      const read = reader.push(chunk as Buffer);
      if (read.kind === "message") {
        const again = this.#keyring.secretsTo(to.address)[0]!;
        if (mayRepeat && read.message.kind === "error" && again !== keys) end({ again });
        else end({ kind: "stream-answer", stream, message: read.message });
      }
      if (read.kind === "failed") {
        this.#options.onProblem(read.reason, to.address);
        fail(read.detail);
      }
    });
  }

  /** Answers on a connection that another member opened, and closes it. */
  answer(stream: string, message: StreamMessage | undefined): void {
    const socket = this.#accepted.get(stream);
    if (socket === undefined) return;
    if (message === undefined) socket.destroy();
    else this.#endWith(socket, message);
  }

  close(): void {
    for (const socket of [...this.#accepted.values(), ...this.#dialled]) socket.destroy();
    this.#silent.closeAll();
    this.#accepted.clear();
    this.#dialled.clear();
    this.#tcp.close();
    try {
      this.#udp.close();
    } catch {
      // the connection never opened
    }
  }

  async #listen(): Promise<void> {
    const { address, port } = this.#options;
    await new Promise<void>((listening, failed) => {
      this.#tcp.once("error", failed);
      // While this process is paused, the requests of other speakers to its node wait in the backlog (L2-230).
      this.#tcp.listen({ host: address, port, backlog: 4096 }, listening);
    });
    const tcpAddress = this.#tcp.address();
    const given = tcpAddress !== null && typeof tcpAddress === "object" ? tcpAddress.port : port;
    await new Promise<void>((listening, failed) => {
      this.#udp.once("error", failed);
      this.#udp.bind({ address, port: given }, () => {
        this.#udp.off("error", failed);
        askForReceiveBuffer((bytes) => this.#udp.setRecvBufferSize(bytes));
        listening();
      });
    });
  }

  #onPacket(bytes: Uint8Array, { address, port }: RemoteInfo): void {
    const decoded = decodePacket(bytes, this.#decoding(address));
    for (const { reason } of decoded.problems) this.#options.onProblem(reason, address);
    if (decoded.messages.length === 0) return;
    const from: SocketAddress = { address, port };
    this.#options.onEvent({ kind: "packet", from, messages: decoded.messages });
  }

  #accept(socket: Socket): void {
    const stream = `in-${this.#accepts++}`;
    const from = socket.remoteAddress ?? "unknown";
    socket.on("close", () => this.#accepted.delete(stream));
    socket.on("error", () => socket.destroy());
    this.#silent.add(socket);
    const timer = setTimeout(() => socket.destroy(), this.#options.tcpTimeoutMs);
    socket.on("close", () => clearTimeout(timer));
    const reader = this.#reader(from, false);
    socket.on("data", (chunk) => {
      const read = reader.push(chunk as Buffer);
      if (read.kind === "more") return;
      socket.removeAllListeners("data");
      if (read.kind === "failed") {
        this.#options.onProblem(read.reason, from);
        // ML-75: the other side should get the reason.
        this.#endWith(socket, { kind: "error", error: read.detail });
        return;
      }
      this.#silent.release(socket);
      if (this.#accepted.size >= maxServed) {
        socket.destroy();
        return;
      }
      this.#accepted.set(stream, socket);
      this.#options.onEvent({ kind: "stream-message", stream, message: read.message });
    });
  }

  #endWith(socket: Socket, message: StreamMessage): void {
    const [keys] = this.#keyring.secretsTo(socket.remoteAddress ?? "");
    socket.end(encodeStream(message, { ...this.#encoding(keys!), isAnswer: true }));
  }

  #reader(from: string, isAnswer: boolean): StreamReader {
    return new StreamReader({ ...this.#decoding(from), isAnswer });
  }

  #decoding(from: string): Parameters<typeof decodePacket>[1] {
    const { label, verifiesIncoming } = this.#options;
    return {
      keys: this.#keyring.keysFrom(from),
      onOpened: (key) => this.#keyring.heard(from, key),
      verifiesIncoming,
      ...(label !== undefined && { label }),
    };
  }

  #encoding(
    keys: SecretKeys,
  ): Pick<Parameters<typeof encodeStream>[1], "keys" | "compresses" | "nonce" | "label"> {
    const { label, compresses, verifiesOutgoing } = this.#options;
    return {
      keys: verifiesOutgoing ? keys : [],
      compresses,
      nonce: (length) => this.#nonces.take(length),
      ...(label !== undefined && { label }),
    };
  }
}

/**
 * ML-3: requests smaller and smaller buffers until `ask` does not throw. Below 64 KiB the kernel's default has to do.
 */
export function askForReceiveBuffer(ask: (bytes: number) => void): void {
  for (let bytes = receiveBufferBytes; bytes >= minBufferBytes; bytes /= 2) {
    try {
      return ask(bytes);
    } catch {
      // the size was too large
    }
  }
}

/** Random bytes for a thousand packets at a time, to make one system call instead of a thousand. */
class NoncePool {
  readonly #bytes = new Uint8Array(1000 * nonceBytes);
  #at = this.#bytes.length;

  take(length: number): Uint8Array {
    if (this.#at + length > this.#bytes.length) {
      randomFillSync(this.#bytes);
      this.#at = 0;
    }
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
  }
}
