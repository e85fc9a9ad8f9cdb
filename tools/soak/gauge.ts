/**
 * Preloaded into each program of the soak, so that the product needs no hooks. It reports pauses and the heap, shifts
 * the wall clock, and crashes worker threads. It imports only Node's modules, as it runs from a temporary directory.
 */
import { openSync, readSync } from "node:fs";
import { BroadcastChannel, isMainThread } from "node:worker_threads";

export type GaugeOrder =
  | { readonly kind: "heap" }
  | { readonly kind: "clock"; readonly offsetMs: number }
  | { readonly kind: "crash-workers" };

/** A time in which the main thread ran no timer. What is left of `ms` was a blocking call, or a stop of the machine. */
export interface Pause {
  readonly ms: number;
  /** The thread had a CPU for this long: the program's own work. */
  readonly ranMs: number;
  /** It was ready to run for this long, while others had the CPUs. */
  readonly waitedMs: number;
}

export type GaugeNews =
  | ({ readonly kind: "pause" } & Pause)
  | { readonly kind: "heap"; readonly bytes: number };

/** A pause can be longer than reported by up to this. A shorter interval would cost more than a speaker at rest. */
const tickMs = 50;
const shortestPauseMs = 10;

const workers = new BroadcastChannel("soak");
let offsetMs = 0;

if (isMainThread) {
  shiftDate();
  const forgetPause = watchPauses();
  process.on("message", (order: GaugeOrder) => {
    carryOut(order);
    forgetPause();
  });
  process.channel?.unref();
} else {
  workers.addEventListener("message", () => {
    throw new Error("the soak crashes this thread");
  });
}
workers.unref();

function report(news: GaugeNews): void {
  if (process.connected) process.send?.(news);
}

function carryOut(order: GaugeOrder): void {
  if (order.kind === "clock") offsetMs = order.offsetMs;
  if (order.kind === "crash-workers") workers.postMessage("crash");
  if (order.kind !== "heap") return;
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  report({ kind: "heap", bytes: heapUsed + external });
}

/** The programs read the wall clock only by `Date`. OpenSSL keeps the machine's time. */
function shiftDate(): void {
  const realNow = Date.now;
  Date.now = () => realNow() + offsetMs;
  globalThis.Date = new Proxy(Date, {
    construct: (date, given, target) =>
      Reflect.construct(date, given.length > 0 ? given : [Date.now()], target) as Date,
  });
}

/** Returns a function by which the gauge's own work is left out. */
function watchPauses(): () => void {
  const [schedstat, text] = [openSync("/proc/thread-self/schedstat", "r"), Buffer.alloc(80)];
  const read = () => {
    const length = readSync(schedstat, text, 0, text.length, 0);
    const [ranNs, waitedNs] = text.toString("latin1", 0, length).split(" ");
    return { ms: performance.now(), ranMs: Number(ranNs) / 1e6, waitedMs: Number(waitedNs) / 1e6 };
  };
  let last = read();
  setInterval(() => {
    const [before, now] = [last, read()];
    last = now;
    const since = (field: keyof Pause): number => Math.round(now[field] - before[field]);
    const ms = since("ms") - tickMs;
    if (ms < shortestPauseMs) return;
    report({ kind: "pause", ms, ranMs: since("ranMs"), waitedMs: since("waitedMs") });
  }, tickMs).unref();
  return () => void (last = read());
}
