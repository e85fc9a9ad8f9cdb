/** Namespaces for this process alone. The kernel removes them with the process, however that ends. */
import { execFileSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";

const CLONE_NEWNS = 0x00020000;
const CLONE_NEWNET = 0x40000000;
let entered = 0;

/**
 * Moves this process into a new network namespace that has only loopback, once. Fixed ports are free there, and no
 * packet leaves the machine. Processes that it starts from now on are there too, and open sockets stay in the old one.
 */
export function enterPrivateNetwork(): void {
  enter(CLONE_NEWNET, "ip link set lo up");
}

/** From now on only this process and those that it starts see the names that it gives to network namespaces. */
export function keepNamespacesPrivate(): void {
  enter(CLONE_NEWNS, "mount --make-rslave /; mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns");
}

/** Moves this process into the network namespace at this path. */
export function enterNetwork(path: string): void {
  const descriptor = openSync(path, "r");
  try {
    call("setns", descriptor, CLONE_NEWNET);
  } finally {
    closeSync(descriptor);
  }
}

function enter(kind: number, preparation: string): void {
  if ((entered & kind) !== 0) return;
  call("unshare", kind);
  execFileSync("sh", ["-ec", preparation]);
  entered |= kind;
}

/** These calls move only the calling thread. That must be the main thread, which creates all sockets and processes. */
function call(name: "unshare" | "setns", ...numbers: number[]): void {
  const require = createRequire(import.meta.url);
  const koffi = require(`@koromix/koffi-linux-${process.arch}`) as {
    load(library: null): { func(name: string, result: string, parameters: string[]): unknown };
  };
  const parameters = numbers.map(() => "int");
  const run = koffi.load(null).func(name, "int", parameters) as (...all: number[]) => number;
  if (run(...numbers) !== 0) throw new Error(`${name}: no namespace for this process`);
}
