/** LZW as in GIF: least significant bit first, literals of 8 bits, codes of 9 to 12 bits (ML-30, ML-31). */

const clear = 256;
const end = 257;
/** The number of the first string after a clear code. */
const first = 258;
const minWidth = 9;
const maxWidth = 12;
/** The encoder uses the numbers below this one, and then clears its table. */
const last = 4095;

/** Writes codes as bits, the least significant first. */
interface BitWriter {
  readonly bytes: Uint8Array;
  size: number;
  held: number;
  heldBits: number;
}

function writeCode(writer: BitWriter, code: number, width: number): void {
  writer.held |= code << writer.heldBits;
  writer.heldBits += width;
  while (writer.heldBits >= 8) {
    writer.bytes[writer.size++] = writer.held & 0xff;
    writer.held >>>= 8;
    writer.heldBits -= 8;
  }
}

interface BitReader {
  readonly bytes: Uint8Array;
  at: number;
  held: number;
  heldBits: number;
}

/** The next code, or -1 if the bytes end before it. */
function readCode(input: BitReader, width: number): number {
  for (; input.heldBits < width; input.heldBits += 8) {
    if (input.at === input.bytes.length) return -1;
    input.held |= input.bytes[input.at++]! << input.heldBits;
  }
  const code = input.held & ((1 << width) - 1);
  input.held >>>= width;
  input.heldBits -= width;
  return code;
}

/**
 * The strings of the encoder, by their prefix and last byte. It is a hash table with open addressing in one array. A
 * slot has the key in its upper 20 bits and the number in the lower 12. No number is 0, so 0 is a free slot.
 */
class StringTable {
  readonly slots: Uint32Array;
  private readonly mask: number;

  constructor(inputBytes: number) {
    // At most half full, so that searches are short. A large table would not pay for a small packet.
    const strings = Math.min(inputBytes, last);
    this.slots = new Uint32Array(2 ** Math.ceil(Math.log2(2 * strings + 2)));
    this.mask = this.slots.length - 1;
  }

  /** The slot of the key, or the free slot for it. */
  find(key: number): number {
    let slot = (Math.imul(key, 0x9e37_79b1) >>> 12) & this.mask;
    while (this.slots[slot] !== 0 && this.slots[slot]! >>> 12 !== key) {
      slot = (slot + 1) & this.mask;
    }
    return slot;
  }
}

/** Begins with a clear code, like the newest version of memberlist. All versions accept that. */
export function compressLzw(bytes: Uint8Array): Uint8Array {
  // A code has at most 12 bits. There is at most one for each byte, and one clear code for 3837 of them.
  const room = Math.ceil(((bytes.length + Math.ceil(bytes.length / 3000) + 3) * maxWidth) / 8);
  const writer: BitWriter = { bytes: new Uint8Array(room), size: 0, held: 0, heldBits: 0 };
  const table = new StringTable(bytes.length);
  let highest = end;
  let width = minWidth;
  writeCode(writer, clear, width);
  let prefix = bytes[0] ?? -1;
  for (let at = 1; at <= bytes.length; at += 1) {
    const key = (prefix << 8) | (bytes[at] ?? 0);
    const slot = at < bytes.length ? table.find(key) : -1;
    if (slot >= 0 && table.slots[slot] !== 0) {
      prefix = table.slots[slot]! & 0xfff;
      continue;
    }
    writeCode(writer, prefix, width);
    // This also happens after the last code, so the end code may be wider than that one, or follow a clear code
    // (ML-31).
    highest += 1;
    if (highest === last) {
      writeCode(writer, clear, width);
      table.slots.fill(0);
      highest = end;
      width = minWidth;
    } else {
      if (highest === 2 ** width) width += 1;
      if (slot >= 0) table.slots[slot] = ((key << 12) | highest) >>> 0;
    }
    prefix = bytes[at] ?? -1;
  }
  writeCode(writer, end, width);
  if (writer.heldBits > 0) writer.bytes[writer.size++] = writer.held;
  return writer.bytes.slice(0, writer.size);
}

/**
 * Refuses bytes that are not LZW or have no end code. Output above the limit is refused before any of it is produced
 * (ML-32, ML-121). Bytes after the end code are ignored.
 */
export function decompressLzw(
  bytes: Uint8Array,
  limit: number,
): Uint8Array | "corrupt" | "too-large" {
  const size = decode(bytes, limit, undefined);
  if (typeof size === "string") return size;
  const output = new Uint8Array(size);
  decode(bytes, limit, output);
  return output;
}

/** The size of the output. Without room for it, the output is only measured. */
function decode(
  bytes: Uint8Array,
  limit: number,
  output: Uint8Array | undefined,
): number | "corrupt" | "too-large" {
  const input: BitReader = { bytes, at: 0, held: 0, heldBits: 0 };
  const strings = new StringPlaces(bytes.length);
  let size = 0;
  let width = minWidth;
  for (;;) {
    const code = readCode(input, width);
    if (code === end) return size;
    if (code === clear) {
      strings.clear();
      width = minWidth;
      continue;
    }
    strings.add();
    if (code < 0 || code >= strings.next) return "corrupt";
    if (strings.next === 1 << width && width < maxWidth) width += 1;
    const length = code < clear ? 1 : strings.lengths[code]!;
    if (size + length > limit) return "too-large";
    if (output !== undefined) {
      if (code < clear) output[size] = code;
      else copyForward(output, strings.starts[code]!, size, length);
    }
    strings.lastStart = size;
    strings.lastLength = length;
    size += length;
  }
}

/**
 * The strings of the decoder, as positions in its output. A new string is the last one and the byte after it, and these
 * are adjacent there.
 */
class StringPlaces {
  readonly starts: Uint32Array;
  readonly lengths: Uint16Array;
  next = first;
  lastStart = -1;
  lastLength = 0;

  constructor(inputBytes: number) {
    const room = Math.min(last + 1, first + inputBytes);
    this.starts = new Uint32Array(room);
    this.lengths = new Uint16Array(room);
  }

  clear(): void {
    this.next = first;
    this.lastStart = -1;
  }

  /** Gives the next free number to the last string and the next byte. */
  add(): void {
    if (this.lastStart < 0 || this.next > last) return;
    this.starts[this.next] = this.lastStart;
    this.lengths[this.next] = this.lastLength + 1;
    this.next += 1;
  }
}

/** Copies one byte after the other, because a string may overlap with the output that is being written. */
function copyForward(bytes: Uint8Array, from: number, to: number, length: number): void {
  if (length > 64 && from + length <= to) bytes.copyWithin(to, from, from + length);
  else for (let index = 0; index < length; index += 1) bytes[to + index] = bytes[from + index]!;
}
