/** Reads files, pipes and answers up to a limit, so that no input can use up the memory. docs/reference/limits.md has the table. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { createRequire } from "node:module";
import type * as V8 from "node:v8";
import { sizeText } from "../../base/index.ts";

export interface InputLimit {
  readonly bytes: number;
  /** What the limit is for, such as "a kubeconfig". */
  readonly of: string;
  readonly fix: string;
}

const mebibyte = 2 ** 20;

export const inputLimits = {
  objects: {
    bytes: 128 * mebibyte,
    of: "a file of objects",
    fix: "split it, export fewer kinds, or name only the files beside it",
  },
  /** An API server takes no request above 3 MiB. */
  document: {
    bytes: 4 * mebibyte,
    of: "one document",
    fix: "give a file with only the configuration",
  },
  kubeconfig: {
    bytes: 16 * mebibyte,
    of: "a kubeconfig",
    fix: "check the path, or keep only the contexts that you use",
  },
  credential: {
    bytes: 4 * mebibyte,
    of: "certificates, keys, tokens and passwords",
    fix: "check that the path names the right file",
  },
  /** That of a manifest in the distribution specification. */
  imageIndex: {
    bytes: 4 * mebibyte,
    of: "an index or manifest of an image",
    fix: "check that it is the archive or the registry that you mean",
  },
  /** What Node's functions for child processes take by default. */
  programOutput: {
    bytes: mebibyte,
    of: "a program that gives a credential",
    fix: "run it by hand to see what it prints",
  },
  response: {
    bytes: 64 * mebibyte,
    of: "one response",
    fix: "check that it comes from the right server",
  },
} as const satisfies Record<string, InputLimit>;

/** The room for objects that stay. V8 tells it only together with that for young ones, which by default is the smaller part. */
export function heapBytes(): number {
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  // Loaded only here, as it costs each start. Node 22.0 lacks `getBuiltinModule`.
  const v8 = createRequire(import.meta.url)("node:v8") as typeof V8;
  const { heap_size_limit: all } = v8.getHeapStatistics();
  return given === undefined ? Math.max(all - 192 * 2 ** 20, all / 2) : Number(given) * 2 ** 20;
}

export const moreMemory = "or give Node more memory by --max-old-space-size";

/** The limit, or less if that many bytes with `heapPerByte` each would not fit into the memory. */
export function withinMemory(limit: InputLimit, heapPerByte: number): InputLimit {
  const bytes = Math.floor(heapBytes() / heapPerByte / 1024) * 1024;
  return bytes >= limit.bytes ? limit : { ...limit, bytes, fix: `${limit.fix}; ${moreMemory}` };
}

export class InputLimitError extends Error {
  override readonly name = "InputLimitError";

  /** `size` is undefined for a stream, whose end was not awaited. */
  constructor(input: string, size: number | undefined, { bytes, of, fix }: InputLimit) {
    const has = size === undefined ? `more than ${sizeText(bytes)}` : sizeText(size, bytes);
    super(`${input} has ${has}, and the limit for ${of} is ${sizeText(bytes)}: ${fix}`);
  }
}

const pieceBytes = 64 * 1024;

/** The bytes of a file, a pipe or a device. Throws `InputLimitError`, or the error of the system. */
export function readBounded(path: string, limit: InputLimit): Buffer {
  const descriptor = openSync(path, "r");
  try {
    const { size } = fstatSync(descriptor);
    if (size > limit.bytes) throw new InputLimitError(path, size, limit);
    // Only a plain file knows its size, and even that may grow. The byte to spare shows its end.
    const pieces: Buffer[] = [];
    let piece = Buffer.allocUnsafe(size > 0 ? size + 1 : pieceBytes);
    for (let [total, filled] = [0, 0]; total <= limit.bytes;) {
      const count = readSync(descriptor, piece, filled, piece.length - filled, null);
      if (count === 0) return joined([...pieces, piece.subarray(0, filled)]);
      [total, filled] = [total + count, filled + count];
      if (filled < piece.length) continue;
      pieces.push(piece);
      [piece, filled] = [Buffer.allocUnsafe(pieceBytes), 0];
    }
    throw new InputLimitError(path, undefined, limit);
  } finally {
    closeSync(descriptor);
  }
}

/** Passes the chunks of a stream on. Past the limit it ends the stream, and throws `InputLimitError`. */
export async function* boundedChunks(
  chunks: AsyncIterable<Buffer>,
  input: string,
  limit: InputLimit,
): AsyncGenerator<Buffer, void, undefined> {
  let total = 0;
  for await (const chunk of chunks) {
    total += chunk.length;
    if (total > limit.bytes) throw new InputLimitError(input, undefined, limit);
    yield chunk;
  }
}

/** All bytes of a stream. Throws `InputLimitError`, or the error of the stream. */
export async function collectBounded(
  chunks: AsyncIterable<Buffer>,
  input: string,
  limit: InputLimit,
): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const chunk of boundedChunks(chunks, input, limit)) pieces.push(chunk);
  return joined(pieces);
}

function joined(pieces: readonly Buffer[]): Buffer {
  return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
}
