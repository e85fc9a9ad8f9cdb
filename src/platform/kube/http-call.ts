/** A request to the API server and its answer, in either version of HTTP. */

import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { pipeline } from "node:stream";

export interface HttpCall {
  readonly method: string;
  /** The path with the query, as in the request line. */
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body?: string;
  readonly signal?: AbortSignal | undefined;
  /** The answer has no time limit and may have pauses of any length. */
  readonly isStream?: boolean;
}

/** Reading the body throws if it breaks off. */
export type HttpAnswer = Pick<IncomingMessage, "statusCode" | "headers"> & AsyncIterable<Buffer>;

export const connectTimeoutMs = 10_000;
/** The maximum time without data, for a request that is no stream. */
export const requestTimeoutMs = 30_000;
/** The kernel detects a dead connection this long after its last byte, plus ten probes of one second each. */
export const keepAliveProbeAfterMs = 15_000;

/** The error after one of these times. */
export function silenceError(isConnected: boolean): Error {
  const code = isConnected ? "ERR_KUBE_SILENT" : "ETIMEDOUT";
  return Object.assign(new Error("no answer in time"), { code });
}

/** The whole body as text. */
export async function readText(answer: HttpAnswer): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of answer) chunks.push(chunk);
  return Buffer.concat(chunks).toString("utf8");
}

/** The body as the server meant it. An API server compresses answers above 128 KiB, if the request allows that. */
export async function decodedBody(answer: HttpAnswer): Promise<AsyncIterable<Buffer>> {
  if (answer.headers["content-encoding"] !== "gzip") return answer;
  const { createGunzip } = await import("node:zlib");
  // An error on the way reaches the reader of the last stream.
  return pipeline(answer, createGunzip({ chunkSize: 64 * 1024 }), () => undefined);
}
