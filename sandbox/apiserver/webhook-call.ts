/** Calls a webhook: sends a review and reads its response. */
import { once } from "node:events";
import { request as plainRequest, type IncomingMessage } from "node:http";
import { request as tlsRequest, type RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import { isRecord, type JsonObject, formatJson, parseJson } from "../../src/base/index.ts";
import type { Store } from "./store.ts";
import { shownUrl, webhookUrl, type ClientConfig } from "./webhook-address.ts";

/**
 * The `response` of the review. If there is none in time, it throws an error with the URL, in the words of Kubernetes.
 */
export async function callWebhook(
  store: Store,
  clientConfig: ClientConfig,
  review: JsonObject,
  timeoutSeconds: number,
): Promise<JsonObject> {
  try {
    const { url, serverName } = webhookUrl(store, clientConfig);
    const ca = clientConfig.caBundle ? Buffer.from(clientConfig.caBundle, "base64") : undefined;
    const reply = await post(url, formatJson(review), {
      ...(ca ? { ca } : {}),
      ...(serverName ? { servername: serverName } : {}),
      signal: AbortSignal.timeout(timeoutSeconds * 1000),
    });
    return await responseIn(reply);
  } catch (error) {
    const url = shownUrl(clientConfig, timeoutSeconds);
    throw new Error(`Post "${url}": ${reasonIn(error as Error)}`, { cause: error });
  }
}

async function responseIn(reply: IncomingMessage): Promise<JsonObject> {
  const body = await text(reply);
  if (reply.statusCode !== 200) {
    throw new Error(`answered ${reply.statusCode}: ${body.slice(0, 200)}`);
  }
  const parsed = parseJson(body);
  if (isRecord(parsed) && isRecord(parsed.response)) return parsed.response;
  throw new Error("the answer is no review with a response");
}

interface NetworkError extends Error {
  readonly code?: string;
  readonly address?: string;
  readonly port?: number;
}

function reasonIn({ name, message, code, address, port }: NetworkError): string {
  if (code === "ECONNREFUSED") return `dial tcp ${address}:${port}: connect: connection refused`;
  return name === "AbortError" || name === "TimeoutError" ? "context deadline exceeded" : message;
}

/** Each call has a new connection, as the address and the authority of a webhook may change at any time. */
async function post(url: string, body: string, options: RequestOptions): Promise<IncomingMessage> {
  const send = url.startsWith("https:") ? tlsRequest : plainRequest;
  const headers = { "content-type": "application/json" };
  const request = send(url, { ...options, method: "POST", agent: false, headers });
  // The reader of the answer gets errors that happen after its beginning.
  request.on("error", () => undefined);
  request.end(body);
  const [reply] = (await once(request, "response")) as [IncomingMessage];
  return reply;
}
