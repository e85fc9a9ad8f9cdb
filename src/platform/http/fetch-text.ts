/** Reads one page over plain HTTP, for commands that ask a program of metallb-ts. */

import { http } from "./node-http.ts";
import { responseText } from "./response-text.ts";

/** The maximum size of a page. */
const maxBytes = 64 * 1024 * 1024;

/** Rejects if nothing arrives for `timeoutMs`, or if the page is too large. The request has no body. */
export function requestText(
  method: "GET" | "POST",
  url: string,
  timeoutMs: number,
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const request = http.get(url, { method, timeout: timeoutMs }, (response) => {
      responseText(request, response, maxBytes).then(
        (text) => resolve({ status: response.statusCode, text }),
        reject,
      );
    });
    request.on("timeout", () => request.destroy(new Error(`no answer within ${timeoutMs} ms`)));
    request.on("error", reject);
  });
}

/** Also rejects if the status is not 200. */
export async function fetchText(url: string, timeoutMs: number): Promise<string> {
  const { status, text } = await requestText("GET", url, timeoutMs);
  if (status === 200) return text;
  throw new Error(`status ${status}: ${text.trim().slice(0, 200)}`);
}
