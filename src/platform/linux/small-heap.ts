/** Limits the memory of a program that reads much and keeps little. */

import { SharedTimer } from "../process/index.ts";
import { libc } from "./libc.ts";

const returnEveryMs = 30_000;
/** A process that used less CPU time in an interval has freed little. */
const busyMs = 300;
/** Intervals after which memory is returned: V8 collects some time after the work, and a little is freed at rest too. */
const [afterWork, atRest] = [3, 20];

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
 * V8's compiler threads. With 10,000 Services a speaker uses 134 MiB at rest, and 160 MiB without this. A call visits
 * all free blocks, of which many Services leave many, so at rest it is made only every ten minutes. The timer does not
 * keep the process alive. It needs native calls, which the programs that use this have loaded anyway.
 */
export function keepReturningMemory(): void {
  let [usedMs, quiet] = [0, 0];
  SharedTimer.every(returnEveryMs, () => {
    const { user, system } = process.cpuUsage();
    const beforeMs = usedMs;
    usedMs = (user + system) / 1000;
    quiet = usedMs - beforeMs < busyMs ? quiet + 1 : 0;
    if (quiet <= afterWork || quiet % atRest === 0) libc().malloc_trim(0);
  });
}
