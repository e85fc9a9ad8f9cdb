/**
 * Row `ring-simulated`: the state machines of a whole ring in simulated time, with node failover. For each size and
 * event it prints what the median and the busiest member send and compute, and how soon all know of the event. Packets
 * are counted without headers and encryption, and the time without sockets. `--members 10,100,1000`.
 */
import { encodeStream } from "../src/protocols/memberlist/index.ts";
import { Ring, type RingCommand, type RingEvent } from "../src/protocols/ring/index.ts";
import { RingSimulation } from "../test/simulation/ring-simulation.ts";
import { listFlag, percentile, printRow } from "./rigs/numbers.ts";

const eventMs = 5000;
const lossyMs = 20_000;
/** The share of the members that fail together, as with a rack. */
const rackShare = 0.04;
const compressed = { keys: [], compresses: true, nonce: () => new Uint8Array() };

/** A ring that counts what it costs, and has metadata of the usual size. */
class MeteredRing extends Ring {
  cost = { ranMs: 0, packetBytes: 0, tableBytes: 0 };
  exchangeIntervalMs = 0;
  /** The members that it has found dead. */
  readonly deaths = new Set<string>();

  override step(given: RingEvent, nowMs: number): RingCommand[] {
    const event = given.kind === "meta" ? { ...given, fields: usualFields() } : given;
    const before = ranMs();
    const commands = super.step(event, nowMs);
    this.cost.ranMs += ranMs() - before;
    for (const command of commands) this.#count(command);
    return commands;
  }

  #count(command: RingCommand): void {
    if (command.kind === "send") {
      for (const { bytes } of command.messages) this.cost.packetBytes += bytes.length;
    } else if (command.kind === "dial" || command.kind === "answer") {
      if (command.message?.kind === "push-pull")
        this.cost.tableBytes += tableBytes(command.message);
    } else if (command.kind === "set-timer" && command.name === "push-pull") {
      this.exchangeIntervalMs = command.ms;
    } else if (command.kind === "member" && command.change === "leave") {
      this.deaths.add(command.member.name);
    }
  }
}

let macs = 0;

function usualFields(): Map<string, string> {
  const mac = (0x5254_0000_0000 + ((++macs * 0x9e_3779) % 2 ** 24)).toString(16);
  return new Map(Object.entries({ l2: "eth0:46", mac, wait: "eth0:0", fwd: "" }));
}

function ranMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/** Tables with equally many members have about the same size, and compression would take most of the run. */
const tableSizes = new Map<number, number>();

function tableBytes(
  table: Extract<Parameters<typeof encodeStream>[0], { kind: "push-pull" }>,
): number {
  return tableSizes.getOrInsertComputed(
    table.nodes.length,
    () => encodeStream(table, compressed).length,
  );
}

export function run(args: string[]): Promise<void> {
  for (const members of listFlag(args, "members", "10,100,1000").map(Number)) measure(members);
  return Promise.resolve();
}

function measure(members: number): void {
  const simulation = new RingSimulation({
    seed: members,
    nodes: members,
    ring: MeteredRing,
    absence: { failoverMs: 500, graceMs: 120_000 },
    findsDeadNodes: true,
    transcriptLines: 0,
  });
  simulation.startComplete();
  // The first exchanges of tables, and the time in which watchers come to trust heartbeats.
  simulation.run(31_000);
  printRest(simulation);
  const everybody = simulation.nodes.map(({ index }) => index);
  printEvent(simulation, "power cut", [1], () => simulation.kill(1));
  printEvent(simulation, "return", [1], () => simulation.start(1, everybody));
  const rack = everybody.slice(-Math.ceil(members * rackShare));
  printEvent(simulation, "power cut of a rack", rack, () => {
    for (const index of rack) simulation.kill(index);
  });
}

function ringsOf({ nodes }: RingSimulation): MeteredRing[] {
  return nodes.flatMap(({ isUp, ring }) => (isUp ? (ring as MeteredRing) : []));
}

function resetCosts(simulation: RingSimulation): void {
  for (const ring of ringsOf(simulation)) {
    ring.cost = { ranMs: 0, packetBytes: 0, tableBytes: 0 };
    ring.deaths.clear();
  }
}

function deathsOf(simulation: RingSimulation): Set<string> {
  return new Set(ringsOf(simulation).flatMap(({ deaths }) => [...deaths]));
}

/** Exchanges of tables are minutes apart, so their share is calculated: one table sent and one answered in each interval. */
function printRest(simulation: RingSimulation): void {
  const rings = ringsOf(simulation);
  const perSecond = (of: "ranMs" | "packetBytes", ms: number): number =>
    percentile(
      rings.map(({ cost }) => (1000 * cost[of]) / ms),
      0.5,
    );
  const table = tableSizes.get(rings.length) ?? Number.NaN;
  for (const [loss, ms] of [
    [0, eventMs],
    [0.02, lossyMs],
  ] as const) {
    resetCosts(simulation);
    simulation.network.loss = loss;
    simulation.run(simulation.nowMs + ms);
    printRow({
      experiment: "ring-simulated",
      members: rings.length,
      event: loss === 0 ? "rest" : `${loss * 100} % loss`,
      packet_bytes_per_s: perSecond("packetBytes", ms),
      table_bytes: table,
      table_bytes_per_s: Math.round((2000 * table) / rings[0]!.exchangeIntervalMs),
      cpu_ms_per_s: perSecond("ranMs", ms),
      false_deaths: deathsOf(simulation).size,
    });
  }
  simulation.network.loss = 0;
}

/** The costs are those of the five seconds after the event, with what a member at rest costs in that time. */
function printEvent(
  simulation: RingSimulation,
  event: string,
  concerned: readonly number[],
  act: () => void,
): void {
  resetCosts(simulation);
  const beganMs = simulation.nowMs;
  act();
  const nodes = concerned.map((index) => simulation.node(index));
  const knows = (ring: Ring): boolean => {
    if (!nodes.every(({ name, isUp }) => ring.isAlive(name) === isUp)) return false;
    return [...ring.electable()].length === ringsOf(simulation).length;
  };
  let unaware: Ring[] = ringsOf(simulation);
  while (unaware.length > 0 && simulation.nowMs < beganMs + eventMs) {
    simulation.run(simulation.nowMs + 10);
    unaware = unaware.filter((ring) => !knows(ring));
  }
  const knownMs = unaware.length === 0 ? simulation.nowMs - beganMs : Number.NaN;
  simulation.run(beganMs + eventMs);
  const costs = ringsOf(simulation).map(({ cost }) => cost);
  const [bytes, cpu] = [
    costs.map((cost) => cost.packetBytes + cost.tableBytes),
    costs.map((cost) => cost.ranMs),
  ];
  printRow({
    experiment: "ring-simulated",
    members: simulation.nodes.length,
    event,
    known_to_all_ms: knownMs,
    bytes_p50: percentile(bytes, 0.5),
    bytes_max: percentile(bytes, 1),
    tables_bytes_all: costs.reduce((sum, cost) => sum + cost.tableBytes, 0),
    cpu_ms_p50: percentile(cpu, 0.5),
    cpu_ms_max: percentile(cpu, 1),
    false_deaths: deathsOf(simulation).difference(new Set(nodes.map(({ name }) => name))).size,
  });
}
