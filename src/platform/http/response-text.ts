/** Reads the text of an HTTP answer up to a limit. */
import type { ClientRequest, IncomingMessage } from "node:http";

/** Ends the request if the answer has more than `maxBytes`. The request then rejects with a `RangeError`. */
export function responseText(
  request: ClientRequest,
  response: IncomingMessage,
  maxBytes: number,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let size = 0;
    response.on("data", (chunk: Buffer) => {
      size += chunk.length;
      chunks.push(chunk);
      if (size > maxBytes) request.destroy(new RangeError(`more than ${maxBytes} bytes`));
    });
    response.on("error", reject);
    response.on("end", () => resolve(Buffer.concat(chunks).toString("utf8")));
  });
}
