/** Reads the message of a stream while it arrives. */
import { decompress } from "./compression.ts";
import type { Opening } from "./encryption.ts";
import { labelLength, noLabel } from "./label.ts";
import { maxStreamBytes } from "./limits.ts";
import { type StreamMessage, messageType } from "./messages.ts";
import type { DecodeProblem, ProblemReason } from "./problem.ts";
import { append, type StreamBuffer, waitFor, wholeBuffer } from "./stream-buffer.ts";
import { readContent, wholeMap } from "./stream-content.ts";
import { readFrame } from "./stream-frame.ts";

export interface StreamDecoding extends Opening {
  readonly label?: Uint8Array;
  /** False accepts plain streams although there are keys. */
  readonly verifiesIncoming: boolean;
  /** This speaker opened the stream, so the answer has no label header (ML-62). */
  readonly isAnswer?: boolean;
}

export type StreamRead =
  | { readonly kind: "more" }
  | { readonly kind: "message"; readonly message: StreamMessage }
  | { readonly kind: "failed"; readonly reason: ProblemReason; readonly detail: string };

/**
 * Finds the end of the message by its content, as the stream stays open (ML-5). The work depends on the number of
 * bytes, and not on that of chunks. After the message the result does not change, and further bytes are ignored.
 */
export class StreamReader {
  private readonly buffer: StreamBuffer = { bytes: new Uint8Array(0), size: 0 };
  private readonly reading: Generator<undefined, StreamMessage | DecodeProblem>;
  private result: StreamRead = { kind: "more" };

  constructor(options: StreamDecoding) {
    this.reading = readStream(this.buffer, options);
  }

  push(chunk: Uint8Array): StreamRead {
    if (this.result.kind !== "more") return this.result;
    append(this.buffer, chunk, maxStreamBytes);
    const step = this.reading.next();
    if (step.done === true) this.finish(step.value);
    else if (this.buffer.size === maxStreamBytes) {
      const detail = `a stream of more than ${maxStreamBytes} bytes (ML-121)`;
      this.finish({ reason: "too-large", detail });
    }
    return this.result;
  }

  private finish(value: StreamMessage | DecodeProblem): void {
    this.result =
      "kind" in value ? { kind: "message", message: value } : { kind: "failed", ...value };
    this.buffer.bytes = new Uint8Array(0);
  }
}

/** Label, encryption, compression, message. */
function* readStream(
  buffer: StreamBuffer,
  options: StreamDecoding,
): Generator<undefined, StreamMessage | DecodeProblem> {
  const start = options.isAnswer === true ? 0 : yield* readLabel(buffer, options.label);
  if (typeof start === "object") return start;
  yield* waitFor(buffer, start + 1);
  const isEncrypted = buffer.bytes[start] === messageType.encrypt;
  if (isEncrypted) {
    const { keys, label = noLabel } = options;
    if (keys.length === 0) return unexpectedlyEncrypted;
    const opened = yield* readFrame(buffer, start, { ...options, label });
    if (!(opened instanceof Uint8Array)) return opened;
    return readWhole(readCompressed(wholeBuffer(opened), 0));
  }
  if (options.keys.length > 0 && options.verifiesIncoming) return notEncrypted;
  return yield* readCompressed(buffer, start);
}

/** The words of memberlist's own answer (ML-46). */
const notEncrypted: DecodeProblem = {
  reason: "not-encrypted",
  detail: "Encryption is configured but remote state is not encrypted",
};
const unexpectedlyEncrypted: DecodeProblem = {
  reason: "unexpectedly-encrypted",
  detail: "Remote state is encrypted and encryption is not configured",
};

function* readLabel(
  buffer: StreamBuffer,
  label: Uint8Array | undefined,
): Generator<undefined, number | DecodeProblem> {
  for (;;) {
    const length = labelLength(buffer.bytes.subarray(0, buffer.size), label);
    if (length !== undefined) return length;
    yield;
  }
}

/** A message, compressed or not (ML-12). A stream is compressed once at most. */
function* readCompressed(
  buffer: StreamBuffer,
  at: number,
): Generator<undefined, StreamMessage | DecodeProblem> {
  yield* waitFor(buffer, at + 1);
  if (buffer.bytes[at] !== messageType.compress) return yield* readContent(buffer, at);
  const map = yield* wholeMap(buffer, at + 1);
  if ("reason" in map) return map;
  const content = decompress(buffer.bytes.subarray(at + 1, map.end), maxStreamBytes);
  if (!(content instanceof Uint8Array)) return content;
  return readWhole(readContent(wholeBuffer(content), 0));
}

/** For contents that are complete: a message that needs more bytes is malformed. */
function readWhole(
  reading: Generator<undefined, StreamMessage | DecodeProblem>,
): StreamMessage | DecodeProblem {
  const step = reading.next();
  if (step.done === true) return step.value;
  return { reason: "undecodable-message", detail: "the message ends before it is whole" };
}
