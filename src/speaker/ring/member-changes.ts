/**
 * Reports members that join, leave or change: a log line, a metric, an event, and the data for events about moved
 * addresses.
 */

import { isUsable, type Member } from "../../protocols/memberlist/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import type { RingMetrics } from "./metrics.ts";
import {
  type AbsenceNews,
  type DetectorNews,
  decodeSpeakerMeta,
  type RingCommand,
} from "../../protocols/ring/index.ts";
import { type MemberEvent, memberEventLimit, memberNote, whyChanged } from "./member-events.ts";
import type { MoveLog } from "../core/move-log.ts";
import { Reporter, type ReportOutputs } from "../core/reporter.ts";
import type { RingHistory } from "./ring-history.ts";

export interface MemberChangesOptions extends ReportOutputs {
  readonly metrics: RingMetrics;
  readonly history: RingHistory;
  readonly moves: MoveLog;
}

type MemberCommand = Extract<RingCommand, { kind: "member" }> & {
  /** The member is gone, and its node still counts in elections. */
  readonly isAbsent?: boolean;
  /** This speaker hears nobody, so it may be the one that is cut off. */
  readonly isUnconfirmed?: boolean;
};
type Decided = Extract<DetectorNews, { kind: "decided" }>;

export class MemberChanges {
  readonly #options: MemberChangesOptions;
  readonly #reporter: Reporter;
  /** The result of this speaker's own inquiry, which precedes the member's death. */
  #decided: Decided | undefined;

  /** By node: writes the event of a death that is not confirmed yet (ML-181). */
  readonly #unconfirmed = new Map<string, (isAbsent: boolean) => void>();

  constructor(options: MemberChangesOptions) {
    this.#options = options;
    this.#reporter = new Reporter(options, { limit: memberEventLimit });
  }

  decided(news: Decided): void {
    if (news.result === "dead") this.#decided = news;
  }

  /**
   * Logs the change in MetalLB's words, for which users search (ML-155). `isReported`: an event is written too. Changes
   * while this speaker joins or leaves the ring have none.
   */
  take(command: MemberCommand, members: Iterable<Member>, isReported: boolean): void {
    const { change, member, reportedBy } = command;
    const { logger, metrics, history } = this.#options;
    const nodeEvent = { join: "NodeJoin", leave: "NodeLeave", update: "NodeUpdate" }[change];
    const cause =
      reportedBy === undefined || reportedBy === member.name ? {} : { foundBy: reportedBy };
    const event = this.#eventOf(command);
    const selfReport =
      change === "update" ? `it says of itself: ${sayingOf(member)}` : "it said that it is there";
    const why = event === undefined ? selfReport : whyChanged(event);
    logger.info({
      event: "nodeEvent",
      msg: "node event - forcing sync",
      "node addr": member.address,
      "node name": member.name,
      "node event": nodeEvent,
      ...cause,
      ...(event !== undefined && { why }),
    });
    metrics.changes.inc(1, { event: nodeEvent });
    history.add({ change, member, why });
    if (event !== undefined && isReported) this.#report(event, [...members], command);
  }

  /** The node or the network has answered, so its speaker is dead indeed. */
  confirm({ kind, name }: AbsenceNews): void {
    if (kind === "cut-off") return;
    this.#unconfirmed.get(name)?.(kind === "node-serves");
    this.#unconfirmed.delete(name);
  }

  #report(event: MemberEvent, members: readonly Member[], command: MemberCommand): void {
    // Neither a death that only this speaker saw is an event, nor the return from it.
    if (this.#unconfirmed.delete(event.node)) return;
    const record = (isAbsent?: boolean): void => this.#recordEvent(event, members, isAbsent);
    if (command.isUnconfirmed && event.kind === "dead") this.#unconfirmed.set(event.node, record);
    else record(command.isAbsent);
  }

  #recordEvent(event: MemberEvent, members: Iterable<Member>, isAbsent = false): void {
    const metallbTsSpeakers = [...members].filter(
      (member) => isUsable(member) && decodeSpeakerMeta(member.meta) !== undefined,
    );
    const names = metallbTsSpeakers.map(({ name }) => name);
    const note = memberNote({ ...event, isAbsent }, names, this.#options.nodeName);
    if (note !== undefined) this.#reporter.report(note);
  }

  /** Undefined for a member that was never away, and for changes of a member's metadata. */
  #eventOf(command: MemberCommand): MemberEvent | undefined {
    const { change, member } = command;
    const { name: node } = member;
    if (change === "leave") return this.#lost(command);
    const awayMs = change === "join" ? this.#options.moves.joined(node, monotonicMs()) : undefined;
    return awayMs === undefined ? undefined : { kind: "returned", node, awayMs };
  }

  #lost({ member, reportedBy, silentMs: heardMsAgo }: MemberCommand): MemberEvent {
    const { name: node, state } = member;
    const asked = this.#decided?.about === node ? this.#decided : undefined;
    this.#decided = undefined;
    const decidedMs = monotonicMs();
    const because = state === "left" ? "left" : "dead";
    const foundBy = because === "left" ? undefined : reportedBy;
    const inquiryMs = asked?.tookMs;
    // A packet that arrived after the inquiry began leaves the time of silence before it unknown.
    const beforeMs = (heardMsAgo ?? -1) - (inquiryMs ?? 0);
    const silentMs = beforeMs < 0 ? undefined : beforeMs;
    this.#options.moves.lost({ node, because, foundBy, silentMs, inquiryMs, decidedMs });
    if (because === "left") return { kind: "left", node };
    const inquiry = asked && {
      tookMs: asked.tookMs,
      asked: asked.asked,
      agree: asked.unreachableFrom.length,
    };
    return { kind: "dead", node, foundBy: reportedBy ?? node, silentMs, inquiry };
  }
}

function sayingOf({ meta }: Member): string {
  return decodeSpeakerMeta(meta)?.text ?? "nothing that speakers of our kind say";
}
