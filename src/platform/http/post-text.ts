/**
 * Sends a POST over TLS to a program of metallb-ts. Its certificate is self-signed, so the caller must authenticate the
 * answer by its content.
 */

import { https } from "./node-http.ts";
import { responseText } from "./response-text.ts";

/** The maximum size of an answer. */
const maxBytes = 1024 * 1024;

export interface PostAnswer {
  readonly status: number;
  readonly text: string;
}

export class TlsPoster {
  /** Created for the first request. */
  #agent: InstanceType<typeof https.Agent> | undefined;

  /** Rejects if there is no answer within `timeoutMs`, or if it is too large. */
  post(url: string, body: string, timeoutMs: number): Promise<PostAnswer> {
    this.#agent ??= new https.Agent({ keepAlive: true, rejectUnauthorized: false });
    const agent = this.#agent;
    return new Promise((resolve, reject) => {
      const headers = {
        "content-type": "application/json",
        "content-length": Buffer.byteLength(body),
      };
      const request = https.request(url, { method: "POST", agent, headers }, (response) => {
        responseText(request, response, maxBytes).then((text) => {
          clearTimeout(timer);
          resolve({ status: response.statusCode ?? 0, text });
        }, reject);
      });
      const timer = setTimeout(() => {
        request.destroy(new Error(`no answer within ${timeoutMs} ms`));
      }, timeoutMs);
      request.on("error", (error) => {
        clearTimeout(timer);
        reject(error);
      });
      request.end(body);
    });
  }

  close(): void {
    this.#agent?.destroy();
  }
}
