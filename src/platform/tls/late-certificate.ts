/**
 * Creates a certificate when the first client connects, because that takes time and memory, and most processes never
 * need it.
 */

import type { Server, Socket } from "node:net";

/**
 * Holds connections to `server` back until `prepare` has succeeded. If it fails they are closed, and the next
 * connection tries again.
 */
export function prepareAtFirstCall(server: Server, prepare: () => Promise<void>): void {
  const accept = server.listeners("connection");
  server.removeAllListeners("connection");
  let prepared: Promise<void> | undefined;
  server.on("connection", (socket: Socket) => {
    prepared ??= prepare();
    prepared.then(
      () => {
        for (const listener of accept) listener.call(server, socket);
      },
      () => {
        prepared = undefined;
        socket.destroy();
      },
    );
  });
}
