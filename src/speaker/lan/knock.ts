/** Asks a host whether it lives, by a TCP connection. */
import { connect, type Socket } from "node:net";

/** The ring asks again sooner than TCP would. */
const timeoutMs = 900;

/** Calls back if the host accepts or refuses a connection, which is closed at once. */
export function knock(host: string, port: number, onAnswer: (isOpen: boolean) => void): Socket {
  const socket = connect({ host, port, timeout: timeoutMs }, () => {
    socket.destroy();
    onAnswer(true);
  });
  socket.on("timeout", () => socket.destroy());
  return socket.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === "ECONNREFUSED" || code === "ECONNRESET") onAnswer(false);
  });
}
