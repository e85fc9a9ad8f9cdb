/**
 * A member of a ring without Kubernetes. It gets its settings as one JSON argument, reports events as JSON lines, and
 * takes commands as lines. test/gossip/go-member does the same with the real memberlist.
 */

import { createInterface } from "node:readline";
import { addressBytes, parseAddress } from "../../src/protocols/ip/index.ts";
import { lanTimings, type SocketAddress } from "../../src/protocols/memberlist/index.ts";
import { monotonicMs, NamedTimers, restartNumber } from "../../src/platform/process/clock.ts";
import { GossipSockets } from "../../src/platform/gossip/gossip-sockets.ts";
import { Ring, type RingCommand, type RingEvent } from "../../src/protocols/ring/index.ts";

export interface MemberSettings {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  /** The addresses of all members, which a speaker gets from the pods. */
  readonly peers: readonly string[];
  /** Base64. Empty: no encryption. */
  readonly key: string;
  readonly label: string;
  readonly compress: boolean;
  /** How often missing peers are joined again, as a speaker does every 60 s; 0: never. */
  readonly rejoinMs: number;
  /** 0: without the fast detector. A MetalLB member ignores it. */
  readonly heartbeatMs: number;
  /** The size of the state that a MetalLB member sends with each exchange of tables. A metallb-ts member ignores it. */
  readonly stateSize: number;
  /** In milliseconds. 0: the value of the LAN settings. */
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly gossipToTheDeadMs: number;
  readonly pushPullIntervalMs: number;
}

/** An event of a member of either kind. */
export interface MemberLine {
  readonly event: string;
  readonly node?: string;
  /** The living members when the line was written, sorted by name. */
  readonly members: readonly string[];
  readonly detail?: string;
  readonly bytes?: number;
}

const settings = JSON.parse(process.argv[2] ?? "{}") as MemberSettings;
const { name, address, port, peers } = settings;
const label = settings.label === "" ? {} : { label: new TextEncoder().encode(settings.label) };
const keys = settings.key === "" ? [] : [new Uint8Array(Buffer.from(settings.key, "base64"))];
const timings = {
  ...lanTimings,
  enableCompression: settings.compress,
  ...Object.fromEntries(
    (["probeIntervalMs", "probeTimeoutMs", "gossipToTheDeadMs", "pushPullIntervalMs"] as const)
      .filter((key) => settings[key] > 0)
      .map((key) => [key, settings[key]]),
  ),
};
const ring = new Ring({
  name,
  addr: addressBytes(parseAddress(address)!),
  port,
  timings,
  ...label,
  isEncrypted: keys.length > 0,
  random: Math.random,
  heartbeatMs: settings.heartbeatMs,
  firstSeq: restartNumber(),
});
const timers = new NamedTimers((timer) => {
  if (timer === "rejoin") rejoin();
  else step({ kind: "timer", name: timer });
});
const sockets = await GossipSockets.open({
  address,
  port,
  ...label,
  keys,
  compresses: settings.compress,
  verifiesIncoming: true,
  verifiesOutgoing: true,
  tcpTimeoutMs: timings.tcpTimeoutMs,
  onEvent: step,
  onProblem: (reason, from) => report({ event: "dropped", node: from, detail: reason }),
});
createInterface(process.stdin).on("line", onLine).on("close", end);
step({ kind: "start" });
report({ event: "started" });
step({ kind: "addresses", addresses: new Set(peers) });
join(peers);
if (settings.rejoinMs > 0) timers.set("rejoin", settings.rejoinMs);

function step(event: RingEvent): void {
  for (const command of ring.step(event, monotonicMs())) run(command);
}

function run(command: RingCommand): void {
  switch (command.kind) {
    case "send":
      sockets.send(command);
      return;
    case "dial":
      sockets.dial(command);
      return;
    case "answer":
      sockets.answer(command.stream, command.message);
      return;
    case "set-timer":
      timers.set(command.name, command.ms);
      return;
    case "cancel-timer":
      timers.cancel(command.name);
      return;
    case "member": {
      const detail = command.reportedBy === undefined ? {} : { detail: `by ${command.reportedBy}` };
      report({ event: command.change, node: command.member.name, ...detail });
      return;
    }
    default:
      reportCommand(command);
  }
}

function reportCommand(command: RingCommand): void {
  switch (command.kind) {
    case "joined": {
      const { reached, failed } = command;
      const errors = failed.map(({ to, error }) => `${to.address}: ${error}`);
      report({
        event: "joined",
        detail: [`${reached} of ${reached + failed.length}`, ...errors].join("; "),
      });
      return;
    }
    case "detector-news":
      report({ event: command.news.kind, detail: JSON.stringify(command.news) });
      return;
    case "departed":
      report({ event: "departed" });
      end();
      return;
    case "claims":
      report({ event: "claims", detail: JSON.stringify(command.news) });
      return;
    case "log":
      report({ event: "log", detail: JSON.stringify(command.fields) });
      return;
    default:
      return;
  }
}

function onLine(line: string): void {
  const [verb, ...words] = line.split(" ");
  if (verb === "members") report({ event: "members" });
  if (verb === "join") join(words);
  if (verb === "leave") step({ kind: "leave" });
}

function join(peerAddresses: readonly string[]): void {
  const addresses = peerAddresses.map((peer): SocketAddress => ({ address: peer, port }));
  step({ kind: "join", addresses });
}

function rejoin(): void {
  timers.set("rejoin", settings.rejoinMs);
  const alive = new Set(ring.alive());
  const known = new Set(
    [...ring.gossip.members.values()].flatMap((member) =>
      alive.has(member.name) ? member.address : [],
    ),
  );
  const missing = peers.filter((peer) => !known.has(peer));
  if (missing.length > 0 && !ring.gossip.isLeaving) join(missing);
}

function report(line: Omit<MemberLine, "members">): void {
  const members = [...ring.alive()].sort();
  process.stdout.write(`${JSON.stringify({ ...line, members })}\n`);
}

function end(): void {
  process.exit(0);
}
