/** The received bytes of a stream, and a way to wait for more. */

export interface StreamBuffer {
  bytes: Uint8Array<ArrayBuffer>;
  /** How many bytes have arrived. The rest of the buffer is free. */
  size: number;
}

/** A buffer whose content is complete. */
export function wholeBuffer(content: Uint8Array): StreamBuffer {
  const { buffer, byteOffset, length } = content;
  return { bytes: new Uint8Array(buffer as ArrayBuffer, byteOffset, length), size: length };
}

/** Grows by doubling, so that many small chunks cost no more than few large ones. Bytes above the limit are dropped. */
export function append(buffer: StreamBuffer, chunk: Uint8Array, limit: number): void {
  const taken = chunk.length > limit - buffer.size ? chunk.subarray(0, limit - buffer.size) : chunk;
  const size = buffer.size + taken.length;
  if (size > buffer.bytes.length) {
    const larger = new Uint8Array(Math.min(limit, Math.max(size, buffer.bytes.length * 2)));
    larger.set(buffer.bytes.subarray(0, buffer.size));
    buffer.bytes = larger;
  }
  buffer.bytes.set(taken, buffer.size);
  buffer.size = size;
}

/** Yields until `size` bytes have arrived. */
export function* waitFor(buffer: StreamBuffer, size: number): Generator<undefined, void> {
  while (buffer.size < size) yield;
}
