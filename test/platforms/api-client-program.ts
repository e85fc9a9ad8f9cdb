/**
 * `api-client-program.ts KUBECONFIG TIMEOUT_MS`: reads an object from etcd ten times a second over a new connection, and as often
 * over one that it keeps, with HTTP/2 as Kubernetes' own clients do. It verifies certificates. It prints `ApiClientCount` twice a second.
 */
import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect, constants } from "node:http2";
import { createSecureContext } from "node:tls";
import { parse } from "yaml";

export interface ApiClientCount {
  /** Of new connections: how many that began after the last failed one were served. */
  readonly servedSince: number;
  /** From the beginning of the first failed new connection to that of the one after the last. */
  readonly outageMs: number;
  /** The causes, for both kinds of connection. */
  readonly failures: Readonly<Record<string, number>>;
  /** How many kept connections it has needed. */
  readonly kept: number;
}

const everyMs = 100;
const timeoutMs = Number(process.argv[3]);
const { clusters, users } = parse(readFileSync(process.argv[2]!, "utf8"));
const decoded = (text: string): Buffer => Buffer.from(text, "base64");
const secureContext = createSecureContext({
  ca: decoded(clusters[0].cluster["certificate-authority-data"]),
  cert: decoded(users[0].user["client-certificate-data"]),
  key: decoded(users[0].user["client-key-data"]),
});
const open = (): ClientHttp2Session =>
  connect(clusters[0].cluster.server, { secureContext }).on("error", () => {});

const failures: Record<string, number> = {};
const [servedMs, failedMs]: [number[], number[]] = [[], []];
let [session, kept] = [open(), 1];

function keptSession(): ClientHttp2Session {
  if (session.closed || session.destroyed) [session, kept] = [open(), kept + 1];
  return session;
}

async function isServed(over: ClientHttp2Session, kind: string): Promise<boolean> {
  const outcome = await new Promise<string>((resolve) => {
    const stream = over.request(
      { ":path": "/api/v1/namespaces/default" },
      { signal: AbortSignal.timeout(timeoutMs) },
    );
    const causeOf = (error: Error): string =>
      stream.rstCode === constants.NGHTTP2_REFUSED_STREAM
        ? "refused"
        : ((error.cause ?? error) as Error).message;
    stream
      .on("response", (headers) => resolve(`status ${headers[":status"]}`))
      .on("error", (error: Error) => resolve(causeOf(error)))
      .on("close", () => resolve("closed"))
      .resume();
  });
  if (outcome === "status 200") return true;
  // It has crossed the server's notice of its end. HTTP/2 promises that it was not handled, and Go's client sends it again.
  if (outcome === "refused" && kind === "kept" && over !== keptSession())
    return isServed(keptSession(), kind);
  failures[`${kind}: ${outcome}`] = (failures[`${kind}: ${outcome}`] ?? 0) + 1;
  return false;
}

setInterval(async () => {
  void isServed(keptSession(), "kept");
  const [fresh, beganMs] = [open(), performance.now()];
  ((await isServed(fresh, "new")) ? servedMs : failedMs).push(beganMs);
  fresh.destroy();
}, everyMs);

setInterval(() => {
  const lastMs = Math.max(...failedMs);
  const count: ApiClientCount = {
    servedSince: servedMs.filter((ms) => ms > lastMs).length,
    outageMs: Math.max(0, Math.round(lastMs + everyMs - Math.min(...failedMs))),
    failures,
    kept,
  };
  process.stdout.write(`${JSON.stringify(count)}\n`);
}, 500);
process.stdin.on("end", () => process.exit(0)).resume();
