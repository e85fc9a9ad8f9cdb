/**
 * Row `rest`: what speakers in a ring and their controllers cost when nothing happens: CPU time, wake-ups and memory.
 * `--nodes 3`, `--services N` (4), `--who NAME,NAME`, `--setups default,recommended,quick` for metallb-ts, `--seconds N`
 * (60), and `--warm SECONDS` (90) before, as programs check more and compile in their first minutes. With many Services
 * that lasts until all ports are checked and all statuses are written: some ten minutes for 10,000, without
 * controllers. If MetalLB runs too, the speakers of metallb-ts have the ratio of the CPU times, `of_metallb`.
 */
import { setTimeout as pause } from "node:timers/promises";
import {
  announcedRanges,
  createAnnounced,
  createNodes,
  deleteAnnounced,
  deleteNodes,
  deleteReports,
  serveAllAddresses,
} from "./rigs/announced.ts";
import { type Contender, contenders } from "./rigs/contenders.ts";
import { apiServerAddress, BenchLan, layManagement } from "./rigs/lan.ts";
import { listFlag, numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { memoryMib, runTime, settled } from "./rigs/processes.ts";
import { SpeakerRing } from "./rigs/ring.ts";
import { openStage, type Running, type BenchStage, untilNoWrites } from "./rigs/stage.ts";
import { enterPrivateWorld } from "./rigs/world.ts";

/** A speaker checks ten new ports a second, and writes the results a little more slowly (PORT-7). */
const firstPassMsPerService = 125;
const wholeLimitMs = 180_000;

/** Only for metallb-ts: the speakers' environment, and the number of controllers. */
const setups: Readonly<Record<string, Setup>> = {
  default: { env: {}, controllers: 1 },
  recommended: {
    env: {
      METALLB_LAYER2_RESPONDER: "auto",
      METALLB_KEEP_CONNECTIONS: "true",
      METALLB_NODE_FAILOVER: "true",
      METALLB_ANSWER_PING: "true",
      METALLB_REFUSE_CLOSED_PORTS: "true",
    },
    controllers: 2,
  },
  quick: { env: { METALLB_FAILOVER_TIME: "250ms" }, controllers: 0 },
};

type Cost = Record<"cpu_ms_per_s" | "wakes_per_s" | "rss_mib" | "anonymous_mib", number>;

interface Setup {
  readonly env: Record<string, string>;
  readonly controllers: number;
}

export async function run(args: string[]): Promise<void> {
  const [nodes, services] = [numberFlag(args, "nodes", 3), numberFlag(args, "services", 4)];
  const [warmMs, seconds] = [numberFlag(args, "warm", 90) * 1000, numberFlag(args, "seconds", 60)];
  const known = Object.keys(setups).join();
  const ours = listFlag(args, "setups", known);
  if (!ours.every((name) => name in setups)) throw new Error(`--setups: one or more of ${known}`);
  enterPrivateWorld();
  const all = contenders(args, "ours,metallb-0.16.1");
  await layManagement();
  const stage = await openStage({ address: apiServerAddress, pool: announcedRanges[4] });
  try {
    const lan = await BenchLan.create(nodes);
    await createNodes(stage.client, lan.nodes);
    await createAnnounced(stage, lan.nodes, services, 4);
    const servers = serveAllAddresses(lan);
    let metallbMs: number | undefined;
    for (const contender of all.toSorted((a, b) => Number(isMetallb(b)) - Number(isMetallb(a)))) {
      await stage.configure(contender);
      const plan = { stage, lan, contender, services, warmMs, seconds };
      if (isMetallb(contender)) {
        metallbMs = await measure({ ...plan, setup: "default" });
        await deleteReports(stage);
      } else for (const setup of ours) await measure({ ...plan, setup, metallbMs });
    }
    for (const server of servers) await server.stop();
    await deleteAnnounced(stage);
    await deleteNodes(stage.client, lan.nodes);
    lan.remove();
  } finally {
    await stage.close();
  }
}

const isMetallb = ({ who }: Contender): boolean => who.startsWith("metallb-");

/** Returns the CPU time of a speaker. */
async function measure(what: {
  stage: BenchStage;
  lan: BenchLan;
  contender: Contender;
  setup: string;
  services: number;
  warmMs: number;
  seconds: number;
  metallbMs?: number | undefined;
}): Promise<number> {
  const { stage, lan, contender, setup, services, warmMs, seconds, metallbMs } = what;
  const { env } = setups[setup]!;
  const isMany = services > 100;
  // The writes of a Lease would hide the end of the speakers' writes.
  const count = isMany ? 0 : setups[setup]!.controllers;
  const controllers: Running[] = [];
  const ring = new SpeakerRing({ contender, lan, stage, env });
  try {
    for (const flags of [[], ["--port=9121", "--health-probe-port=17473"]].slice(0, count))
      controllers.push(
        await stage.start(
          contender,
          "controller",
          { KUBERNETES_SERVICE_HOST: apiServerAddress },
          flags,
        ),
      );
    const deadline = performance.now() + wholeLimitMs;
    while (!ring.isWhole()) {
      if (performance.now() > deadline) throw new Error(`no whole ring:\n${ring.describe()}`);
      await pause(100);
    }
    const firstPassMs = (services / lan.nodes.length) * firstPassMsPerService;
    await pause(Math.max(warmMs, isMetallb(contender) ? 0 : firstPassMs));
    const speakers = lan.nodes.map(({ name }) => ring.speaker(name).pid);
    if (isMany) await Promise.all([untilNoWrites(stage, 15_000), ...speakers.map(settled)]);
    const groups = [speakers, ...controllers.map(({ pid }) => [pid])];
    const costs = await Promise.all(groups.map((pids) => costOf(pids, seconds)));
    for (const [at, cost] of costs.entries())
      printRow({
        experiment: "rest",
        who: contender.who,
        setup,
        services,
        program: at === 0 ? "speaker" : "controller",
        ...cost,
        ...(at === 0 &&
          metallbMs && { of_metallb: Math.round((100 * cost.cpu_ms_per_s) / metallbMs) / 100 }),
      });
    return costs[0]!.cpu_ms_per_s;
  } finally {
    await Promise.all([ring, ...controllers].map((program) => program.stop()));
  }
}

/** The medians of the processes. */
async function costOf(pids: readonly number[], seconds: number): Promise<Cost> {
  const before = pids.map(runTime);
  await pause(seconds * 1000);
  const median = (read: (pid: number, at: number) => number): number =>
    percentile(pids.map(read), 0.5);
  const perSecond = (of: "ranMs" | "wakes"): number =>
    median((pid, at) => (runTime(pid)[of] - before[at]![of]) / seconds);
  return {
    cpu_ms_per_s: perSecond("ranMs"),
    wakes_per_s: perSecond("wakes"),
    rss_mib: median((pid) => memoryMib(pid, "VmRSS")),
    anonymous_mib: median((pid) => memoryMib(pid, "RssAnon")),
  };
}
