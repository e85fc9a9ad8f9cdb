/** The label at the start of packets and streams, which keeps clusters apart (ML-60..62). */
import { messageType } from "./messages.ts";
import type { DecodeProblem } from "./problem.ts";

const headerBytes = 2;
export const noLabel = new Uint8Array(0);

/** The length of the header. */
export function labelOverhead(label: Uint8Array = noLabel): number {
  return label.length === 0 ? 0 : headerBytes + label.length;
}

/** The bytes with the header before them. The configuration makes sure that labels have at most 255 bytes (ML-124). */
export function addLabel(bytes: Uint8Array, label: Uint8Array = noLabel): Uint8Array {
  if (label.length === 0) return bytes;
  const labelled = new Uint8Array(headerBytes + label.length + bytes.length);
  labelled[0] = messageType.label;
  labelled[1] = label.length;
  labelled.set(label, headerBytes);
  labelled.set(bytes, headerBytes + label.length);
  return labelled;
}

/**
 * The length of the header; 0: there is none. Undefined if more bytes are needed. The label must be equal to this
 * speaker's own one, and must be absent if it has none (ML-61).
 */
export function labelLength(
  bytes: Uint8Array,
  label: Uint8Array = noLabel,
): number | undefined | DecodeProblem {
  if (bytes.length === 0) return undefined;
  if (bytes[0] !== messageType.label) {
    return label.length === 0 ? 0 : mismatch("a label is configured, the peer sent none");
  }
  if (bytes.length < headerBytes) return undefined;
  const length = bytes[1]!;
  if (length === 0) return { reason: "bad-label", detail: "the label header is empty" };
  if (label.length === 0) return mismatch("no label is configured, the peer sent one");
  if (length !== label.length) return mismatch("the label of the peer is another one");
  const end = headerBytes + length;
  if (bytes.length < end) return undefined;
  const isEqual = label.every((byte, index) => byte === bytes[headerBytes + index]);
  return isEqual ? end : mismatch("the label of the peer is another one");
}

function mismatch(detail: string): DecodeProblem {
  return { reason: "label-mismatch", detail };
}
