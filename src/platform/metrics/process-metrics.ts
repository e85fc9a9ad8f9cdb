/** The `process_*` metrics with their usual names. They are read at each scrape, and cost nothing in between. */

import { readdirSync, readFileSync } from "node:fs";
import { counter, gauge, Metric, type MetricOptions } from "./metric.ts";

/** The metrics that Prometheus' own client libraries have for a process. */
export function processMetrics(): Metric[] {
  const startSeconds = Date.now() / 1000 - process.uptime();
  return [
    sampled(counter("process_cpu_seconds_total", "User and system CPU time"), () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    }),
    sampled(gauge("process_start_time_seconds", "Start, in Unix time"), () => startSeconds),
    sampled(gauge("process_resident_memory_bytes", "Resident memory"), () =>
      process.memoryUsage.rss(),
    ),
    sampled(
      gauge("process_open_fds", "Open file descriptors"),
      () => readdirSync("/proc/self/fd").length,
    ),
    sampled(gauge("process_max_fds", "File descriptors allowed"), () => {
      const limits = readFileSync("/proc/self/limits", "utf8");
      return Number(/Max open files\s+(\d+)/.exec(limits)?.[1] ?? 0);
    }),
    sampled(
      gauge("nodejs_heap_size_used_bytes", "JavaScript heap in use"),
      () => process.memoryUsage().heapUsed,
    ),
  ];
}

function sampled(options: MetricOptions, read: () => number): Metric {
  return new Metric({ ...options, collect: (metric) => metric.set(read()) });
}
