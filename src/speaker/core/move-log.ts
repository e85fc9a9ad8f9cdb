/** Keeps the latest address moves to or from this node, with their reasons and times. */

import type { AddressMove } from "../../model/speaker-api/index.ts";
import type { ObjectReference } from "../../model/kube/index.ts";

/** A member that died or left, so that other nodes take its addresses over. */
export interface Loss {
  readonly node: string;
  readonly because: "dead" | "left";
  /** The member that found it dead; undefined if it left. */
  readonly foundBy: string | undefined;
  /**
   * From its last heartbeat to the inquiry, or to its death if another member made the inquiry; undefined: this speaker
   * received no heartbeats of it.
   */
  readonly silentMs: number | undefined;
  /** Duration of this speaker's inquiry; undefined if another member made it. */
  readonly inquiryMs: number | undefined;
  /** When the member was declared dead or left, on the clock of `nowMs`. */
  readonly decidedMs: number;
}

/** A move, and the Service on which an event about it is written. */
export interface ReportedMove {
  readonly move: AddressMove;
  readonly object: ObjectReference;
}

/** Moves at the same time between the same nodes for the same reason; never empty. */
export type MoveGroup = readonly [ReportedMove, ...ReportedMove[]];

const maxKept = 100;
const maxNodes = 1000;

export class MoveLog {
  readonly #kept: AddressMove[] = [];
  readonly #losses = new Map<string, Loss>();
  /** How long returned members were away, in milliseconds. */
  readonly #away = new Map<string, number>();
  #unreported = new Map<string, [ReportedMove, ...ReportedMove[]]>();

  lost(loss: Loss): void {
    keep(this.#losses, loss.node, loss);
  }

  /** Takes a member that joined. Returns how long it was away; undefined: it was never lost. */
  joined(node: string, nowMs: number): number | undefined {
    const loss = this.#losses.get(node);
    if (loss === undefined) return undefined;
    this.#losses.delete(node);
    const awayMs = Math.round(nowMs - loss.decidedMs);
    keep(this.#away, node, awayMs);
    return awayMs;
  }

  /** Takes a completed move and adds what the ring knows about its cause. `at`: wall time. */
  moved(
    { move, object }: ReportedMove,
    { nowMs, at }: { readonly nowMs: number; readonly at: string },
  ): void {
    const completed = { at, ...move, ...this.#ofRing(move, nowMs) };
    this.#kept.push(completed);
    if (this.#kept.length > maxKept) this.#kept.shift();
    const kind = [completed.from, completed.to, completed.because].join("\n");
    const group = this.#unreported.get(kind);
    if (group === undefined) this.#unreported.set(kind, [{ move: completed, object }]);
    else group.push({ move: completed, object });
  }

  /** All moves since the last call. */
  takeUnreported(): readonly MoveGroup[] {
    const groups = [...this.#unreported.values()];
    this.#unreported = new Map();
    return groups;
  }

  /** The latest first. */
  show(): readonly AddressMove[] {
    return this.#kept.toReversed();
  }

  #ofRing({ because, from, to }: AddressMove, nowMs: number): Partial<AddressMove> {
    if (because === "joined") {
      const awayMs = this.#away.get(to);
      return awayMs === undefined ? {} : { awayMs };
    }
    const loss = because === "dead" ? this.#losses.get(from) : undefined;
    if (loss === undefined) return {};
    const { foundBy, silentMs, inquiryMs, decidedMs } = loss;
    return {
      because: loss.because,
      ...(foundBy !== undefined && { foundBy }),
      ...(silentMs !== undefined && { silentMs: Math.round(silentMs) }),
      ...(inquiryMs !== undefined && { inquiryMs: Math.round(inquiryMs) }),
      announcedMs: Math.round((nowMs - decidedMs) * 10) / 10,
    };
  }
}

/** Keeps the latest thousand entries, as autoscalers add and remove nodes all the time. */
function keep<V>(map: Map<string, V>, node: string, value: V): void {
  map.delete(node);
  map.set(node, value);
  const [oldest] = map.keys();
  if (map.size > maxNodes && oldest !== undefined) map.delete(oldest);
}
