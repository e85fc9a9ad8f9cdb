/**
 * Row `bgp-peers`: one process gives each of many routers so many /32 prefixes. `--peers 50,100,200` (these), `--prefixes N`
 * (2000), `--trials N` (3), `--who NAME,NAME`.
 *
 * `ms` is from the order until the last router has the last prefix, and `one_ms` the same for one
 * more prefix after that.
 */
import { setTimeout as pause } from "node:timers/promises";
import { CabledHosts, LineProgram } from "../test/support/index.ts";
import { manySessions, nodeAddress, type Sender } from "./rigs/bgp-senders.ts";
import { listFlag, numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { memoryMib, runTime } from "./rigs/processes.ts";
import { enterPrivateWorld } from "./rigs/world.ts";

const firstRouter = "10.99.1.0";
const program = `${import.meta.dirname}/rigs/bgp-routers-program.ts`;
const calmMs = 2000;

interface Found {
  readonly ms: number;
  readonly oneMs: number;
  readonly messages: number;
  readonly cpuMs: number;
  readonly mib: number;
}

export async function run(args: string[]): Promise<void> {
  const peerCounts = listFlag(args, "peers", "50,100,200").map(Number);
  const prefixes = numberFlag(args, "prefixes", 2000);
  const trials = numberFlag(args, "trials", 3);
  const who = listFlag(args, "who", "ours,metallb-0.16.1");
  const all = peerCounts.map((peers) => [peers, manySessions(who, firstRouter, peers)] as const);
  enterPrivateWorld();
  const wire = await CabledHosts.create();
  wire.ip("node", `addr add ${nodeAddress}/16 dev eth0`);
  // The whole block is the router's.
  wire.ip("client", "route add local 10.99.1.0/24 dev lo");
  for (const [peers, senders] of all) {
    const results = new Map<string, Found[]>(who.map((name) => [name, []]));
    for (let trial = 0; trial < trials; trial++) {
      for (const sender of senders) {
        results.get(sender.who)?.push(await measure(wire, sender, peers, prefixes));
      }
    }
    for (const [name, found] of results) printFound({ who: name, peers, prefixes }, found);
  }
  wire.remove();
}

// oxlint-disable-next-line max-params
async function measure(
  wire: CabledHosts,
  sender: Sender,
  peers: number,
  prefixes: number,
): Promise<Found> {
  const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
  const routers = new LineProgram(
    wire.on("client", [...node, program, String(peers)]),
    process.env,
    {
      withinMs: 60_000,
    },
  );
  await routers.line((line) => line === "listening");
  const running = await sender.start(wire, 0);
  const { pid, setCount = () => {} } = running;
  const untilAllHave = async (count: number, act: () => void): Promise<[number, number]> => {
    const [from, began] = [routers.lines.length, performance.now()];
    routers.write(String(count));
    act();
    const line = await routers.line((line) => line.includes(`"prefixes":${count},`), from);
    return [performance.now() - began, JSON.parse(line).messages];
  };
  try {
    await untilAllHave(0, () => {});
    await pause(calmMs);
    const before = runTime(pid);
    const [ms, messages] = await untilAllHave(prefixes, () => setCount(prefixes));
    await pause(calmMs);
    const { ranMs } = runTime(pid);
    const [oneMs] = await untilAllHave(prefixes + 1, () => setCount(prefixes + 1));
    return { ms, oneMs, messages, cpuMs: ranMs - before.ranMs, mib: memoryMib(pid, "VmHWM") };
  } finally {
    await running.stop();
    await routers.stop("SIGKILL");
  }
}

function printFound(
  head: { readonly who: string; readonly peers: number; readonly prefixes: number },
  found: readonly Found[],
): void {
  const median = (of: (run: Found) => number): number => percentile(found.map(of), 0.5);
  printRow({
    experiment: "bgp-peers",
    ...head,
    p50_ms: median(({ ms }) => ms),
    one_ms: median(({ oneMs }) => oneMs),
    messages: median(({ messages }) => messages),
    cpu_ms: median(({ cpuMs }) => cpuMs),
    peak_mib: median(({ mib }) => mib),
    n: found.length,
  });
}
