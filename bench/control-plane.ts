/**
 * Row `control-plane`: the longest gap for a client that connects to the control plane's address every 50 ms, when the owner's node
 * is gone and when its API server is killed. Each contender has a LAN of three nodes. `--trials N` (3), `--contenders NAME,NAME` (all).
 */
import assert from "node:assert/strict";
import { setTimeout as pass } from "node:timers/promises";
import { names, startNodes } from "../test/support/control-plane-lan.ts";
import { holdersOf, keepalivedTimes, startKeepalived } from "../test/support/keepalived.ts";
import { fetchKeepalived } from "../tools/debian-keepalived.ts";
import { listFlag, numberFlag, printRow } from "./rigs/numbers.ts";

type Nodes = Awaited<ReturnType<typeof startNodes>>;

const address = "192.168.1.200";
const contenders: Readonly<Record<string, (nodes: Nodes, name: string) => unknown>> = {
  ours: (nodes, name) => nodes.startPod(name),
  "ours-250ms": (nodes, name) => nodes.startPod(name, "--failover-time=250ms"),
  keepalived: (nodes, name) => startKeepalived(nodes, name, address),
  "keepalived-tuned": (nodes, name) => startKeepalived(nodes, name, address, keepalivedTimes.tuned),
};
const faults: Readonly<Record<string, (nodes: Nodes, owner: string) => Promise<unknown>>> = {
  "node gone": (nodes, owner) => nodes.connect(owner, false),
  "server killed": (nodes, owner) => nodes.servers.get(owner)!.stop("SIGKILL"),
};

/** Prints the longest gap so far after each connection. */
const stopwatch = `let last, gap = 0;
  setInterval(() => {
    const socket = net.connect({ host: "${address}", port: 6443, timeout: 900 }, () => {
      gap = Math.max(gap, performance.now() - (last ?? Infinity)); last = performance.now();
      socket.destroy(); console.log(Math.round(gap));
    }).on("timeout", () => socket.destroy()).on("error", () => {});
  }, 50)`;

export async function run(args: string[]): Promise<void> {
  const chosen = listFlag(args, "contenders", Object.keys(contenders).join());
  const unknown = chosen.find((name) => !Object.hasOwn(contenders, name));
  if (unknown !== undefined)
    throw new Error(
      `--contenders: unknown "${unknown}"; one or more of ${Object.keys(contenders).join()}`,
    );
  if (chosen.some((name) => name.startsWith("keepalived"))) fetchKeepalived();
  const gaps = new Map<string, number[]>();
  for (let left = numberFlag(args, "trials", 3); left > 0; left--)
    await trial(chosen, (row, ms) => gaps.getOrInsert(row, []).push(ms));
  for (const contender of chosen)
    for (const fault of Object.keys(faults)) {
      const all = gaps.get(`${contender} ${fault}`)!;
      printRow({
        experiment: "control-plane",
        contender,
        fault,
        longest_gap_ms: Math.max(...all),
        trials_ms: all.join(" "),
      });
    }
}

/** The LANs run side by side, as they mostly wait. All have started before the first fault. */
async function trial(
  chosen: string[],
  record: (row: string, ms: number) => unknown,
): Promise<void> {
  await using ends = new AsyncDisposableStack();
  const lans = new Map<string, Nodes>();
  for (const contender of chosen) {
    const nodes = await startNodes({ after: (end) => ends.defer(end) }, [address]);
    for (const name of names) contenders[contender]!(nodes, name);
    lans.set(contender, nodes);
  }
  for (const [fault, cause] of Object.entries(faults)) {
    const each = [...lans].map(async ([contender, nodes]) =>
      record(`${contender} ${fault}`, await longestGap(nodes, cause)),
    );
    await Promise.all(each);
  }
}

async function longestGap(nodes: Nodes, cause: (typeof faults)[string]): Promise<number> {
  const onlyHolder = (): Promise<string> =>
    nodes.until(async () => {
      const holders = await holdersOf(nodes, address);
      assert.equal(holders.length, 1);
      return holders[0]!.split(" ")[0]!;
    });
  await onlyHolder();
  // Until the members know each other, also one that has just returned.
  await pass(10_000);
  const client = nodes.startOn("client", process.execPath, "-e", stopwatch);
  await client.line(Boolean);
  // At any moment of the contender's timers, of which the longest has 3 s.
  await pass(1000 + Math.random() * 3000);
  const owner = await onlyHolder();
  await cause(nodes, owner);
  await client.line(Boolean, client.lines.length + 20);
  const gapMs = Number(client.lines.at(-1));
  await client.stop();
  await nodes.connect(owner, true);
  return gapMs;
}
