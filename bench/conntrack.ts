/**
 * Row `conntrack-start`: the CPU time of a speaker's start with the recommended setup, on a node that tracks no connections
 * and on one that tracks `--entries N` (200,000). Half of them are in TIME_WAIT and must go, and the rest must stay. Row
 * `conntrack-search`: what each later event costs with such a table. `--family 4|6`, `--who NAME,NAME`, `--trials N` (3).
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  forgetDeadConnections,
  forgetUdpFlows,
  forgetUnanswered,
  readOpenConnections,
} from "../src/platform/linux/index.ts";
import { type Family, parseAddress } from "../src/protocols/ip/index.ts";
import { eventually } from "../test/support/eventually.ts";
import { announcedRanges, createAnnounced, createNodes } from "./rigs/announced.ts";
import { contenders } from "./rigs/contenders.ts";
import { apiServerAddress, BenchLan, layManagement } from "./rigs/lan.ts";
import { numberFlag, percentile, printRow } from "./rigs/numbers.ts";
import { memoryMib, runTime, settled } from "./rigs/processes.ts";
import { type BenchRingOptions, SpeakerRing } from "./rigs/ring.ts";
import { openStage } from "./rigs/stage.ts";
import { enterPrivateWorld } from "./rigs/world.ts";

/** All entries are to these, so the start gains nothing by filters, and costs what it does on a kernel without them. */
const addressCount = 4;
const env = {
  METALLB_LAYER2_RESPONDER: "auto",
  METALLB_KEEP_CONNECTIONS: "true",
  METALLB_NODE_FAILOVER: "true",
  METALLB_ANSWER_PING: "true",
  METALLB_REFUSE_CLOSED_PORTS: "true",
};

export async function run(args: string[]): Promise<void> {
  const [entries, trials] = [numberFlag(args, "entries", 200_000), numberFlag(args, "trials", 3)];
  const family = numberFlag(args, "family", 4) === 6 ? 6 : 4;
  enterPrivateWorld();
  const all = contenders(args, "ours");
  await layManagement();
  const stage = await openStage({ address: apiServerAddress, pool: announcedRanges[family] });
  try {
    const lan = await BenchLan.create(1);
    await createNodes(stage.client, lan.nodes);
    const addresses = await createAnnounced(stage, lan.nodes, addressCount, family);
    for (const contender of all) {
      await stage.configure(contender);
      for (const size of [0, entries])
        await measureStart({ contender, lan, stage, env }, addresses, size, trials);
    }
    await measureSearches(addresses, entries, family);
  } finally {
    await stage.close();
  }
}

/** `on` is the command line that enters a namespace. */
function conntrack(on: readonly string[], words: readonly string[]): string {
  const [program = "", ...rest] = [...on, "conntrack", ...words];
  return execFileSync(program, rest, { encoding: "utf8", stdio: "pipe", maxBuffer: 2 ** 30 });
}

function fill(on: readonly string[], addresses: readonly string[], entries: number): void {
  const lines = Array.from({ length: entries }, (_, at) => {
    const [to, host] = [addresses[(at >> 1) % addresses.length]!, 1 + Math.floor(at / 50_000)];
    const from = to.includes(":") ? `2001:db8::${host}` : `198.51.100.${host}`;
    const state = at % 2 === 0 ? "TIME_WAIT -t 110" : "ESTABLISHED -t 600";
    const ends = `-s ${from} -d ${to} --sport ${1024 + (at % 50_000)} --dport 80`;
    return `-I -p tcp ${ends} --state ${state} -u SEEN_REPLY,ASSURED\n`;
  });
  const file = join(tmpdir(), "entries");
  writeFileSync(file, lines.join(""));
  if (entries > 0) conntrack(on, ["--load-file", file]);
}

async function measureStart(
  options: BenchRingOptions,
  addresses: readonly string[],
  entries: number,
  trials: number,
): Promise<void> {
  const on = options.lan.on("node1");
  const [cpu, peak] = [[] as number[], [] as number[]];
  for (let trial = 0; trial < trials; trial++) {
    fill(on, addresses, entries);
    const ring = new SpeakerRing(options);
    try {
      const { pid, logFile } = ring.speaker("node1");
      const log = (): string => readFileSync(logFile, "utf8");
      await eventually(() => log().includes("serviceAnnounced"), Boolean, { logs: log });
      await settled(pid);
      cpu.push(runTime(pid).ranMs);
      peak.push(memoryMib(pid, "VmHWM"));
    } finally {
      await ring.stop();
    }
    const family = addresses[0]!.includes(":") ? "ipv6" : "ipv4";
    const left = conntrack(on, ["-L", "-f", family, "-p", "tcp", "--dport", "80"]);
    const [closed, open] = [/TIME_WAIT/g, /ESTABLISHED/g].map(
      (state) => left.match(state)?.length ?? 0,
    );
    if (closed !== 0 || open !== Math.floor(entries / 2))
      throw new Error(`${closed} closed and ${open} open connections are left of ${entries}`);
    conntrack(on, ["-F"]);
  }
  printRow({
    experiment: "conntrack-start",
    who: options.contender.who,
    entries,
    cpu_ms: percentile(cpu, 0.5),
    peak_mib: percentile(peak, 0.5),
  });
}

/** In this process, and in its own namespace. */
async function measureSearches(texts: string[], entries: number, family: Family): Promise<void> {
  const addresses = texts.map((text) => parseAddress(text)!);
  const pod = parseAddress(family === 4 ? "10.1.0.1" : "fd00:1::1")!;
  fill([], texts, entries);
  const searches = {
    evacuation: () => readOpenConnections(addresses, () => {}),
    "egress-pod": () => forgetUdpFlows([pod], () => true),
    "dead-node": () => forgetUnanswered(addresses, () => true),
    move: () => forgetDeadConnections(addresses.slice(0, 1), () => true),
  };
  for (const [event, search] of Object.entries(searches)) {
    const before = runTime(process.pid).ranMs;
    await search();
    const cpu_ms = runTime(process.pid).ranMs - before;
    printRow({ experiment: "conntrack-search", event, entries, cpu_ms });
  }
}
