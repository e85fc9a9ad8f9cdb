/**
 * Row `bfd`, of the speaker's BFD and of FRR's bfdd in turns, with a multiplier of 3. `--intervals 300,50,10` (these, in ms),
 * `--trials N` (20), `--seconds N` (30), `--load N` (8).
 *
 * `dead`: a router sends nothing more; time from its last packet until the other side says that it is gone. `load`: both have a session
 * with a router of FRR at the same time, for so many seconds, beside so many processes that never rest; how often each session
 * went down although everybody lived.
 */
import { constants, setPriority } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { eventually } from "../test/support/eventually.ts";
import { type Frr, type FrrShell, startRouter } from "../test/support/routers/index.ts";
import { CabledHosts, LineProgram } from "../test/support/index.ts";
import { listFlag, numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { enterPrivateWorld } from "./rigs/world.ts";

const routerAddress = "10.99.0.1";
const nodeAddress = "10.99.0.10";
const node = [process.execPath, "--disable-warning=ExperimentalWarning"];
const programOf = (name: string): string => `${import.meta.dirname}/rigs/bfd-${name}-program.ts`;
const contenders = ["ours", "frr"] as const;
type Who = (typeof contenders)[number];

export async function run(args: string[]): Promise<void> {
  const intervals = listFlag(args, "intervals", "300,50,10").map(Number);
  const trials = numberFlag(args, "trials", 20);
  const seconds = numberFlag(args, "seconds", 30);
  const load = numberFlag(args, "load", 8);
  enterPrivateWorld();
  for (const intervalMs of intervals) {
    const wires = new Map<Who, CabledHosts>();
    for (const who of contenders) wires.set(who, await openWire());
    for (const who of contenders) {
      const found = await measureDeaths(who, wires.get(who) as CabledHosts, intervalMs, trials);
      const [p50_ms, max_ms] = [percentile(found, 0.5), percentile(found, 1)];
      printRow({
        experiment: "bfd",
        scenario: "dead",
        who,
        interval_ms: intervalMs,
        p50_ms,
        max_ms,
        n: trials,
      });
    }
    const downs = await measureLoad(wires, intervalMs, seconds, load);
    for (const [who, count] of downs) {
      printRow({
        experiment: "bfd",
        scenario: "load",
        who,
        interval_ms: intervalMs,
        false_downs: count,
        seconds,
        load,
      });
    }
    for (const wire of wires.values()) wire.remove();
  }
}

async function openWire(): Promise<CabledHosts> {
  const wire = await CabledHosts.create();
  wire.ip("node", `addr add ${nodeAddress}/24 dev eth0`);
  return wire;
}

/** Its session is with the router at the other end of the cable. */
async function start(
  who: Who,
  wire: CabledHosts,
  intervalMs: number,
): Promise<{ stop(): Promise<unknown> }> {
  if (who === "ours") {
    return new LineProgram(
      wire.on("node", [...node, programOf("speaker"), routerAddress, `${intervalMs}`]),
    );
  }
  return startFrr(wire.on("node"), routerAddress, intervalMs);
}

async function startFrr(
  launcher: readonly string[],
  peer: string,
  intervalMs: number,
): Promise<Frr> {
  const frr = await startRouter("frr", { launcher, configuration: "", isRealTime: false });
  const timers = [`transmit-interval ${intervalMs}`, `receive-interval ${intervalMs}`];
  await frr.configure("bfd", `peer ${peer}`, ...timers, "no shutdown");
  return frr;
}

// oxlint-disable-next-line max-params
async function measureDeaths(
  who: Who,
  wire: CabledHosts,
  intervalMs: number,
  trials: number,
): Promise<number[]> {
  const contender = await start(who, wire, intervalMs);
  const words = [programOf("router"), nodeAddress, routerAddress, `${intervalMs}`];
  const router = new LineProgram(wire.on("client", [...node, ...words]));
  const found: number[] = [];
  try {
    for (let trial = 0, from = 0; trial < trials; trial++) {
      // Until both have agreed on their intervals, and for as long as no pause of the machine ends the session.
      do {
        await router.line((line) => line === "up", from);
        await pause(1500 + Math.random() * intervalMs);
      } while (router.lines.at(-1) !== "up");
      from = router.lines.length;
      router.write("die");
      const line = await router.line((text) => text.includes("noticedMs"), from);
      found.push(JSON.parse(line).noticedMs);
      router.write("live");
    }
  } finally {
    await router.stop();
    await contender.stop();
  }
  return found;
}

// oxlint-disable-next-line max-params
async function measureLoad(
  wires: ReadonlyMap<Who, CabledHosts>,
  intervalMs: number,
  seconds: number,
  load: number,
): Promise<ReadonlyMap<Who, number>> {
  const routers = new Map<Who, FrrShell>();
  const running: { stop(): Promise<unknown> }[] = [];
  const downsOf = async (who: Who): Promise<number> => {
    const [peer] = JSON.parse((await routers.get(who)?.ask("show bfd peers counters json")) ?? "");
    return peer["session-down"];
  };
  try {
    for (const [who, wire] of wires) {
      const router = await startFrr(wire.on("client"), nodeAddress, intervalMs);
      running.push(router);
      // It stands for another machine, which this load does not concern.
      setPriority(router.host.pidOf("bfdd"), constants.priority.PRIORITY_HIGHEST);
      running.push(await start(who, wire, intervalMs));
      const shell = await router.shell("bfdd");
      routers.set(who, shell);
      const look = async () => JSON.parse(await shell.ask("show bfd peers json"))[0]?.status;
      await eventually(look, (status) => status === "up");
    }
    await pause(3000);
    const before = new Map<Who, number>();
    for (const who of wires.keys()) before.set(who, await downsOf(who));
    const busy = Array.from(
      { length: load },
      () => new LineProgram(["sh", "-c", "while :; do :; done"]),
    );
    await pause(seconds * 1000);
    for (const program of busy) await program.stop("SIGKILL");
    const downs = new Map<Who, number>();
    for (const who of wires.keys()) downs.set(who, (await downsOf(who)) - (before.get(who) ?? 0));
    return downs;
  } finally {
    for (const shell of routers.values()) shell.close();
    for (const program of running.reverse()) await program.stop();
  }
}
