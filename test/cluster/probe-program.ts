/**
 * Runs on the client: `probe-program.ts URL...`. Asks for each URL every 20 ms by a new connection until its standard
 * input ends. Prints "served" once each URL has been, and at last what became of all attempts since then, as one JSON line.
 *
 * No node knows the connections of another, so one that is open when its address moves is cut, with every load balancer of
 * this kind. Its client connects again, and so does this one. While the address is handed over two nodes answer for it, and
 * this client asks anew all the time, so the second connection may be cut too: lost is what a second does not bring.
 */
import { spawn } from "node:child_process";
import { get } from "node:http";

export interface Attempt {
  /** Milliseconds since all URLs were served. */
  readonly at: number;
  /** When an open connection first broke. Then the client connects again. */
  cutAt?: number;
  /** The error; absent if the answer was complete. */
  why?: string;
}

const everyMs = 20;
const forgetMs = 200;
/**
 * A client asks for a hardware address again after a second, so one lost request does not count as a lost connection.
 */
const giveUpMs = 3000;
const handOverMs = 1000;
const urls = process.argv.slice(2);
const attempts: Attempt[][] = urls.map(() => []);
const waiting = new Set(urls);
let start = performance.now();

/** Attempts before all URLs were served do not count. */
function begin(): void {
  for (const list of attempts) list.length = 0;
  start = performance.now();
  process.stdout.write("served\n");
}

function attempt(url: string, entry: Attempt): void {
  let isOpen = false;
  const fail = (why: string): void => {
    entry.why = why;
    if (!isOpen) return;
    entry.cutAt ??= performance.now();
    if (performance.now() - entry.cutAt < handOverMs) attempt(url, entry);
  };
  const request = get(url, { agent: false, timeout: giveUpMs }, (reply) => {
    reply.on("error", ({ message }) => fail(message));
    reply.on("end", () => {
      delete entry.why;
      if (waiting.delete(url) && waiting.size === 0) begin();
    });
    reply.resume();
  });
  request.on("socket", (socket) => socket.on("connect", () => (isOpen = true)));
  request.on("timeout", () => request.destroy(new Error(`no answer in ${giveUpMs} ms`)));
  request.on("error", ({ message, code }: NodeJS.ErrnoException) => {
    // A refused connection has another code. This one was open, and was reset before the process learned that.
    isOpen ||= code === "ECONNRESET";
    fail(message);
  });
}

const timer = setInterval(() => {
  for (const [index, url] of urls.entries()) {
    const entry: Attempt = { at: Math.round(performance.now() - start), why: "no answer" };
    attempts[index]?.push(entry);
    attempt(url, entry);
  }
}, everyMs);

/** Clears the neighbour table, so that a node must answer for the addresses all the time. */
const forgetting = setInterval(() => {
  const states = ["reachable", "stale", "delay", "probe"].flatMap((state) => ["nud", state]);
  spawn("ip", ["neigh", "flush", "dev", "eth0", ...states], { stdio: "ignore" });
}, forgetMs);

process.stdin.on("end", () => {
  clearInterval(timer);
  clearInterval(forgetting);
  // The last connections end with their answer or their timeout. Nothing else keeps this process running.
  process.once("beforeExit", () => process.stdout.write(`${JSON.stringify(attempts)}\n`));
});
process.stdin.resume();
