/** Connects to Services all the time while a test disturbs the cluster. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Lab } from "../../sandbox/lab/index.ts";
import type { Attempt } from "./probe-program.ts";

const program = fileURLToPath(new URL("probe-program.ts", import.meta.url));
const servedWithinMs = 30_000;
/** Longer than the time in which the client waits for two answers. */
const endsWithinMs = 10_000;
/**
 * A move of an address interrupts the few connections that are open at that moment. More interruptions mean that
 * several nodes claim the address.
 */
const maxCut = 20;

/**
 * Runs `act` while the client connects to each URL every 20 ms. Fails if a connection is lost. The client begins when
 * all URLs are served, and ends after `act`.
 */
export async function losesNothing(
  lab: Lab,
  urls: readonly string[],
  action: () => Promise<unknown>,
): Promise<void> {
  const argv = [process.execPath, "--disable-warning=ExperimentalWarning", program, ...urls];
  const child = lab.spawn("client", argv, { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout ?? process.stdin });
  const nextLine = async (withinMs: number): Promise<string> => {
    const [line] = await once(lines, "line", { signal: AbortSignal.timeout(withinMs) });
    return line as string;
  };
  const losses = async (): Promise<string> => {
    child.stdin?.end();
    return lossText(urls, JSON.parse(await nextLine(endsWithinMs)) as Attempt[][]);
  };
  try {
    await nextLine(servedWithinMs);
  } catch (cause) {
    throw new Error(`not all served within ${servedWithinMs} ms\n${await losses()}`, { cause });
  }
  try {
    await action();
  } catch (cause) {
    const { message } = cause as Error;
    throw new Error(`${message}\nmeanwhile: ${(await losses()) || "no loss"}`, { cause });
  }
  const text = await losses();
  if (text !== "") throw new Error(text);
}

function lossText(urls: readonly string[], attempts: readonly Attempt[][]): string {
  const texts = attempts.map((tried, index) => {
    const lost = tried.filter(({ why }) => why !== undefined);
    const cut = tried.filter(({ cutAt }) => cutAt !== undefined);
    if (cut.length > maxCut) return `${urls[index]}: ${cut.length} open connections were cut`;
    if (lost.length === 0) return [];
    const some = lost.slice(0, 5).map(({ at, why }) => `at ${at} ms (${why})`);
    const last = lost.length > 5 ? `, ..., the last at ${lost.at(-1)?.at} ms` : "";
    return `${urls[index]}: ${lost.length} of ${tried.length} connections lost: ${some.join(", ")}${last}`;
  });
  return texts.flat().join("\n");
}

/** The answer to a new connection. It tries for half a minute, because a new Service needs a moment. */
export function answer(lab: Lab, url: string, client = "client"): Promise<string> {
  const patience = "--max-time 3 --retry 60 --retry-delay 1 --retry-all-errors --retry-max-time 30";
  const flags = `--silent --show-error --globoff ${patience}`.split(" ");
  return lab.run(client, ["curl", ...flags, url]);
}
