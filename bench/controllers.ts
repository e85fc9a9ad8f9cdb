/**
 * Row `controllers`: what two controllers cost together at rest, beside MetalLB's one. Row `takeover`: how long a Service
 * waits that is created when the holder of the Lease fails, just after a renewal. `--who NAME,NAME`, `--seconds N` (60),
 * `--warm SECONDS` (60) before, and `--faults kill,freeze,stop`.
 */
import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { Lease } from "../src/ipam/assignment/index.ts";
import { resourceOf, type Service } from "../src/model/kube/index.ts";
import { eventually } from "../test/support/eventually.ts";
import { type Contender, contenders } from "./rigs/contenders.ts";
import { listFlag, numberFlag, printRow } from "./rigs/numbers.ts";
import { memoryMib, runTime } from "./rigs/processes.ts";
import {
  type BenchStage,
  createServices,
  enterPrivateNetwork,
  namespace,
  openStage,
  plainService,
  type Running,
  services,
} from "./rigs/stage.ts";

const signals: Readonly<Record<string, NodeJS.Signals>> = {
  kill: "SIGKILL",
  freeze: "SIGSTOP",
  stop: "SIGTERM",
};
const secondsPerDay = 86_400;
const patience = { withinMs: 30_000 };

export async function run(args: string[]): Promise<void> {
  const [warmMs, seconds] = [numberFlag(args, "warm", 60) * 1000, numberFlag(args, "seconds", 60)];
  const known = Object.keys(signals).join();
  const faults = listFlag(args, "faults", known);
  if (!faults.every((name) => name in signals)) throw new Error(`--faults: some of ${known}`);
  const all = contenders(args, "ours,metallb-0.16.1");
  enterPrivateNetwork();
  const groups: Controllers[] = [];
  try {
    // Each has an API server, so that all are measured in the same minute.
    for (const contender of all) groups.push(new Controllers(await openStage(), contender));
    for (const group of groups) await group.begin();
    await pause(warmMs);
    await Promise.all(groups.map((group) => group.measureRest(seconds)));
    for (const group of groups.filter(({ isPair }) => isPair))
      for (const fault of faults) await group.measureTakeover(fault);
  } finally {
    for (const group of groups) await group.close();
  }
}

let starts = 0;

class Controllers {
  readonly isPair: boolean;
  readonly #stage: BenchStage;
  readonly #contender: Contender;
  /** The holder is the first. */
  readonly #running: Running[] = [];

  constructor(stage: BenchStage, contender: Contender) {
    this.#stage = stage;
    this.#contender = contender;
    this.isPair = !contender.who.startsWith("metallb-");
  }

  async begin(): Promise<void> {
    await createServices(this.#stage.client, 4);
    await this.#start();
    await this.#allocate("first");
    if (this.isPair) await this.#startStandby();
  }

  async measureRest(seconds: number): Promise<void> {
    const sum = (read: (pid: number) => number): number =>
      this.#running.reduce((all, { pid }) => all + read(pid), 0);
    const read = () => ({
      ranMs: sum((pid) => runTime(pid).ranMs),
      wakes: sum((pid) => runTime(pid).wakes),
      writes: this.#stage.requests().writes,
    });
    const before = read();
    await pause(seconds * 1000);
    const after = read();
    printRow({
      experiment: "controllers",
      who: this.#contender.who,
      controllers: this.#running.length,
      cpu_ms_per_s: (after.ranMs - before.ranMs) / seconds,
      wakes_per_s: (after.wakes - before.wakes) / seconds,
      writes_per_day: ((after.writes - before.writes) * secondsPerDay) / seconds,
      rss_mib: sum((pid) => memoryMib(pid, "VmRSS")),
    });
  }

  async measureTakeover(fault: string): Promise<void> {
    if (this.#running.length < 2) await this.#startStandby();
    // The renewals for the last writes are over by then.
    await pause(3000);
    const renewal = async (): Promise<string | undefined> => {
      const ref = resourceOf("Lease", namespace);
      return (await this.#stage.client.get<Lease>(ref, "metallb-controller")).spec?.renewTime;
    };
    const last = await renewal();
    await eventually(renewal, (time) => time !== last, patience);
    const holder = this.#running[0]!;
    const startMs = performance.now();
    process.kill(holder.pid, signals[fault]);
    await this.#allocate(fault);
    const ms = performance.now() - startMs;
    printRow({ experiment: "takeover", who: this.#contender.who, fault, ms });
    await this.#running.shift()!.stop();
  }

  async close(): Promise<void> {
    for (const controller of this.#running) await controller.stop();
    await this.#stage.close();
  }

  async #start(): Promise<Running> {
    const at = starts++;
    const ports = [`--port=${9120 + at}`, `--health-probe-port=${17_472 + at}`];
    const controller = await this.#stage.start(this.#contender, "controller", {}, ports);
    this.#running.push(controller);
    return controller;
  }

  async #startStandby(): Promise<void> {
    const { logFile } = await this.#start();
    await eventually(
      () => readFileSync(logFile, "utf8").includes("stateSynced"),
      Boolean,
      patience,
    );
  }

  async #allocate(name: string): Promise<void> {
    const { client } = this.#stage;
    await client.create(services, plainService(name));
    const read = async () => (await client.get<Service>(services, name)).status?.loadBalancer;
    await eventually(read, (found) => found?.ingress !== undefined, patience);
  }
}
