/** A network namespace for this process alone. Fixed ports are free in it, and no packet leaves the machine. */
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";

const cloneNewnet = 0x40000000;

/** The reason why this process cannot have its own network; undefined if it can. */
export function whyNoPrivateNetwork(): string | undefined {
  return process.getuid?.() === 0 ? undefined : "needs root, for a network namespace of its own";
}

/**
 * Moves this process into a new network namespace that has only loopback. Processes that it starts from now on are
 * there too, and open sockets stay in the old one. Must be called on the main thread, which creates all sockets.
 */
export function enterPrivateNetwork(): void {
  const require = createRequire(import.meta.url);
  const koffi = require(`@koromix/koffi-linux-${process.arch}`) as {
    load(library: null): { func(name: string, result: string, parameters: string[]): unknown };
  };
  const unshare = koffi.load(null).func("unshare", "int", ["int"]) as (flags: number) => number;
  if (unshare(cloneNewnet) !== 0) throw new Error("unshare: no network namespace for this process");
  execFileSync("ip", ["link", "set", "lo", "up"]);
}
