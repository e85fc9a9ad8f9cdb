/**
 * Namespaces for benchmarks with several nodes. Nothing in them affects the machine, and they end with the benchmark.
 */
import { spawnSync } from "node:child_process";
import { unshareCommand } from "../../sandbox/lab/index.ts";

/** Namespaces, state and sockets are in a file system in memory, and so are the files of the API server. */
const prepare = [
  "mount -t sysfs sysfs /sys",
  "mount -t tmpfs -o mode=755 tmpfs /run",
  "mkdir -p /run/netns /run/lock /run/tmp",
  "ip link set lo up",
  'exec "$0" "$@"',
].join(" && ");

/**
 * Starts the benchmark again as the first process of new network, mount and process namespaces. When it ends, the
 * kernel ends all other processes there.
 */
export function enterPrivateWorld(): void {
  if (process.env["METALLB_BENCH_PRIVATE"] === "1") return;
  const inside = ["sh", "-c", prepare, process.execPath, ...process.argv.slice(1)];
  const words = ["--pdeathsig", "KILL", "--", ...unshareCommand(), ...inside];
  const result = spawnSync("setpriv", words, {
    stdio: "inherit",
    env: { ...process.env, METALLB_BENCH_PRIVATE: "1", TMPDIR: "/run/tmp" },
  });
  process.exit(result.status ?? 1);
}
