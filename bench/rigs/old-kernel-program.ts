/**
 * Runs on the emulated machine of `old-kernel.ts`: the forwarder of one speaker, with 1,000 balanced Services on 16
 * nodes. Their pods are on all nodes, or with the argument `apart` on three that differ from Service to Service. The other nodes are made up, so their paths count as proved without a probe.
 */
import { release } from "node:os";
import { setTimeout as pass } from "node:timers/promises";
import { knownService } from "../../src/announce/announcing/index.ts";
import { subnetTag } from "../../src/announce/balancing/index.ts";
import { parsePrefix } from "../../src/protocols/ip/index.ts";
import { ConnectionForwarder } from "../../src/speaker/forwarding/connection-forwarder.ts";
import { percentile, printRow } from "./numbers.ts";

const subnet = "192.168.1.0/24";
const nodes = Array.from({ length: 16 }, (_, at) => `n${at + 1}`);
const trials = 3;

const known = new Map(
  Array.from({ length: 1000 }, (_, at) => [
    `default/s${at}`,
    knownService({
      metadata: { name: `s${at}`, namespace: "default" },
      spec: { type: "LoadBalancer", externalTrafficPolicy: "Local", ports: [{ port: 80 }] },
      status: { loadBalancer: { ingress: [{ ip: `198.18.${at >> 8}.${at & 255}` }] } },
    }),
  ]),
);
const isApart = process.argv[2] === "apart";
const podsOf = (at: number): string[] =>
  isApart ? [at, at >> 4, at + (at >> 8) + 5].map((number) => nodes[number % 16]!) : nodes;
const pods = new Map([...known.keys()].map((key, at) => [key, podsOf(at)]));

function slicesOf(key: string) {
  const endpoints = pods.get(key)!.map((nodeName) => ({
    nodeName,
    isReady: true,
    canServe: true,
  }));
  return [{ key, addressType: "IPv4", addresses: [], ports: [{ port: 3000 }], endpoints }];
}

const forwarder = new ConnectionForwarder({
  nodeName: "n1",
  logger: { info: () => undefined, warn: console.error } as never,
  services: { lbClass: "", keys: () => known.keys(), get: (key) => known.get(key), slicesOf },
  isBalanced: () => true,
  keepsConnections: true,
  hasGossip: true,
  leaseMs: 180_000,
  onWritten: () => undefined,
});

function setMembers(names: readonly string[]): void {
  const alive = new Set(names);
  const forwarding = new Map(names.map((node) => [node, subnetTag(parsePrefix(subnet)!)]));
  forwarder.handle({ kind: "members", alive, speakers: alive, forwarding, absent: new Set() });
}

function provePaths(): void {
  const proofs = forwarder.plan.tables.get(4)?.proofs;
  for (const node of nodes) proofs?.answered(node, performance.now());
}

async function written(): Promise<void> {
  const endMs = performance.now() + 600_000;
  do await pass(5);
  while (!forwarder.isWritten && performance.now() < endMs);
  const failure = forwarder.plan.tables.get(4)?.failure;
  if (failure || !forwarder.isWritten) throw new Error(failure?.problem ?? "not written in time");
}

async function measure(event: string, change: (trial: number) => void, undo?: () => void) {
  const [pauses, times] = [[] as number[], [] as number[]];
  for (let trial = 0; trial < trials; trial++) {
    const began = performance.now();
    let [lastMs, longestMs] = [began, 0];
    const ticks = setInterval(() => {
      longestMs = Math.max(longestMs, performance.now() - lastMs);
      lastMs = performance.now();
    }, 1);
    change(trial);
    await written();
    times.push(performance.now() - began);
    // A node that has died leaves the round a moment later.
    await pass(700);
    await written();
    clearInterval(ticks);
    pauses.push(longestMs);
    undo?.();
    await written();
  }
  printRow({
    experiment: "balancing",
    part: "old-kernel",
    kernel: release(),
    pods: isApart ? "on three nodes each" : "on all nodes",
    event,
    longest_pause_ms: Math.round(percentile(pauses, 0.5)),
    in_kernel_ms: Math.round(percentile(times, 0.5)),
  });
}

function reviveAll(): void {
  setMembers(nodes);
  provePaths();
  setMembers(nodes);
}

const eth0 = { name: "eth0", index: 2, addresses: ["192.168.1.1"], subnets: [subnet] };
forwarder.handle({
  kind: "interfaces",
  plan: { arp: [eth0], ndp: [], asking: [eth0], all: [eth0] } as never,
});
for (const [at, name] of nodes.entries()) {
  const addresses = [{ type: "InternalIP", address: `192.168.1.${at + 1}` }];
  forwarder.handle({ kind: "node", name, node: { metadata: { name }, status: { addresses } } });
}
forwarder.handle({ kind: "ready" });
reviveAll();
setInterval(provePaths, 1000);
await written();
await measure("a node dies", () => setMembers(nodes.slice(0, -1)), reviveAll);
await measure("an endpoint changes", (trial) => {
  pods.set(`default/s${trial}`, [...podsOf(trial), podsOf(trial)[trial]!]);
  forwarder.handle({ kind: "endpoints", key: `default/s${trial}` });
});
process.exit();
