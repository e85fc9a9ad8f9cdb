/** A router on the loopback interface that takes every BGP session, and notes what it is sent. */
import assert from "node:assert/strict";
import { createServer, type Server, type Socket } from "node:net";
import type { AddressInfo } from "node:net";
import { encodeBgpMessage, MessageReader } from "../../src/protocols/bgp/message.ts";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import { eventually } from "./eventually.ts";
import { peerOpen, wordsOf } from "./bgp-talk.ts";

export const loopback = parseAddress("127.0.0.1") as NonNullable<ReturnType<typeof parseAddress>>;

/** The attribute with this community alone. */
const gracefulShutdown = Buffer.from("c00804ffff0000", "hex");

export class ScriptedRouter {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Of each connection what the speaker sent, in words, but for signs of life. */
  readonly sessions: string[][] = [];

  private constructor() {
    this.#server = createServer((socket) => this.#take(socket));
  }

  static async start(): Promise<ScriptedRouter> {
    const router = new ScriptedRouter();
    await new Promise<void>((resolve) => router.#server.listen(0, "127.0.0.1", resolve));
    return router;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get openConnections(): number {
    return this.#sockets.size;
  }

  #take(socket: Socket): void {
    const heard: string[] = [];
    this.sessions.push(heard);
    this.#sockets.add(socket);
    const reader = new MessageReader();
    socket.on("error", () => undefined);
    socket.on("close", () => this.#sockets.delete(socket));
    socket.on("data", (bytes: Buffer) => {
      for (const message of reader.read(bytes).messages) {
        if (message.type === "open") {
          socket.write(Buffer.concat([peerOpen(64513), encodeBgpMessage("keepalive")]));
        }
        if (message.type === "keepalive") continue;
        const isLastResort = Buffer.from(message.body).includes(gracefulShutdown);
        heard.push(wordsOf(message) + (isLastResort ? " as last resort" : ""));
      }
    });
  }

  /** Waits until a connection, the last one by default, has brought just these messages. */
  async hears(expected: readonly string[], session = -1): Promise<void> {
    await eventually(() => assert.deepEqual(this.sessions.at(session), ["open", ...expected]));
  }

  /** Its kernel takes what fits into its buffers, and nobody reads it; or somebody does again. */
  pause(isPaused: boolean): void {
    for (const socket of this.#sockets) {
      if (isPaused) socket.pause();
      else socket.resume();
    }
  }

  /** Closes all connections, and accepts new ones. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async stop(): Promise<void> {
    this.reset();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
