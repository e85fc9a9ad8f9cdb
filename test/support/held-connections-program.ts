/**
 * `held-connections-program.ts HOST PORT COUNT`: opens connections, and sends one HTTP request after another on each. At
 * the start and for each line of input it prints how many have broken, once all others have had two more answers. When
 * its input ends it closes them.
 */
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { eventually } from "./eventually.ts";

const [host = "", port, count] = process.argv.slice(2);
/** It takes several segments, which the kernel passes on as one large packet. */
const body = "x".repeat(5000);
const request = `POST / HTTP/1.1\r\nHost: web\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const pauseMs = 50;

const connections = Array.from({ length: Number(count) }, () => {
  const socket = connect({ host, port: Number(port) });
  const connection = { socket, answers: 0 };
  const ask = (): unknown => socket.writable && socket.write(request);
  socket.on("connect", ask).on("error", () => undefined);
  // A client whose request was acknowledged only waits, and would never get the reset of a server that is gone. Servers
  // ignore an empty line before a request.
  setInterval(() => socket.writable && socket.write("\r\n"), 1000).unref();
  socket.on("data", (data: Buffer) => {
    if (!data.includes("HTTP/1.1 200")) return;
    connection.answers++;
    setTimeout(ask, pauseMs);
  });
  return connection;
});

async function report(): Promise<void> {
  const before = connections.map(({ answers }) => answers);
  const isPending = ({ socket, answers }: (typeof connections)[number], index: number): boolean =>
    !socket.destroyed && answers < before[index]! + 2;
  await eventually(
    () => connections.filter(isPending).length,
    (pending) => pending === 0,
    { withinMs: 30_000 },
  );
  console.log(connections.filter(({ socket }) => socket.destroyed).length);
}

await report();
for await (const _ of createInterface(process.stdin)) await report();
for (const { socket } of connections) socket.end();
