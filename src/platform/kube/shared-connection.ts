/** One HTTP/2 connection to an API server, which carries all requests and watches of a program (K8S-22). */

import type { ClientHttp2Session, ClientHttp2Stream } from "node:http2";
import { isIP } from "node:net";
import { connect, type ConnectionOptions, type TLSSocket } from "node:tls";
import { NamedTimers } from "../process/index.ts";
import {
  connectTimeoutMs,
  type HttpAnswer,
  type HttpCall,
  keepAliveProbeAfterMs,
  requestTimeoutMs,
  silenceError,
} from "./http-call.ts";

/**
 * The kernel notices a dead connection only while nothing waits to be sent. So a request without an answer after
 * `pingAfterMs` causes a PING. Without its answer new requests take a new connection after `replaceAfterMs`, and this
 * one is given up after `giveUpAfterMs`.
 */
const connectionChecks = { pingAfterMs: 1000, replaceAfterMs: 1000, giveUpAfterMs: 15_000 };

/** How much the server may send ahead of the reader, for one answer and for all. */
const [streamWindowBytes, connectionWindowBytes] = [512 * 1024, 4 * 1024 * 1024];
/** Beyond this Node refuses streams. The windows keep a connection far below it. */
const maxSessionMegabytes = 256;
const cancelCode = 8;
/** As Node's client of HTTP/1.1 names it. */
const cutCode = "ECONNRESET";

/** Begins a TLS connection that offers both versions of HTTP. The promise rejects if it fails or is destroyed. */
export function dialTls(
  options: ConnectionOptions & { readonly host: string },
): [TLSSocket, Promise<void>] {
  const socket = connect({
    ...(isIP(options.host) === 0 && { servername: options.host }),
    ...options,
    ALPNProtocols: ["h2", "http/1.1"],
  });
  const timer = setTimeout(() => socket.destroy(silenceError(false)), connectTimeoutMs);
  const opened = new Promise<void>((resolve, reject) => {
    socket.on("secureConnect", resolve).on("error", reject);
    socket.on("close", () => reject(cutError()));
  });
  return [socket, opened.finally(() => clearTimeout(timer))];
}

export class SharedConnection {
  readonly #session: ClientHttp2Session;
  readonly #checks: typeof connectionChecks;
  readonly #timers = new NamedTimers<"replace" | "give-up">((name) => {
    if (name === "replace") this.#isRetired = true;
    else this.#session.destroy(silenceError(true));
  });
  #isPinging = false;
  #isRetired = false;

  /** `socket` has agreed on HTTP/2. */
  constructor(origin: string, socket: TLSSocket, checks = connectionChecks) {
    socket.setKeepAlive(true, keepAliveProbeAfterMs);
    this.#checks = checks;
    this.#session = process.getBuiltinModule("node:http2").connect(origin, {
      createConnection: () => socket,
      settings: { enablePush: false, initialWindowSize: streamWindowBytes },
      maxSessionMemory: maxSessionMegabytes,
    });
    this.#session.setLocalWindowSize(connectionWindowBytes);
    // Each request gets the error too.
    this.#session.on("error", () => undefined);
    this.#session.on("close", () => {
      this.#timers.cancelAll();
      // Node waits for the server to close its side, which a dead one never does.
      socket.destroy();
    });
  }

  /** Whether new requests should use it. */
  get isUsable(): boolean {
    return !this.#isRetired && !this.#session.closed && !this.#session.destroyed;
  }

  /** Takes no more requests, and ends when those on it have. */
  retire(): void {
    this.#isRetired = true;
    if (!this.#isPinging) this.#session.close();
  }

  /** Resolves as soon as the headers of the answer have arrived. */
  send({ method, path, headers, body, signal, isStream }: HttpCall): Promise<HttpAnswer> {
    return new Promise((resolve, reject) => {
      const stream = this.#session.request(
        { ...headers, ":method": method, ":path": path },
        { endStream: body === undefined, ...(signal && { signal }) },
      );
      const unanswered = setTimeout(() => this.#ping(), this.#checks.pingAfterMs);
      stream.setTimeout(requestTimeoutMs, () => stream.destroy(silenceError(true)));
      stream.on("response", (answer) => {
        clearTimeout(unanswered);
        if (isStream) stream.setTimeout(0);
        const statusCode = answer[":status"];
        resolve({ statusCode, headers: answer, [Symbol.asyncIterator]: () => bodyOf(stream) });
      });
      stream.on("error", reject);
      stream.on("close", () => {
        // A caller that has given up says nothing about the connection, so the check goes on.
        if (signal?.aborted === true) unanswered.unref();
        else clearTimeout(unanswered);
        reject(cutError());
      });
      if (body !== undefined) stream.end(body);
    });
  }

  #ping(): void {
    if (this.#isPinging || this.#session.destroyed) return;
    this.#isPinging = true;
    this.#timers.set("replace", this.#checks.replaceAfterMs);
    this.#timers.set("give-up", this.#checks.giveUpAfterMs);
    // It fails at once on a connection that is closing. Its watches are left to the kernel's probes.
    this.#session.ping(() => {
      this.#isPinging = false;
      this.#timers.cancelAll();
      if (this.#isRetired) this.#session.close();
    });
  }
}

/** Node ends the stream of a connection that was cut as if its body were complete. */
async function* bodyOf(stream: ClientHttp2Stream): AsyncGenerator<Buffer> {
  try {
    yield* stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>;
    if (stream.rstCode) throw cutError();
  } finally {
    // A reader that stops early must end the stream at the server too.
    if (!stream.closed) stream.close(cancelCode);
    stream.destroy();
  }
}

function cutError(): Error {
  return Object.assign(new Error("the connection was cut"), { code: cutCode });
}
