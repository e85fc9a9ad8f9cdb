/**
 * The connections of a server whose clients are not authenticated. If all places are taken, the client with the most
 * connections loses its oldest one to a new client. So no client can block others by holding connections open.
 */
import type { Socket } from "node:net";

interface Place {
  readonly socket: Socket;
  readonly source: string;
  /** Whether the server is working on a request of this connection; absent: no. */
  isBusy: (() => boolean) | undefined;
}

export class OpenConnections {
  readonly #max: number;
  /**
   * By the client's address and port, which a connection and the TLS socket above it share, in the order of their
   * arrival.
   */
  readonly #places = new Map<string, Place>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Adds a connection. If all places are taken, another connection is closed, or this one if all others are busy. */
  add(socket: Socket): void {
    const key = keyOf(socket);
    const source = socket.remoteAddress ?? "";
    if (this.#places.size >= this.#max && !this.#makeRoom()) {
      socket.destroy();
      return;
    }
    this.#places.set(key, { socket, source, isBusy: undefined });
    socket.once("close", () => this.#places.delete(key));
  }

  /** Busy connections are not closed. */
  setBusy(socket: Socket, isBusy: (() => boolean) | undefined): void {
    const place = this.#places.get(keyOf(socket));
    if (place !== undefined) place.isBusy = isBusy;
  }

  /** The client has been authenticated, so its connection does not count any more. */
  release(socket: Socket): void {
    this.#places.delete(keyOf(socket));
  }

  closeAll(): void {
    for (const { socket } of this.#places.values()) socket.destroy();
  }

  #makeRoom(): boolean {
    const idle = [...this.#places].filter(([, { isBusy }]) => isBusy?.() !== true);
    const counts = new Map<string, number>();
    for (const [, { source }] of idle) counts.set(source, (counts.get(source) ?? 0) + 1);
    const max = Math.max(...counts.values());
    const oldest = idle.find(([, { source }]) => counts.get(source) === max);
    if (oldest === undefined) return false;
    const [key, { socket }] = oldest;
    this.#places.delete(key);
    socket.destroy();
    return true;
  }
}

function keyOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
