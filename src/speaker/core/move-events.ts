/** Events about addresses that moved: one on each of a few Services, and one on this Node for all others. */

import { addressesMoved, addressMoved, moveText, whyMoved } from "../../announce/election/index.ts";
import { TokenBucket } from "../../base/index.ts";
import { type EventNote, nodeReference } from "../../model/kube/index.ts";
import {
  addressesAnnotation,
  maxNamedServices,
  moveAnnotation,
  servicesAnnotation,
} from "../../model/speaker-api/index.ts";
import type { MoveGroup, ReportedMove } from "./move-log.ts";

/** If many Services move at once, this many get an event of their own. */
const maxServices = 25;
/** Summaries at once. There may be one for each pair of nodes. */
const maxSummaries = 10;
/** Time in which a new ring may still be gaining members. */
const startMs = 60_000;

export class MoveEvents {
  readonly #node: string;
  readonly #startedMs: number;
  // A ring that changes all the time writes 360 events an hour, however many Services there are.
  readonly #services = new TokenBucket(4 * maxServices, 10_000);
  readonly #summaries = new TokenBucket(maxSummaries, 60_000);

  /** `node`: this node, whose Node object gets the summaries; `startedMs`: when this speaker started. */
  constructor(node: string, startedMs: number) {
    this.#node = node;
    this.#startedMs = startedMs;
  }

  /** Events for all moves that are reported together: at most 25, and 10 summaries. */
  notes(groups: readonly MoveGroup[], nowMs: number): EventNote[] {
    let left = maxServices;
    const notes: EventNote[] = [];
    const summaries: EventNote[] = [];
    for (const group of groups) {
      if (this.#isOfStart(group, nowMs)) continue;
      let withOwnEvent = 0;
      for (const move of group) {
        if (left === 0 || !this.#services.spend(nowMs)) break;
        left--;
        withOwnEvent++;
        notes.push(noteOf(move));
      }
      const isWhole = withOwnEvent === group.length;
      if (!isWhole && this.#summaries.spend(nowMs))
        summaries.push(this.#summary(group, withOwnEvent));
    }
    // Summaries come first, since writing all events takes a while.
    return [...summaries, ...notes];
  }

  /**
   * While a ring gains its members, addresses move to each speaker that starts. This is reported only for speakers that
   * were members before.
   */
  #isOfStart([{ move }]: MoveGroup, nowMs: number): boolean {
    const isFirst = move.because === "joined" && move.awayMs === undefined;
    return isFirst && nowMs - this.#startedMs < startMs;
  }

  #summary(group: MoveGroup, withOwnEvent: number): EventNote {
    const [{ move: first }] = group;
    const { from, to } = first;
    const addresses = addressesIn(group);
    const lateMs = (group.at(-1)?.move.announcedMs ?? 0) - (first.announcedMs ?? 0);
    const late = lateMs > 0 ? `; the last one ${Math.round(lateMs)} ms after the first` : "";
    const own = `${withOwnEvent} of ${group.length} Services have an event ${addressMoved} of their own`;
    const others = group.slice(withOwnEvent, withOwnEvent + maxNamedServices);
    const many = `${addresses} addresses moved from node "${from}" to node "${to}"`;
    return {
      object: nodeReference(this.#node),
      type: "Normal",
      reason: addressesMoved,
      message: `${many}: ${whyMoved(first)}${late}; ${own}`,
      annotations: {
        [moveAnnotation]: JSON.stringify(first),
        [addressesAnnotation]: String(addresses),
        [servicesAnnotation]: others.map(({ move }) => move.service).join(),
      },
    };
  }
}

function noteOf({ move, object }: ReportedMove): EventNote {
  return {
    object,
    type: "Normal",
    reason: addressMoved,
    message: moveText(move),
    annotations: { [moveAnnotation]: JSON.stringify(move) },
  };
}

/** The number of different addresses; Services may share one. */
export function addressesIn(group: MoveGroup): number {
  return new Set(group.flatMap(({ move }) => move.ips)).size;
}
