/** Limits the memory of a program that reads much and keeps little. */

import { SharedTimer } from "../process/index.ts";
import { libc } from "./libc.ts";

const returnEveryMs = 30_000;

/**
 * Must be called when the code is loaded, as V8 refuses all saved bytecode after a change of its flags, Node's own too.
 * It must come before the first lists. Otherwise V8 enlarges the space for young objects sixteenfold during them,
 * and never shrinks it: that takes 40 MiB with 10,000 Services. V8 also lets old objects double before it collects
 * them. After reading 10,000 Services a program uses 134 MiB by default, and 104 MiB with a growth of 60 %, in the same
 * time.
 */
export function keepHeapSmall(): void {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  setFlagsFromString("--semi-space-growth-factor=1");
  setFlagsFromString("--heap-growing-percent=60");
}

/**
 * Returns memory that the C library has freed to the system every half minute: from long lists, network buffers and
 * V8's compiler threads. With 10,000 Services a speaker uses 134 MiB at rest, and 160 MiB without this. A call takes
 * some milliseconds after the lists, and almost nothing at rest. The timer does not keep the process alive. It needs
 * native calls, which the programs that use this have loaded anyway.
 */
export function keepReturningMemory(): void {
  SharedTimer.every(returnEveryMs, () => libc().malloc_trim(0));
}
