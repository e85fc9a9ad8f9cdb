/** Decodes text files in UTF-8, and in UTF-16 as shells on Windows write it, usually with a byte-order mark. */

/** Each has memory outside of the heap, which would add up over the files of a repository. */
let utf8: InstanceType<typeof TextDecoder> | undefined;

/** The text without the mark; undefined if the bytes are no text. */
export function textOfBytes(bytes: Uint8Array): string | undefined {
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0);
  const isBig = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0);
  const encoding = isLittle ? "utf-16le" : isBig ? "utf-16be" : "utf-8";
  try {
    if (encoding !== "utf-8") return new TextDecoder(encoding, { fatal: true }).decode(bytes);
    return (utf8 ??= new TextDecoder(encoding, { fatal: true })).decode(bytes);
  } catch {
    return undefined;
  }
}
