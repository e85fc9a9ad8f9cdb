/**
 * The system call bpf(2): encodes the attributes of its commands, and throws errors with the failed attempt and the
 * fix.
 */

import { libc } from "../linux/index.ts";

/** `__NR_bpf` by CPU. */
const callNumber: Partial<Record<string, number>> = { x64: 321, arm64: 280 };

export const bpfCommand = {
  mapCreate: 0,
  mapLookup: 1,
  mapUpdate: 2,
  mapDelete: 3,
  programLoad: 5,
  objectInfo: 15,
  mapLookupAndDelete: 21,
  mapLookupBatch: 24,
  linkCreate: 28,
} as const;

/** The fix for an error, if there is one. */
const fixes: Partial<Record<string, string>> = {
  EPERM:
    "the process lacks the capabilities CAP_BPF and CAP_NET_ADMIN; in the DaemonSet's container set " +
    'securityContext.capabilities.add: ["BPF", "NET_ADMIN", "NET_RAW"] and run as root',
  ENOSYS: "this kernel was built without bpf (CONFIG_BPF_SYSCALL)",
  ENOMEM:
    "the kernel or the container's memory limit has no room left; raise resources.limits.memory",
};

/** A command of bpf(2) failed; `code` is the symbolic errno. */
export class BpfError extends Error {
  readonly code: string;

  /** `attempt` names the failed action, such as "load the program". */
  constructor(attempt: string, code: string, explanation = fixes[code]) {
    super(`cannot ${attempt}: ${code}${explanation === undefined ? "" : `: ${explanation}`}`);
    this.name = "BpfError";
    this.code = code;
  }
}

/** Keeps the buffers alive that the kernel reads or writes, because V8 does not see a reference in their addresses. */
const inUse: unknown[] = [];

/** The attributes of one command (`union bpf_attr`), written by offset. They can be used for many calls. */
export class BpfAttributes {
  readonly #bytes: Buffer;
  readonly #pointedTo: Uint8Array[] = [];

  constructor(length: number) {
    this.#bytes = Buffer.alloc(length);
  }

  number(offset: number, value: number): this {
    this.#bytes.writeUInt32LE(value >>> 0, offset);
    return this;
  }

  /** The attributes keep the buffer alive. */
  pointer(offset: number, to: Uint8Array): this {
    this.#pointedTo.push(to);
    this.#bytes.writeBigUInt64LE(libc().address(to), offset);
    return this;
  }

  /** Writes text as Latin-1. The bytes after it must still be zero. */
  text(offset: number, value: string): this {
    this.#bytes.write(value, offset, "latin1");
    return this;
  }

  /** Reads a number that the kernel has written. */
  read(offset: number): number {
    return this.#bytes.readUInt32LE(offset);
  }

  /** Makes the call. Returns its result (a descriptor or 0), or the symbolic errno. */
  run(command: number): number | string {
    const number = callNumber[process.arch];
    if (number === undefined) return "ENOSYS";
    inUse.push(this.#pointedTo);
    try {
      const result = libc().syscall(number, command, this.#bytes, this.#bytes.length);
      return result < 0 ? libc().errorCode() : result;
    } finally {
      inUse.pop();
    }
  }

  /** The same as `run`, but throws `BpfError`. `attempt` completes "cannot ...". */
  call(command: number, attempt: string): number {
    const result = this.run(command);
    if (typeof result === "string") throw new BpfError(attempt, result);
    return result;
  }
}
