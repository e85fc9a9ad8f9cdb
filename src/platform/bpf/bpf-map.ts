/** A map in the kernel that is shared with a program. Entries are read and written by key. */

import type { MapShape } from "../../protocols/bpf/index.ts";
import { bpfCommand, BpfAttributes, BpfError } from "./bpf-call.ts";
import { OwnedDescriptor } from "../linux/index.ts";

const mapType = { hash: 1, array: 2, lru: 9 } as const;
/** The kernel allocates memory for each entry when it is written, not for all entries at once. */
const noPreallocation = 1;
/** The number of entries that one call reads. */
const batchEntries = 4096;
/** The position at which a batch ended. The kernel writes fewer bytes. */
const positionBytes = 16;

/** The map is full; `code` is `ERR_MAP_FULL`. */
export class MapFullError extends Error {
  readonly code = "ERR_MAP_FULL";
}

export class BpfMap {
  readonly #descriptor: OwnedDescriptor;
  readonly #shape: MapShape;
  readonly #maxEntries: number;
  readonly #key: Buffer;
  readonly #value: Buffer;
  /** The attributes of commands for one entry. They point to `#key` and `#value`. */
  readonly #entry: BpfAttributes;

  /** Throws `BpfError`. `maxEntries` is 1 for an array. */
  constructor(shape: MapShape, maxEntries: number) {
    this.#shape = shape;
    this.#maxEntries = maxEntries;
    const fd = new BpfAttributes(72)
      .number(0, mapType[shape.type])
      .number(4, shape.keyBytes)
      .number(8, shape.valueBytes)
      .number(12, maxEntries)
      .number(16, shape.type === "hash" ? noPreallocation : 0)
      .text(28, shape.name)
      .call(bpfCommand.mapCreate, `make the BPF map ${shape.name}`);
    this.#descriptor = new OwnedDescriptor(fd);
    this.#key = Buffer.alloc(shape.keyBytes);
    this.#value = Buffer.alloc(shape.valueBytes);
    this.#entry = new BpfAttributes(32).pointer(8, this.#key).pointer(16, this.#value);
  }

  /** The descriptor, for programs that use the map. */
  get fd(): number {
    return this.#descriptor.fd;
  }

  /** Writes an entry atomically: a program reads the old or the new value. Throws `MapFullError` and `BpfError`. */
  set(key: Uint8Array, value: Uint8Array): void {
    this.#key.set(key);
    this.#value.set(value);
    const result = this.#run(bpfCommand.mapUpdate);
    if (result === "E2BIG") {
      const { name } = this.#shape;
      throw new MapFullError(`the BPF map ${name} is full: it holds ${this.#maxEntries} entries`);
    }
    if (typeof result === "string") throw new BpfError(`write to ${this.#what}`, result);
  }

  /** The value, valid until the next call; undefined if there is no such entry. Throws `BpfError`. */
  get(key: Uint8Array): Uint8Array | undefined {
    this.#key.set(key);
    return this.#ifFound(this.#run(bpfCommand.mapLookup)) ? this.#value : undefined;
  }

  /** Removes an entry of a hash map and returns its last value, like `get`. */
  take(key: Uint8Array): Uint8Array | undefined {
    this.#key.set(key);
    return this.#ifFound(this.#run(bpfCommand.mapLookupAndDelete)) ? this.#value : undefined;
  }

  /**
   * Calls `visit` for all entries of a hash map, and reads a few thousand with each system call. The bytes are only
   * valid during the visit. Throws `BpfError`.
   */
  visit(onEntry: (key: Buffer, value: Buffer) => void): void {
    const { keyBytes, valueBytes } = this.#shape;
    const keys = Buffer.alloc(batchEntries * keyBytes);
    const values = Buffer.alloc(batchEntries * valueBytes);
    const position = Buffer.alloc(positionBytes);
    const batch = new BpfAttributes(56)
      .pointer(8, position)
      .pointer(16, keys)
      .pointer(24, values)
      .number(36, this.fd);
    for (;;) {
      const result = batch.number(32, batchEntries).run(bpfCommand.mapLookupBatch);
      const isLast = result === "ENOENT";
      if (typeof result === "string" && !isLast) throw new BpfError(`read ${this.#what}`, result);
      const count = batch.read(32);
      for (let index = 0; index < count; index++) {
        const key = keys.subarray(index * keyBytes, (index + 1) * keyBytes);
        onEntry(key, values.subarray(index * valueBytes, (index + 1) * valueBytes));
      }
      if (isLast) return;
      // The next call continues from here.
      batch.pointer(0, position);
    }
  }

  close(): void {
    this.#descriptor.close();
  }

  /** Runs a command for the entry in `#key` and `#value`. */
  #run(command: number): number | string {
    return this.#entry.number(0, this.fd).run(command);
  }

  #ifFound(result: number | string): boolean {
    if (typeof result === "number") return true;
    if (result === "ENOENT") return false;
    throw new BpfError(`read ${this.#what}`, result);
  }

  get #what(): string {
    return `the BPF map ${this.#shape.name}`;
  }
}
