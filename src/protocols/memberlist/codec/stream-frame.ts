/** The frame of an encrypted stream: type, length, and encrypted contents (ML-44). */
import { concatBytes } from "../../../base/index.ts";
import { decrypt, type Opening } from "./encryption.ts";
import { maxFrameBytes } from "./limits.ts";
import { messageType } from "./messages.ts";
import type { DecodeProblem } from "./problem.ts";
import { type StreamBuffer, waitFor } from "./stream-buffer.ts";

const headerBytes = 5;

export function frameHeader(length: number): Uint8Array {
  const header = new Uint8Array(headerBytes);
  header[0] = messageType.encrypt;
  new DataView(header.buffer).setUint32(1, length);
  return header;
}

/** The decrypted contents of the frame that begins at `at`. */
export function* readFrame(
  buffer: StreamBuffer,
  at: number,
  secrets: Opening & { label: Uint8Array },
): Generator<undefined, Uint8Array | DecodeProblem> {
  yield* waitFor(buffer, at + headerBytes);
  const header = buffer.bytes.slice(at, at + headerBytes);
  const length = new DataView(header.buffer).getUint32(1);
  if (length > maxFrameBytes) {
    const detail = `an encrypted frame of ${length} bytes, at most ${maxFrameBytes} (ML-120)`;
    return { reason: "too-large", detail };
  }
  const end = at + headerBytes + length;
  yield* waitFor(buffer, end);
  const sealed = buffer.bytes.subarray(at + headerBytes, end);
  const opened = decrypt(sealed, secrets, concatBytes([header, secrets.label]));
  return opened ?? { reason: "decrypt-failed", detail: "no key opens the stream" };
}
