/** One trial: a ring at rest, a fault on the owner, the time until another node answers, and a ring at rest again. */
import { setTimeout as pause } from "node:timers/promises";
import { type FaultName, faultOf } from "./faults.ts";
import type { BenchLan, LanNode } from "./lan.ts";
import { type LanProbe, monotonicNow } from "../../test/support/index.ts";
import type { SpeakerRing } from "./ring.ts";

export interface TrialStage {
  readonly lan: BenchLan;
  readonly ring: SpeakerRing;
  readonly probe: LanProbe;
  /** A split lasts for up to this time after another node took over. */
  readonly outageMs: number;
  /** The time without a fault before each trial. */
  readonly restMs?: number;
}

export interface TrialResult {
  /**
   * The time from the fault to the first answer of another node. For a planned end it is the longest time between two
   * answers.
   */
  readonly ms: number;
  /** The number of requests without an answer; only for a planned end. */
  readonly lost?: number;
  /**
   * The time from the end of the fault to the first answer of a node that returned, or to the last answer before only
   * one node answers.
   */
  readonly backMs: number;
}

const probeEveryMs = 10;
const fineProbeEveryMs = 1;
/** Only one node must have answered for this time. */
const calmMs = 250;
const takeoverLimitMs = 30_000;
const calmLimitMs = 150_000;
/** After a planned end, late losses would show within this time. */
const lateMs = 250;

/** Undefined if no node took over in time. */
export async function runTrial(
  stage: TrialStage,
  name: FaultName,
  ip: string,
): Promise<TrialResult | undefined> {
  const { probe } = stage;
  const fault = faultOf(name, stage);
  await pause(stage.restMs ?? 0);
  const owner = await calmOwner(stage, ip);
  probe.watch(ip, name === "term" ? fineProbeEveryMs : probeEveryMs);
  // A random time between two heartbeats, two probes of the ring, or two requests.
  await pause(50 + Math.random() * 250);
  const began = monotonicNow();
  fault.begin(owner.name);
  const taken = await probe.firstHeard(
    ({ mac, at }) => mac !== owner.mac && at > began,
    takeoverLimitMs,
  );
  if (fault.isSplit) await pause(Math.random() * stage.outageMs);
  const end = name === "term" ? await plannedEnd(stage, owner) : undefined;
  // The gratuitous frames of the new owner are not an answer of the returning node.
  probe.watch(ip, probeEveryMs);
  const ended = monotonicNow();
  await fault.end(owner.name);
  const backMs = fault.isSplit
    ? await untilAlone(stage, ended)
    : await untilBack(stage, owner, ended);
  if (fault.isSplit) {
    // metallb-ts speakers wait until a link has been up for a while. The next trial begins after that.
    probe.watch(ip, probeEveryMs);
    await untilBack(stage, owner, ended);
  }
  if (taken === undefined) return undefined;
  return { ms: taken.at - began, ...end, backMs };
}

async function plannedEnd(
  { ring, probe }: TrialStage,
  owner: LanNode,
): Promise<{ ms: number; lost: number }> {
  await ring.speaker(owner.name).ended();
  await pause(lateMs);
  const { gapMs, lost } = await probe.report();
  return { ms: gapMs, lost };
}

/** The only node that answers for the address, in a complete ring. */
export async function calmOwner(stage: TrialStage, ip: string): Promise<LanNode> {
  const { lan, ring, probe } = stage;
  const deadline = monotonicNow() + calmLimitMs;
  for (;;) {
    probe.watch(ip, probeEveryMs);
    await pause(calmMs);
    const { answerers } = await probe.report();
    const owner = lan.nodeOf(answerers[0]?.mac ?? "");
    if (owner !== undefined && answerers.length === 1 && ring.isWhole()) return owner;
    if (monotonicNow() > deadline) {
      const macs = answerers.map(({ mac }) => lan.nodeOf(mac)?.name).join(" and ") || "nobody";
      throw new Error(`${ip} is answered by ${macs}, the ring is not whole:\n${ring.describe()}`);
    }
  }
}

async function untilBack({ probe }: TrialStage, owner: LanNode, since: number): Promise<number> {
  const back = await probe.firstHeard(({ mac }) => mac === owner.mac, calmLimitMs);
  return back === undefined ? Number.NaN : back.at - since;
}

/** The last answer of the other nodes, after only one node has answered for a while. */
async function untilAlone({ probe }: TrialStage, since: number): Promise<number> {
  const deadline = monotonicNow() + calmLimitMs;
  while (monotonicNow() < deadline) {
    await pause(50);
    const { answerers, now } = await probe.report();
    const [last = since, other = since] = answerers
      .map(({ lastAt }) => Math.max(since, lastAt))
      .sort((a, b) => b - a);
    if (last > now - calmMs / 2 && other < now - calmMs) return other - since;
  }
  return Number.NaN;
}
