/**
 * Asks a Service again and again, each time from another port: `udp-client-program.ts ADDRESS`. Prints a line of JSON ten times a
 * second: what has become of the requests.
 */
import { createSocket } from "node:dgram";

export interface Traffic {
  readonly sent: number;
  /** All requests up to this one were answered or are lost. */
  readonly settled: number;
  /** The last one that nobody answered. */
  readonly lastLost: number;
  /** By node. */
  readonly answers: Readonly<Record<string, number>>;
  /** The report is the response to a line of input. */
  readonly isRequested?: true;
}

const [address] = process.argv.slice(2);
const open = new Set<number>();
const answers: Record<string, number> = {};
/** More than a busy machine needs, as a late answer is none that was lost. */
const patienceMs = 5000;
let sent = 0;
let lastLost = 0;

function ask(): void {
  sent += 1;
  const number = sent;
  open.add(number);
  const socket = createSocket("udp4");
  const settle = (): void => {
    clearTimeout(timer);
    open.delete(number);
    socket.close();
  };
  const timer = setTimeout(() => {
    lastLost = Math.max(lastLost, number);
    settle();
  }, patienceMs);
  socket.on("message", (name) => {
    answers[name.toString()] = (answers[name.toString()] ?? 0) + 1;
    settle();
  });
  // No route, for a moment: that request is lost too.
  socket.on("error", () => {});
  socket.send("who?", 7000, address, () => {});
}

function report(more: Partial<Traffic> = {}): void {
  const settled = Math.min(...open, sent + 1) - 1;
  console.log(JSON.stringify({ sent, settled, lastLost, answers, ...more } satisfies Traffic));
}

setInterval(ask, 10);
setInterval(report, 100);
process.stdin.on("data", () => report({ isRequested: true }));
