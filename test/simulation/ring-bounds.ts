/** The time limits that a simulated ring has to keep. */

import {
  firstHeartbeat,
  minSilenceLimitMs,
  silenceLimitMs,
} from "../../src/protocols/ring/detector/heartbeat-record.ts";
import type { FaultPlan } from "./fault-plan.ts";
import { defaultHeartbeatMs } from "../../src/protocols/ring/index.ts";
import { answerTimeoutMs } from "../../src/protocols/ring/detector/inquiry.ts";
import { watcherCount } from "../../src/protocols/ring/watchers.ts";

/**
 * From the fault to the new owner, in a ring of metallb-ts speakers on a network that loses little. It is the silence
 * limit and an inquiry that has to ask three times, and then as long again, in case other members have a fault too.
 */
export const takeoverMs = minSilenceLimitMs(defaultHeartbeatMs) + 2 * 3 * answerTimeoutMs(0);
/** After a partition: from the last link that heals until each address has one owner. */
const healMs = 1000;
/**
 * From then until all members see the same ring. That takes longer, as the last messages are sent by rounds of gossip.
 */
const sameMembersMs = 2500;
/** A shorter pause has no effect: the next heartbeat comes before an inquiry begins. */
export const harmlessPauseMs = minSilenceLimitMs(defaultHeartbeatMs) - defaultHeartbeatMs - 30;
/** A fault may still cause a death for this time after it has ended. */
const lateEffectMs = takeoverMs + 500;

/**
 * For MetalLB speakers with LAN settings, in a ring of up to ten members: two rounds of probes, a failed probe, and
 * 11.4 s for a suspicion that one member confirms.
 */
const metallbTakeoverMs = 20_000;
/**
 * If a member was cut off while another one died, it may be the only one that suspects the dead member, and it may come
 * before that one in the order of an election. No other member confirms the suspicion, as they have declared the death
 * already (ML-101). So it lasts for the whole 24 s (ML-106), and the message takes another second.
 */
const metallbReturnMs = 25_000;
/** After a partition MetalLB speakers find each other by the list of pods, once a minute (ML-159). */
export const rejoinMs = 60_000;
/**
 * A suspicion from the time of a partition lasts for up to 24 s, and a member that counts as dead elsewhere receives no
 * refutation.
 */
const metallbLateEffectMs = 30_000;

export interface Bounds {
  readonly takeoverMs: number;
  /** `takeoverMs` if some members were cut off. */
  readonly partitionTakeoverMs: number;
  readonly oneOwnerMs: number;
  readonly sameMembersMs: number;
  readonly lateEffectMs: number;
  /** Whether a pause below `harmlessPauseMs` must have no effect. */
  readonly toleratesPauses: boolean;
  /**
   * The network loses so much that a healthy member is sometimes suspect, also for a speaker that was paused until a
   * moment ago. Once in a history it may count as dead for a moment, if all pings to it or their answers are lost by
   * chance. With three nodes and 30 % loss that happened in 6 of 1,700 histories, so two such deaths in one history
   * would be as rare as 1 in 80,000.
   */
  readonly losesTooMuch: boolean;
  readonly losesNothing: boolean;
  readonly packetsPerSecond: number;
  /** The additional time until a dead member can use its name with another address (ML-109). */
  readonly reclaimMs: number;
}

/**
 * At rest: heartbeats to the watchers, up to three reconnect attempts with each of them, probes and answers. MetalLB
 * speakers have only the last two.
 */
const metallbTsPacketsPerSecond = ((watcherCount + 3) * 1000) / defaultHeartbeatMs + 10;
const metallbPacketsPerSecond = 12;
/**
 * A MetalLB speaker forgets a dead member after 30 s, at the end of a round of probes. Then it has to hear of the new
 * one.
 */
const metallbReclaimMs = 60_000;
/** Up to this loss metallb-ts speakers declare no healthy member dead. */
const tolerableLoss = 0.15;

/** The limits for a ring on a network with this loss and delay. */
export function bounds({
  kind,
  loss,
  late,
  delayMs,
}: Pick<FaultPlan, "kind" | "loss" | "late" | "delayMs">): Bounds {
  const packetsPerSecond = kind === "stock" ? metallbPacketsPerSecond : metallbTsPacketsPerSecond;
  // A packet that is late has the same effect as a lost one.
  const missing = loss + late;
  if (kind !== "ours") {
    const lossy = missing > 0.02 ? 2 : 1;
    return {
      takeoverMs: metallbTakeoverMs * lossy,
      partitionTakeoverMs: Math.max(metallbTakeoverMs * lossy, metallbReturnMs),
      oneOwnerMs: rejoinMs + 5000,
      sameMembersMs: rejoinMs + metallbTakeoverMs * lossy,
      lateEffectMs: metallbLateEffectMs * lossy,
      toleratesPauses: false,
      losesTooMuch: false,
      losesNothing: missing === 0,
      packetsPerSecond,
      reclaimMs: metallbReclaimMs,
    };
  }
  const perfect = firstHeartbeat(defaultHeartbeatMs, 0, 0);
  // The loss is measured by few heartbeats, so the result may be too high by half.
  const record = { ...perfect, loss: missing * 1.5, jitterMs: delayMs[1] / 2 };
  const patienceMs = silenceLimitMs(record) - silenceLimitMs(perfect);
  const askingMs = answerTimeoutMs(3 * delayMs[1]) - answerTimeoutMs(0);
  // A lost request is asked again.
  const againMs = missing > 0 ? 1000 * missing + 100 : 0;
  const extraMs = patienceMs + askingMs + 2 * againMs;
  const losesTooMuch = missing > tolerableLoss;
  return {
    takeoverMs: takeoverMs + extraMs,
    partitionTakeoverMs: takeoverMs + extraMs,
    oneOwnerMs: healMs + extraMs,
    sameMembersMs: sameMembersMs + 2 * extraMs,
    lateEffectMs: lateEffectMs + extraMs,
    toleratesPauses: missing <= 0.02,
    losesTooMuch,
    losesNothing: missing === 0,
    // More inquiries are made.
    packetsPerSecond: packetsPerSecond * (losesTooMuch ? 1.5 : 1),
    reclaimMs: 0,
  };
}
