/**
 * `connections-program.ts URL PORT`: asks for the URL by a new connection every 20 ms until its standard input ends.
 * Then it prints all attempts as JSON. Source ports count up from PORT.
 */
import { get } from "node:http";

/** `Date.now()` at the start of the attempt, and the page; null: the connection was lost. */
export type Connection = readonly [atMs: number, page: string | null];

/** The kernel repeats a SYN after a second. A connection that needs this counts as lost. */
const giveUpMs = 900;
const attempts: Connection[] = [];
let nextPort = Number(process.argv[3]);

const timer = setInterval(() => {
  const atMs = Date.now();
  let page: string | null = null;
  const options = { agent: false, localPort: nextPort++, signal: AbortSignal.timeout(giveUpMs) };
  get(process.argv[2] ?? "", options, (reply) =>
    reply.on("data", (data: Buffer) => (page = data.toString())),
  )
    .on("error", () => undefined)
    .on("close", () => attempts.push([atMs, page]));
}, 20);

process.stdin.resume().on("end", () => clearInterval(timer));
process.once("beforeExit", () => process.stdout.write(JSON.stringify(attempts)));
