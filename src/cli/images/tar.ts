/** As much of the tar format as image archives need: plain files with short names. */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { UnreadableError } from "../terminal/verb-program.ts";

const blockBytes = 512;
/** The archive of a release has a few dozen. */
const maxEntries = 10_000;

/** A part of a file. */
export interface Stretch {
  readonly file: string;
  readonly start: number;
  readonly size: number;
}

/** The files of an archive by their names. Undefined if it is no tar file, or ends too early. Throws `UnreadableError`. */
export function tarEntries(file: string): Map<string, Stretch> | undefined {
  const descriptor = openSync(file, "r");
  try {
    const end = fstatSync(descriptor).size;
    const entries = new Map<string, Stretch>();
    const header = Buffer.alloc(blockBytes);
    const field = (at: number, length: number): string =>
      header.toString("latin1", at, at + length).split("\0")[0]!;
    for (let start = blockBytes; start <= end; start += blockBytes) {
      readSync(descriptor, header, 0, blockBytes, start - blockBytes);
      if (header[0] === 0) return entries;
      const size = Number.parseInt(field(124, 12), 8);
      if (field(257, 5) !== "ustar" || !(size >= 0)) return undefined;
      entries.set(field(0, 100).replace(/^\.\//, ""), { file, start, size });
      if (entries.size > maxEntries) {
        const size = `more than ${maxEntries} files, which is the limit for an image archive`;
        throw new UnreadableError(`${file} has ${size}: name the archive of the release`);
      }
      start += size + paddingOf(size);
    }
    return undefined;
  } finally {
    closeSync(descriptor);
  }
}

export interface TarFile {
  readonly name: string;
  readonly size: number;
  readonly bytes: () => AsyncIterable<Buffer> | Iterable<Buffer>;
}

export async function* tarOf(files: readonly TarFile[]): AsyncGenerator<Buffer> {
  for (const { name, size, bytes } of files) {
    const header = Buffer.alloc(blockBytes);
    const fields = [
      [0, name],
      [100, "0000644"],
      [124, size.toString(8).padStart(11, "0")],
      // The checksum is computed with spaces in its place. The type of a plain file follows.
      [148, "        0"],
      [257, "ustar\x0000"],
    ] as const;
    for (const [at, text] of fields) header.write(text, at, "latin1");
    const sum = header.reduce((total, byte) => total + byte, 0);
    header.write(`${sum.toString(8).padStart(6, "0")}\0`, 148, "latin1");
    yield header;
    yield* bytes();
    yield Buffer.alloc(paddingOf(size));
  }
  yield Buffer.alloc(2 * blockBytes);
}

export function tarBytes(files: readonly TarFile[]): number {
  return files.reduce(
    (total, { size }) => total + blockBytes + size + paddingOf(size),
    2 * blockBytes,
  );
}

function paddingOf(size: number): number {
  return (blockBytes - (size % blockBytes)) % blockBytes;
}
