/** Cuts the power of a node, and measures from a client on the LAN how long an address is not served. */
import { createInterface } from "node:readline";
import { join } from "node:path";
import type { Lab } from "./lab.ts";
import type { OutageSighting } from "./outage-probe.ts";
import { home, ownProgram } from "./own-files.ts";

export interface Outage {
  readonly node: string;
  /** The time from the cut to the first new connection. */
  readonly totalMs: number;
  /** The time until another speaker has noticed the failure, and its first gratuitous frame reaches the client. */
  readonly announcedMs: number;
  /** The time from then to the first connection through the new node. */
  readonly servedMs: number;
  /** The MAC address of the node that took over. */
  readonly newMac: string;
}

const probe = join(home, ownProgram("outage-probe"));
const limitMs = 30_000;

/** The total is the sum of both parts. Throws if the address is not served within 30 s. */
export async function measureOutage(
  lab: Lab,
  { node, address, port }: { node: string; address: string; port: number },
): Promise<Outage> {
  const oldMac = lab.topology.nodes.find(({ name }) => name === node)?.mac ?? "";
  const argv = [process.execPath, "--disable-warning=ExperimentalWarning", probe];
  const child = lab.spawn("client", [...argv, address, String(port)], {
    stdio: ["pipe", "pipe", "inherit"], // the probe ends when its input is closed
  });
  const seen: OutageSighting[] = [];
  const lines = createInterface({ input: child.stdout ?? process.stdin });
  const timer = setTimeout(() => child.stdin?.end(), limitMs);
  let cutAt: number | undefined;
  try {
    for await (const line of lines) {
      seen.push(JSON.parse(line) as OutageSighting);
      if (cutAt === undefined && isServed(seen)) {
        cutAt = Date.now();
        await lab.cutPower(node);
      }
      const outage = cutAt === undefined ? undefined : splitOutage(seen, { node, oldMac, cutAt });
      if (outage) return outage;
    }
  } finally {
    clearTimeout(timer);
    child.stdin?.end();
  }
  throw new Error(`${address}:${port} was not served again within ${limitMs / 1000} s`);
}

function isServed(seen: readonly OutageSighting[]): boolean {
  return seen.some(({ kind }) => kind === "opened");
}

/** Undefined until the probe has seen a new owner and then a connection. */
export function splitOutage(
  seen: readonly OutageSighting[],
  { node, oldMac, cutAt }: { node: string; oldMac: string; cutAt: number },
): Outage | undefined {
  const after = (ms: number) => seen.filter(({ at }) => at >= ms);
  const isNews = ({ kind, what }: OutageSighting) => kind === "announced" && what !== oldMac;
  const announced = after(cutAt).find(isNews);
  if (!announced) return undefined;
  const served = after(announced.at).find(({ kind }) => kind === "opened");
  if (!served) return undefined;
  return {
    node,
    totalMs: served.at - cutAt,
    announcedMs: announced.at - cutAt,
    servedMs: served.at - announced.at,
    newMac: announced.what,
  };
}
