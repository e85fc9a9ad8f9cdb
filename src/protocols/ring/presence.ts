/**
 * Which nodes count in an election: those whose speaker is a member, and those of absent speakers. It decides when the
 * speaker is to elect again, and what it does when it hears others after an isolation.
 */

import type { Gossip, Member, MemberChange } from "../memberlist/index.ts";
import { type AbsenceCommand, Absences, type AbsenceTimes } from "./absences.ts";
import type { ClaimCommand } from "./claim-gossip.ts";
import type { DeadNodeCommand } from "./dead-nodes.ts";
import type { DetectorCommand } from "./detector/detector.ts";

/**
 * The nodes of the election or their metadata may have changed. `repeats`: clients may have a wrong MAC address, so the
 * owners are to announce again even if nothing has changed (L2-138).
 */
export interface ElectCommand {
  readonly kind: "elect";
  readonly repeats: boolean;
}

export type PresenceCommand = AbsenceCommand | ElectCommand;

export interface PresenceOptions extends AbsenceTimes {
  readonly name: string;
  readonly gossip: Gossip;
  /** The longest time without a packet of another speaker in a ring that works. */
  quietMs(): number;
}

const reunionTimer = "reunion";
/** In this time the members that an isolated speaker found dead are back, if they live. */
const reunionMs = 700;

export class Presence {
  readonly absences: Absences;
  readonly #options: PresenceOptions;
  readonly #isolation = new Isolation();
  /**
   * The members that have yet to come back after an isolation. Meanwhile there is no election: with half of them back,
   * this speaker would announce the addresses of the other half once more.
   */
  #awaited = new Set<string>();

  constructor(options: PresenceOptions) {
    const { gossip } = options;
    this.#options = options;
    this.absences = new Absences({
      ...options,
      members: () => gossip.members,
      user: gossip.sendUser.bind(gossip),
      ping: (name, nowMs) => gossip.ping(name, [], nowMs),
    });
  }

  isIsolated(nowMs: number): boolean {
    return this.#isolation.isIsolated(this.#options.quietMs(), nowMs);
  }

  isDeaf(nowMs: number): boolean {
    return this.#isolation.isDeaf(nowMs);
  }

  /** Another speaker sent something that shows that it counts this one as a member. */
  heard(nowMs: number): PresenceCommand[] {
    const { gossip, failoverMs } = this.#options;
    if (!this.#isolation.heard(Math.max(this.#options.quietMs(), failoverMs), nowMs)) return [];
    this.absences.forgetRequests();
    const { awaited, commands } = gossip.endIsolation(nowMs);
    // A member that is absent has its place in the election already.
    this.#awaited = new Set(awaited.filter((name) => this.absences.memberOf(name) === undefined));
    const timer = { kind: "set-timer", name: reunionTimer, ms: reunionMs } as const;
    return [
      ...commands,
      ...this.absences.onNetworkAnswer(nowMs),
      ...(this.#awaited.size > 0 ? [timer] : this.#elect(true)),
    ];
  }

  /** Does what `heard` does, unless that may end an isolation. Returns whether it did. */
  heardAsUsual(nowMs: number): boolean {
    return this.#isolation.continues(this.#options.failoverMs, nowMs);
  }

  /** After a pause that is longer than the grace, others have announced this speaker's addresses. */
  onPause(ms: number, nowMs: number): void {
    this.absences.forgetRequests();
    if (ms < this.#options.graceMs) this.#isolation.excludePause(nowMs);
  }

  onMember(change: MemberChange, member: Member, nowMs: number): PresenceCommand[] {
    const { name } = member;
    if (name === this.#options.name) {
      return [
        ...(change === "leave" ? [] : this.absences.met(member, nowMs)),
        ...this.#elect(true),
      ];
    }
    if (change === "leave") {
      const commands = this.absences.left(member, this.isIsolated(nowMs), nowMs);
      return [...commands, ...this.#elect(this.absences.memberOf(name) === undefined)];
    }
    const { wasAwaited = false, commands = [] } =
      change === "join" ? this.absences.joined(member) : {};
    const endsReunion = this.#awaited.delete(name);
    const met = this.absences.met(member, nowMs);
    return [...commands, ...met, ...this.#elect(endsReunion || !wasAwaited)];
  }

  /** The message `node-gone`. About this speaker itself it says that other nodes had its addresses. */
  onGone(sender: string, about: string, nowMs: number): PresenceCommand[] {
    if (about === this.#options.name) return this.#elect(true);
    return this.absences.onGone(sender, about, nowMs);
  }

  /** Takes each command that leaves the ring. */
  onNews(
    command: PresenceCommand | DetectorCommand | ClaimCommand | DeadNodeCommand,
    nowMs: number,
  ): ElectCommand[] {
    if (command.kind === "detector-news" && command.news.kind === "cleared") {
      this.absences.cleared(command.news.about, nowMs);
    }
    return command.kind === "absence-news" ? this.#elect(false) : [];
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(name: string, nowMs: number): PresenceCommand[] | undefined {
    if (name !== reunionTimer) return this.absences.onTimer(name, nowMs);
    if (this.#awaited.size === 0) return [];
    this.#awaited.clear();
    return this.#elect(true);
  }

  #elect(repeats: boolean): ElectCommand[] {
    return this.#awaited.size > 0 ? [] : [{ kind: "elect", repeats }];
  }
}

/** A speaker hears heartbeats, or else the answer to its own ping, once a second. */
const deafAfterMs = 1200;

/**
 * Whether this speaker hears any other. One that hears nobody cannot tell their death from a fault of its own cable, so
 * it keeps its verdicts to itself (ML-181).
 */
class Isolation {
  #heardMs: number | undefined;
  /** It stays set until a packet comes, although the limit of silence rises when the last watched member is gone. */
  #isIsolated = false;

  /** Returns true if the packet ends an isolation: one that was noticed, or a silence of `limitMs`. */
  heard(limitMs: number, nowMs: number): boolean {
    const wasIsolated = this.isIsolated(limitMs, nowMs);
    this.#isIsolated = false;
    this.#heardMs = nowMs;
    return wasIsolated;
  }

  continues(limitMs: number, nowMs: number): boolean {
    if (this.#isIsolated || nowMs - (this.#heardMs ?? nowMs) > limitMs) return false;
    this.#heardMs = nowMs;
    return true;
  }

  /** This speaker did not run, so it could not hear anything. */
  excludePause(nowMs: number): void {
    if (this.#heardMs !== undefined) this.#heardMs = nowMs;
  }

  /** `limitMs`: the longest time without a packet in a ring that works. */
  isIsolated(limitMs: number, nowMs: number): boolean {
    this.#isIsolated ||= nowMs - (this.#heardMs ?? nowMs) > limitMs;
    return this.#isIsolated;
  }

  /** Whether this speaker may be one that sends and cannot receive (ML-183). */
  isDeaf(nowMs: number): boolean {
    return nowMs - (this.#heardMs ?? nowMs) > deafAfterMs;
  }
}
