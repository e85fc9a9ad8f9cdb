/**
 * Nodes that stay in the election although their speaker is not in the ring. A node forwards packets without its
 * speaker, and a move of its addresses would break their open connections. So it keeps them while it answers, for a
 * limited time (L2-230). And a speaker that may be cut off takes no addresses over (L2-234).
 */

import { type GossipCommand, isUsable, type Member, socketAddressOf } from "../memberlist/index.ts";
import type { SharedAbsence } from "./absence-state.ts";
import { encodeDetectorMessage } from "./detector/detector-messages.ts";
import type { GossipTools } from "./detector/detector-tools.ts";
import {
  type AskedMember,
  type AskNodeCommand,
  NodeRequests,
  requestIntervalMs,
} from "./node-requests.ts";
import { waitsForSpeakers } from "./speaker-meta.ts";
import { watchersOf } from "./watchers.ts";

export interface AbsenceTimes {
  /** How long a node must be silent before its addresses move. */
  readonly failoverMs: number;
  /** How long a node that answers keeps its addresses without its speaker. */
  readonly graceMs: number;
}

export interface AbsenceTools extends AbsenceTimes, GossipTools {
  ping(name: string, nowMs: number): GossipCommand[];
}

/** Why the addresses of an absent speaker move after all. */
export type AbsenceEnd = "silent" | "expired" | "node-ends" | "older-speaker";

export type AbsenceNews =
  /** The node answers, and keeps its addresses for `leftMs`. */
  | { readonly kind: "node-serves"; readonly name: string; readonly leftMs: number }
  /** Neither the node nor anything else answers this speaker. */
  | { readonly kind: "cut-off"; readonly name: string }
  | { readonly kind: "node-released"; readonly name: string; readonly why: AbsenceEnd };

export type AbsenceCommand =
  | GossipCommand
  | AskNodeCommand
  /** Find out whether this node is on a network at all. The event `network-answered` follows if it is. */
  | { readonly kind: "ask-network" }
  | { readonly kind: "absence-news"; readonly news: AbsenceNews };

interface Absence {
  readonly member: AskedMember;
  untilMs: number;
  /**
   * `asking`: the node has not answered yet. `serving`: it has. `cut-off`: nothing answers. `rejoining`: the network is
   * back, and the member should be in a moment.
   */
  state: "asking" | "serving" | "cut-off" | "rejoining";
  /** False: it is here only until it is clear that this speaker is not cut off. */
  readonly mayStay: boolean;
  /** This speaker was cut off meanwhile, so it does not know what the others have done. */
  wasCutOff: boolean;
  /** Another speaker gets no answer from the node. */
  isDoubted: boolean;
}

const timerPrefix = "absent ";
/** The watchers of an absent speaker ask its node as often as they received its heartbeats. */
const watchIntervalMs = 200;
/** All other speakers together ask twenty times a second. */
const msPerMember = 50;
/** A node that has not answered at all is silent after this time. The inquiry before a death takes longer. */
const firstAnswerMs = 90;
/** A silence begins up to one interval before the first request that has no answer. */
const unnoticedMs = 150;
/** A sign of the network that is older may be from before this speaker's own cable was pulled. */
const connectedForMs = 250;
/** The time that members get to come back after this speaker was cut off. */
const rejoinMs = 1500;
/** The message `node-gone` comes just before the one that the member is dead or has left. */
const goneForMs = 1000;
/** If the goodbye is lost, the speaker answers for a second, and is found dead after that. */
const selfReportForMs = 5000;

/** No member waits longer for an absent speaker. */
const refusedForMs = 3_600_000;

/** Autoscalers remove nodes all the time. */
const maxEnding = 5000;

export class Absences {
  readonly #tools: AbsenceTools;
  readonly #absences = new Map<string, Absence>();
  readonly #requests = new NodeRequests();
  /** Until when a node gets no absence: it is gone, or had one that a slower member may still report. */
  readonly #refusedUntilMs = new Map<string, number>();
  readonly #ending = new Set<string>();
  #networkMs = Number.NEGATIVE_INFINITY;

  constructor(tools: AbsenceTools) {
    this.#tools = tools;
  }

  names(): Iterable<string> {
    return this.#absences.keys();
  }

  memberOf(name: string): AskedMember | undefined {
    return this.#absences.get(name)?.member;
  }

  /** The absent speakers whose nodes are known to answer. */
  serving(nowMs: number): SharedAbsence[] {
    return [...this.#absences.values()].flatMap(({ member, state, untilMs }) =>
      state === "serving" ? { member, leftMs: Math.max(0, untilMs - nowMs) } : [],
    );
  }

  /** Whether the member's node answered a moment ago. */
  nodeAnswers(name: string, nowMs: number): boolean {
    return this.#requests.answers(name, nowMs);
  }

  /** Whether its node could keep its addresses. Every speaker has to wait for it, or two would answer (L2-233). */
  mayStay(member: AskedMember): boolean {
    if (this.#ending.has(member.name) || !waitsForSpeakers(member)) return false;
    const members = [...this.#tools.members().values()];
    return members.every((other) => !isUsable(other) || waitsForSpeakers(other));
  }

  /** Whether the member's node answers, and would lose its addresses with its speaker because of an older one. */
  isUnprotected(member: AskedMember, nowMs: number): boolean {
    const { name } = member;
    return this.nodeAnswers(name, nowMs) && !this.#ending.has(name) && !this.mayStay(member);
  }

  /** The detector doubts that the member is alive. Its node is asked meanwhile, so that a takeover need not wait. */
  inquire(name: string, nowMs: number): AbsenceCommand[] {
    const member = this.#tools.members().get(name);
    return member === undefined || !isUsable(member) ? [] : this.#ask(member, nowMs);
  }

  /** The member is alive, and requests to its node that are open say nothing about a later silence. */
  cleared(name: string, nowMs: number): void {
    if (!this.#absences.has(name) && !this.nodeAnswers(name, nowMs)) this.#requests.forget(name);
  }

  /** This speaker is about to declare the member dead. If its node is silent too, the others need not ask it. */
  beforeDeath(name: string, nowMs: number): GossipCommand[] {
    const member = this.#tools.members().get(name);
    if (member === undefined || !this.mayStay(member) || !this.#isConnected(name, nowMs)) return [];
    return this.#requests.isSilentFor(name, firstAnswerMs, nowMs) ? this.#sendGone(name) : [];
  }

  /** This speaker's node is not to keep its addresses. No gossip repeats the message, so it is sent twice. */
  handOver(): GossipCommand[] {
    const sent = this.#sendGone(this.#tools.name);
    return [...sent, ...sent];
  }

  #sendGone(about: string, to?: readonly Member[]): GossipCommand[] {
    const { name } = this.#tools;
    const payload = encodeDetectorMessage({ kind: "node-gone", name, about });
    const members =
      to ?? [...this.#tools.members().values()].filter((other) => other.name !== about);
    return members.flatMap((member) =>
      isUsable(member) && member.name !== name && waitsForSpeakers(member)
        ? this.#tools.user(socketAddressOf(member), payload)
        : [],
    );
  }

  /** `isAlone`: this speaker heard nobody when it found the member dead. */
  left(member: Member, isAlone: boolean, nowMs: number): AbsenceCommand[] {
    const { name } = member;
    const isRefused = nowMs < (this.#refusedUntilMs.get(name) ?? 0);
    const mayStay = !isRefused && this.mayStay(member);
    if (!mayStay && !isAlone) return this.#refuse(name, nowMs);
    const absence = this.#add(member, mayStay, nowMs + this.#tools.graceMs);
    // A speaker that said goodbye has just shown that its node works.
    if (member.state === "left") this.#requests.forget(name);
    const answers = member.state === "left" || this.nodeAnswers(name, nowMs);
    return mayStay && answers ? this.#serve(absence, nowMs) : this.#examine(absence, nowMs);
  }

  /**
   * Returns whether no address moves by the return, as all speakers waited for it. Otherwise the member is told that its
   * addresses had moved: it may not have noticed, and has to get its clients back.
   */
  joined(member: Member): { readonly wasAwaited: boolean; readonly commands: AbsenceCommand[] } {
    const { name } = member;
    const absence = this.#absences.get(name);
    const hadMoved = this.#refusedUntilMs.delete(name) && this.#isWatcherOf(name);
    const wasAwaited = absence?.state === "serving" && !absence.wasCutOff;
    const notice = hadMoved ? this.#sendGone(name, [member]) : [];
    return { wasAwaited, commands: [...this.#remove(name), ...notice] };
  }

  /** The member is new, or has new metadata. If it does not wait for absent speakers, it announces their addresses. */
  met(member: Member, nowMs: number): AbsenceCommand[] {
    if (waitsForSpeakers(member)) return [];
    return [...this.#absences.values()].flatMap((absence) =>
      absence.state === "serving" ? this.#release(absence, "older-speaker", nowMs) : [],
    );
  }

  /** Takes the absent speakers of another member. Only those that this speaker has never known are new. */
  adopt(shared: readonly SharedAbsence[], nowMs: number): AbsenceCommand[] {
    const { graceMs, name: self } = this.#tools;
    return shared.flatMap(({ member, leftMs }) => {
      const { name } = member;
      const isKnown = this.#tools.members().has(name) || this.#absences.has(name) || name === self;
      const isRefused = nowMs < (this.#refusedUntilMs.get(name) ?? 0);
      if (isKnown || isRefused || !this.mayStay(member)) return [];
      return this.#serve(this.#add(member, true, nowMs + Math.min(leftMs, graceMs)), nowMs);
    });
  }

  /** Whether the Node object shows that the node shuts down or is removed, so that its speaker will not come back. */
  setEnding(name: string, isEnding: boolean, nowMs: number): AbsenceCommand[] {
    if (isEnding) this.#ending.add(name);
    else this.#ending.delete(name);
    const [oldest = ""] = this.#ending;
    if (this.#ending.size > maxEnding) this.#ending.delete(oldest);
    const absence = this.#absences.get(name);
    return isEnding && absence?.state === "serving"
      ? this.#release(absence, "node-ends", nowMs)
      : [];
  }

  /** The message `node-gone`. Against an answer that this speaker has had itself, only a report of the node itself counts. */
  onGone(sender: string, about: string, nowMs: number): AbsenceCommand[] {
    const from = this.#tools.members().get(sender);
    const isSelfReport = sender === about;
    if (from === undefined || (!isSelfReport && !isUsable(from))) return [];
    const absence = this.#absences.get(about);
    if (absence === undefined) {
      const isBelieved = isSelfReport || !this.nodeAnswers(about, nowMs);
      const member = this.#tools.members().get(about);
      if (isBelieved && member !== undefined && isUsable(member)) {
        this.#refusedUntilMs.set(about, nowMs + (isSelfReport ? selfReportForMs : goneForMs));
      }
      return [];
    }
    if (isSelfReport) return this.#release(absence, "node-ends", nowMs);
    if (absence.state === "asking") return this.#release(absence, "silent", nowMs);
    absence.isDoubted = true;
    return this.#examine(absence, nowMs);
  }

  onNodeAnswer(name: string, nowMs: number): AbsenceCommand[] {
    this.#requests.answered(name, nowMs);
    const absence = this.#absences.get(name);
    if (absence === undefined) return [];
    absence.isDoubted = false;
    if (absence.state === "cut-off") return this.#awaitRejoin(absence, nowMs);
    if (absence.state === "rejoining") return [];
    if (!absence.mayStay) return this.#release(absence, "older-speaker", nowMs);
    return absence.state === "asking" ? this.#serve(absence, nowMs) : [this.#timer(absence, nowMs)];
  }

  /** Another machine or speaker has answered this one. A packet that only arrives would not show that it can send. */
  onNetworkAnswer(nowMs: number): AbsenceCommand[] {
    this.#networkMs = nowMs;
    return [...this.#absences.values()].flatMap((absence) =>
      absence.state === "cut-off" ? this.#awaitRejoin(absence, nowMs) : [],
    );
  }

  /** This speaker did not run or was cut off, so its open requests say nothing about the nodes. */
  forgetRequests(): void {
    this.#requests.forgetAll();
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(timer: string, nowMs: number): AbsenceCommand[] | undefined {
    if (!timer.startsWith(timerPrefix)) return undefined;
    const absence = this.#absences.get(timer.slice(timerPrefix.length));
    if (absence === undefined) return [];
    if (absence.state === "rejoining") {
      absence.state = "asking";
      this.#requests.forget(absence.member.name);
    }
    return this.#examine(absence, nowMs);
  }

  /** Ends the absence if its time is up or its node is silent. Otherwise the node is asked again. */
  #examine(absence: Absence, nowMs: number): AbsenceCommand[] {
    const { member, state, untilMs, isDoubted } = absence;
    const { name } = member;
    if (state === "serving" && nowMs >= untilMs) return this.#release(absence, "expired", nowMs);
    const isAsked = state === "asking" || state === "serving";
    const isQuick = state === "asking" || isDoubted;
    const patienceMs = isQuick ? firstAnswerMs : this.#tools.failoverMs - unnoticedMs;
    if (!isAsked || !this.#requests.isSilentFor(name, patienceMs, nowMs)) {
      return [...this.#ask(member, nowMs), this.#timer(absence, nowMs)];
    }
    if (this.#isConnected(name, nowMs)) {
      const gone = absence.mayStay && this.#isWatcherOf(name) ? this.#sendGone(name) : [];
      return [...gone, ...this.#release(absence, "silent", nowMs)];
    }
    absence.state = "cut-off";
    absence.wasCutOff = true;
    return [newsOf({ kind: "cut-off", name }), this.#timer(absence, nowMs)];
  }

  /** A node that lives has answered the first request by the time of the second, so the network is rarely asked. */
  #ask(member: AskedMember, nowMs: number): AbsenceCommand[] {
    const isUnanswered = this.#requests.unansweredSinceMs(member.name) !== undefined;
    const asked = this.#requests.ask(member, nowMs);
    const asksNetwork =
      asked.length > 0 &&
      isUnanswered &&
      !this.#isConnected(member.name, nowMs + connectedForMs / 2);
    if (!asksNetwork) return asked;
    // The inquiry about a member asks the other members itself.
    const isAbsent = this.#absences.has(member.name);
    const others = isAbsent ? watchersOf(this.#tools.name, this.#living()) : [];
    const pings = others.flatMap((name) => this.#tools.ping(name, nowMs));
    return [...asked, ...pings, { kind: "ask-network" }];
  }

  /** Whether something else answered while the node did not. */
  #isConnected(name: string, nowMs: number): boolean {
    const sinceMs = this.#requests.unansweredSinceMs(name) ?? nowMs;
    return this.#networkMs >= Math.max(sinceMs, nowMs - connectedForMs);
  }

  #timer({ member: { name }, state, untilMs, isDoubted }: Absence, nowMs: number): GossipCommand {
    const timer = (ms: number): GossipCommand => {
      return { kind: "set-timer", name: timerPrefix + name, ms };
    };
    if (state === "rejoining") return timer(rejoinMs);
    if (state === "cut-off") return timer(Math.min(4000, watchIntervalMs * this.#absences.size));
    if (state === "asking" || isDoubted) return timer(requestIntervalMs);
    if (this.#requests.unansweredSinceMs(name) !== undefined) {
      return timer(Math.min(watchIntervalMs, this.#tools.failoverMs / 20));
    }
    const sharedMs = this.#isWatcherOf(name) ? 0 : msPerMember * this.#tools.members().size;
    return timer(Math.max(0, Math.min(Math.max(watchIntervalMs, sharedMs), untilMs - nowMs)));
  }

  #add(member: AskedMember, mayStay: boolean, untilMs: number): Absence {
    const flags = { mayStay, wasCutOff: false, isDoubted: false };
    const absence: Absence = { member, untilMs, state: "asking", ...flags };
    this.#absences.set(member.name, absence);
    return absence;
  }

  #serve(absence: Absence, nowMs: number): AbsenceCommand[] {
    absence.state = "serving";
    const { member, untilMs } = absence;
    const leftMs = Math.max(0, untilMs - nowMs);
    return [
      newsOf({ kind: "node-serves", name: member.name, leftMs }),
      this.#timer(absence, nowMs),
    ];
  }

  /** The first packets of a network that comes back say nothing about the nodes that are not heard yet. */
  #awaitRejoin(absence: Absence, nowMs: number): AbsenceCommand[] {
    absence.state = "rejoining";
    return [this.#timer(absence, nowMs)];
  }

  #release({ member: { name } }: Absence, why: AbsenceEnd, nowMs: number): AbsenceCommand[] {
    return [...this.#refuse(name, nowMs), newsOf({ kind: "node-released", name, why })];
  }

  /** Its addresses have moved, and must not go back before its speaker does. */
  #refuse(name: string, nowMs: number): AbsenceCommand[] {
    for (const [known, untilMs] of this.#refusedUntilMs) {
      if (untilMs <= nowMs) this.#refusedUntilMs.delete(known);
    }
    this.#refusedUntilMs.set(name, nowMs + refusedForMs);
    return this.#remove(name);
  }

  #remove(name: string): AbsenceCommand[] {
    this.#requests.forget(name);
    return this.#absences.delete(name) ? [{ kind: "cancel-timer", name: timerPrefix + name }] : [];
  }

  #isWatcherOf(name: string): boolean {
    return watchersOf(name, this.#living()).includes(this.#tools.name);
  }

  #living(): string[] {
    return [...this.#tools.members().values()].flatMap((member) =>
      isUsable(member) ? member.name : [],
    );
  }
}

function newsOf(news: AbsenceNews): AbsenceCommand {
  return { kind: "absence-news", news };
}
