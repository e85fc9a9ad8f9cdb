/** Reads one page over plain HTTP, for commands that ask a program of metallb-ts. */

import { http } from "./node-http.ts";
import { responseText } from "./response-text.ts";

/** The maximum size of a page. */
const maxBytes = 64 * 1024 * 1024;

/** Rejects if the status is not 200, if nothing arrives for `timeoutMs`, or if the page is too large. */
export function fetchText(url: string, timeoutMs: number): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = http.get(url, { timeout: timeoutMs }, (response) => {
      responseText(request, response, maxBytes).then((text) => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(`status ${response.statusCode}: ${text.trim().slice(0, 200)}`));
      }, reject);
    });
    request.on("timeout", () => request.destroy(new Error(`no answer within ${timeoutMs} ms`)));
    request.on("error", reject);
  });
}
