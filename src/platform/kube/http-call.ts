/** A request to the API server and its answer, in either version of HTTP. */

import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Socket } from "node:net";
import { pipeline } from "node:stream";
import { collectBounded, inputLimits } from "../process/index.ts";

export interface HttpCall {
  readonly method: string;
  /** The path with the query, as in the request line. */
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: string;
  readonly signal?: AbortSignal | undefined;
  /** The answer has no time limit. Over HTTP/1.1 it must still not pause for longer than `maxSilenceMs`. */
  readonly isStream?: boolean;
  /** Asked when the connection is ready, just before the request leaves. */
  readonly untilAllowed?: UntilAllowed | undefined;
}

/** Undefined if a request may be sent now. Else a promise after which to ask again. */
export type UntilAllowed = () => Promise<void> | undefined;

/** Reading the body throws if it breaks off. */
export type HttpAnswer = Pick<IncomingMessage, "statusCode" | "headers"> & AsyncIterable<Buffer>;

export const connectTimeoutMs = 10_000;
/** The maximum time without data, for a request that is no stream. */
export const requestTimeoutMs = 30_000;
/**
 * HTTP/1.1 has no PING, and a TCP proxy answers the kernel's probes even if the server behind it is dead. So the server is
 * asked to end each watch after this time, which shows that it is alive (K8S-24).
 */
export const http1WatchSeconds = 9;
/** The maximum time without data for such a watch, and for the first answer on a connection that has been idle. */
export const maxSilenceMs = 12_000;

/** IPv6 addresses have brackets only in a URL. */
export function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}

/** The error after one of these times. */
export function silenceError(isConnected: boolean): Error {
  const code = isConnected ? "ERR_KUBE_SILENT" : "ETIMEDOUT";
  return Object.assign(new Error("no answer in time"), { code });
}

/**
 * Tells `onResult` whether the socket has received nothing since it had read `bytesRead`. After a pause of this process its
 * timers run before it reads what has arrived meanwhile, so that is done first.
 */
export function checkSilence(
  socket: Socket,
  bytesRead: number,
  onResult: (isSilent: boolean) => void,
): void {
  setImmediate(() => onResult(socket.bytesRead === bytesRead));
}

/** Rejects as soon as the signal aborts. Others may wait for the same work, so that goes on. */
export function untilAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason as Error);
    if (signal.aborted) onAbort();
    signal.addEventListener("abort", onAbort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
}

/** Calls `send` in the same turn in which the request is found to be allowed. */
export async function whenAllowed<T>(
  call: Pick<HttpCall, "untilAllowed" | "signal">,
  send: () => T,
): Promise<Awaited<T>> {
  for (;;) {
    const waiting = call.untilAllowed?.();
    call.signal?.throwIfAborted();
    if (waiting === undefined) return await send();
    await untilAborted(waiting, call.signal);
  }
}

/** The whole body as text. `from` names the server or the request. Throws `InputLimitError`. */
export async function readText(answer: HttpAnswer, from = "the server"): Promise<string> {
  return (await collectBounded(answer, `the response of ${from}`, inputLimits.response)).toString();
}

/** The body as the server meant it. An API server compresses answers above 128 KiB, if the request allows that. */
export async function decodedBody(answer: HttpAnswer): Promise<AsyncIterable<Buffer>> {
  if (answer.headers["content-encoding"] !== "gzip") return answer;
  const { createGunzip } = await import("node:zlib");
  // An error on the way reaches the reader of the last stream.
  return pipeline(answer, createGunzip({ chunkSize: 64 * 1024 }), () => undefined);
}
