/** Limits the memory for the bodies of all requests that a server reads or answers at the same time. */
import type { IncomingMessage } from "node:http";

const mebibyte = 1024 * 1024;
const maxTogether = 64 * mebibyte;
/** The share of one client, so that it cannot block others. */
const maxPerClient = 16 * mebibyte;

export interface HeldBody {
  readonly text: () => Promise<string>;
  readonly release: () => void;
}

export class HeldBodies {
  readonly #maxBytes: number;
  readonly #ofSource = new Map<string, number>();
  #together = 0;

  /** `maxBytes` is the limit for one body. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Nothing is read before `text` is called. `release` must be called when the answer is ready. */
  of(request: IncomingMessage): HeldBody {
    const source = request.socket.remoteAddress ?? "";
    let bytes = 0;
    const chunks: Buffer[] = [];
    const hold = (chunk: Buffer): void => {
      bytes += chunk.length;
      chunks.push(chunk);
      const ofSource = this.#count(source, chunk.length);
      if (bytes > this.#maxBytes) {
        throw new RequestRefused(413, `the body is larger than ${this.#maxBytes} bytes`);
      }
      if (ofSource > maxPerClient || this.#together > maxTogether) {
        throw new RequestRefused(503, "too many large requests at once: try again later");
      }
    };
    return {
      text: async () => {
        await readEach(request, hold);
        return Buffer.concat(chunks).toString("utf8");
      },
      release: () => {
        this.#count(source, -bytes);
        chunks.length = 0;
      },
    };
  }

  #count(source: string, bytes: number): number {
    const ofSource = (this.#ofSource.get(source) ?? 0) + bytes;
    this.#together += bytes;
    if (ofSource === 0) this.#ofSource.delete(source);
    else this.#ofSource.set(source, ofSource);
    return ofSource;
  }
}

/**
 * A refusal does not close the connection. The rest of the body is read and dropped, so that the client receives the
 * answer.
 */
async function readEach(request: IncomingMessage, hold: (chunk: Buffer) => void): Promise<void> {
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false })) hold(chunk as Buffer);
  } catch (error) {
    if (error instanceof RequestRefused) throw error;
    throw new RequestRefused(400, "the body ended too early");
  }
}

/** An error that refuses a request. Its message is the whole answer. */
export class RequestRefused extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = "RequestRefused";
    this.status = status;
  }
}
