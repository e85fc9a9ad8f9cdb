/**
 * Row `bgp`: a sender gives a router, a real FRR, so many /32 prefixes. `--prefixes 1000,10000` (these), `--trials N` (5),
 * `--who NAME,NAME`, where `at:DIRECTORY` is metallb-ts of another checkout. `--images`: with the Node of the image.
 *
 * `change`: the session is up without a route, and the sender is told of all; time from then until the router has the last
 * one. `start`: the sender has the routes when the session comes up; time from then on. The senders take turns. `messages`
 * are UPDATEs as the router counts them; CPU time is that of the sender alone.
 */
import { setTimeout as pause } from "node:timers/promises";
import { type FrrShell, startRouter } from "../test/support/routers/index.ts";
import { CabledHosts } from "../test/support/index.ts";
import { nodeAddress, type Sender, senders } from "./rigs/bgp-senders.ts";
import { listFlag, numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { memoryMib, runTime } from "./rigs/processes.ts";
import { enterPrivateWorld } from "./rigs/world.ts";

const pollMs = 2;
const limitMs = 120_000;
const calmMs = 500;

const configuration = `
bgp no-rib
router bgp 64513
 bgp router-id 10.99.0.1
 no bgp ebgp-requires-policy
 neighbor ${nodeAddress} remote-as 64512
 neighbor ${nodeAddress} timers connect 1
 neighbor ${nodeAddress} shutdown
`;

interface Found {
  readonly ms: number;
  readonly messages: number;
  readonly cpuMs: number;
  readonly mib: number;
}

export async function run(args: string[]): Promise<void> {
  const counts = listFlag(args, "prefixes", "1000,10000").map(Number);
  const trials = numberFlag(args, "trials", 5);
  const all = senders(listFlag(args, "who", "ours,metallb-0.16.1,gobgp,frr"));
  enterPrivateWorld();
  const wire = await CabledHosts.create();
  wire.ip("node", `addr add ${nodeAddress}/24 dev eth0`);
  const frr = await startRouter("frr", { launcher: wire.on("client"), configuration });
  const router = new RouterView(await frr.shell("bgpd"));
  try {
    for (const count of counts) {
      const results = new Map<string, Found[]>();
      for (let trial = 0; trial < trials; trial++) {
        for (const sender of all) await takeTurn(sender, { wire, router, count, results });
      }
      for (const [name, found] of results) printFound(name, count, found);
    }
  } finally {
    router.close();
    await frr.stop();
    wire.remove();
  }
}

interface Turn {
  readonly wire: CabledHosts;
  readonly router: RouterView;
  readonly count: number;
  /** By scenario and sender. */
  readonly results: Map<string, Found[]>;
}

async function takeTurn(sender: Sender, turn: Turn): Promise<void> {
  const { results } = turn;
  for (const scenario of ["change", "start"] as const) {
    const found = await measure(sender, scenario, turn);
    if (found === undefined) continue;
    const name = `${scenario} ${sender.who}`;
    results.set(name, [...(results.get(name) ?? []), found]);
  }
}

async function measure(
  sender: Sender,
  scenario: "change" | "start",
  { wire, router, count }: Turn,
): Promise<Found | undefined> {
  const isStart = scenario === "start";
  const running = await sender.start(wire, isStart ? count : 0);
  try {
    const { pid, setCount } = running;
    if (!isStart && setCount === undefined) return undefined;
    await atRest(pid);
    const messages = await router.messages();
    let before = runTime(pid);
    await router.open();
    let began = performance.now();
    if (!isStart) {
      await atRest(pid);
      before = runTime(pid);
      began = performance.now();
      setCount?.(count);
    }
    await router.has(count);
    const ms = performance.now() - began;
    await atRest(pid);
    return {
      ms,
      messages: (await router.messages()) - messages,
      cpuMs: runTime(pid).ranMs - before.ranMs,
      mib: memoryMib(pid, "VmHWM"),
    };
  } finally {
    await router.shut();
    await running.stop();
  }
}

/** Until the sender has done little for a while: it has started, or the router has long had everything. */
async function atRest(pid: number): Promise<void> {
  for (;;) {
    const before = runTime(pid).ranMs;
    await pause(calmMs);
    if (runTime(pid).ranMs - before < calmMs / 100) return;
  }
}

/** The router's word on its session with the sender. */
class RouterView {
  readonly #shell: FrrShell;

  constructor(shell: FrrShell) {
    this.#shell = shell;
  }

  /** UPDATEs from the sender, of all sessions so far. */
  async messages(): Promise<number> {
    const text = await this.#shell.ask(`show bgp neighbors ${nodeAddress} json`);
    return JSON.parse(text)[nodeAddress].messageStats.updatesRecv;
  }

  /** Takes the session, and waits until it is up. */
  async open(): Promise<void> {
    await this.#configure(`no neighbor ${nodeAddress} shutdown`);
    await this.#until(({ state }) => state === "Established");
  }

  async shut(): Promise<void> {
    await this.#configure(`neighbor ${nodeAddress} shutdown`);
    await this.#until(({ state }) => state !== "Established");
  }

  async has(count: number): Promise<void> {
    await this.#until(({ pfxRcd }) => pfxRcd === count);
  }

  close(): void {
    this.#shell.close();
  }

  async #configure(line: string): Promise<void> {
    for (const command of ["configure terminal", "router bgp 64513", line, "end"]) {
      await this.#shell.ask(command);
    }
  }

  async #until(
    accepts: (peer: { readonly state: string; readonly pfxRcd: number }) => boolean,
  ): Promise<void> {
    const deadline = performance.now() + limitMs;
    for (;;) {
      const text = await this.#shell.ask("show bgp ipv4 unicast summary json");
      const peer = JSON.parse(text).peers[nodeAddress];
      if (accepts(peer)) return;
      if (performance.now() > deadline) throw new Error(`still not: ${JSON.stringify(peer)}`);
      await pause(pollMs);
    }
  }
}

function printFound(name: string, prefixes: number, found: readonly Found[]): void {
  const [scenario = "", who = ""] = name.split(" ");
  const median = (of: (run: Found) => number): number => percentile(found.map(of), 0.5);
  const ms = found.map((run) => run.ms);
  printRow({
    experiment: "bgp",
    scenario,
    who,
    prefixes,
    p50_ms: percentile(ms, 0.5),
    max_ms: percentile(ms, 1),
    messages: median((run) => run.messages),
    cpu_ms: median((run) => run.cpuMs),
    peak_mib: median((run) => run.mib),
    n: found.length,
  });
}
