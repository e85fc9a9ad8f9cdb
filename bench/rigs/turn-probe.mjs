/**
 * Loaded into a program by `--import`. It logs each turn of the event loop that takes more than 10 ms of the main
 * thread's CPU time, so a busy machine does not count. An immediate that is not referenced runs once in each turn
 * and causes none.
 */
import { writeSync } from "node:fs";
import { isMainThread } from "node:worker_threads";

function usedMs() {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

let before;

function endTurn() {
  const now = usedMs();
  // The first turn is Node's own start.
  const turnMs = now - (before ?? now);
  before = now;
  if (turnMs > 10) writeSync(2, `{"turn_ms":${turnMs.toFixed(1)}}\n`);
  setImmediate(endTurn).unref();
}

if (isMainThread) setImmediate(endTurn).unref();
