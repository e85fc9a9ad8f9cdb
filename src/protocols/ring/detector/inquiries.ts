/** Inquiries about silent members: asks other members, answers their requests, and finds the result. */

import { type GossipCommand, isUsable, type Member } from "../../memberlist/index.ts";
import type { AckTimes } from "./ack-times.ts";
import type { DetectorMessage } from "./detector-messages.ts";
import {
  type CheckNodeCommand,
  type DetectorTools,
  type NodeAnswer,
  sendMessage,
  sendsHeartbeats,
} from "./detector-tools.ts";
import {
  answerTimeoutMs,
  endMs,
  helperPingMs,
  type Inquiry,
  type InquiryResult,
  pingIntervalMs,
  pingsAloneMs,
  relayIntervalMs,
  resultOfInquiry,
  unanswered,
  withUnreachable,
} from "./inquiry.ts";
import { deadlySilenceMs } from "./failover-times.ts";
import type { WatchedMembers } from "./watched-members.ts";
import { watchersOf } from "../watchers.ts";

/** A request of another member that this speaker has not answered yet. */
interface Request {
  readonly from: string;
  readonly id: number;
  readonly about: string;
  /** More than one ping, as the first one or its answer may be lost. */
  pingsLeft: number;
  readonly pingIntervalMs: number;
}

/** A member that is asked sends this many pings before it answers that the silent member is unreachable. */
const pingsPerRequest = 5;
const maxAskedMembers = 3;
/** Further requests get no answer. */
const maxRequests = 256;
const inquiryPrefix = "inquiry-";
const requestPrefix = "request-";

/** The result of an inquiry. `metallb members` shows these fields under their names. */
export interface InquiryOutcome {
  readonly about: string;
  readonly result: InquiryResult;
  readonly tookMs: number;
  /** The members that do not reach it either. */
  readonly unreachableFrom: readonly string[];
  readonly asked: number;
}

export class Inquiries {
  readonly #tools: DetectorTools;
  readonly #watched: WatchedMembers;
  readonly #ackTimes: AckTimes;
  readonly #inquiries = new Map<string, Inquiry>();
  readonly #requests = new Map<string, Request>();
  #nextId: number;

  constructor(tools: DetectorTools, watched: WatchedMembers, ackTimes: AckTimes) {
    this.#tools = tools;
    this.#watched = watched;
    this.#ackTimes = ackTimes;
    this.#nextId = tools.firstSeq;
  }

  get isIdle(): boolean {
    return this.#inquiries.size + this.#requests.size === 0;
  }

  has(about: string): boolean {
    return this.#inquiries.has(about);
  }

  begin(about: string, nowMs: number): (GossipCommand | CheckNodeCommand)[] {
    if (this.#inquiries.has(about)) return [];
    const asked = this.#membersToAsk(about);
    const id = this.#nextId;
    this.#nextId = (id + 1) >>> 0;
    const ackMs = this.#ackTimes.worstMs(about);
    const isAlone = asked.length === 0;
    const timeoutMs = isAlone
      ? pingsAloneMs(ackMs, this.#watched.loss(about))
      : answerTimeoutMs(ackMs);
    this.#inquiries.set(about, {
      about,
      id,
      startedMs: nowMs,
      answerTimeoutMs: timeoutMs,
      askAgainMs: nowMs + timeoutMs,
      relayAgainMs: nowMs + relayIntervalMs,
      notBeforeMs: 0,
      earliestMs: this.#earliestDeathMs(about, nowMs),
      asked: new Set(asked.map((member) => member.name)),
      hasRelays: !asked.every(sendsHeartbeats),
      unreachableFrom: new Set(),
    });
    return [
      { kind: "set-timer", name: `${inquiryPrefix}${about}`, ms: pingIntervalMs },
      ...this.#tools.ping(
        about,
        asked.filter((member) => !sendsHeartbeats(member)),
        nowMs,
      ),
      ...asked.flatMap((member) => this.#ask(member, id, about, nowMs)),
      ...(this.#tools.checksNodes === true ? [{ kind: "check-node", node: about } as const] : []),
    ];
  }

  #earliestDeathMs(about: string, nowMs: number): number {
    const { failoverMs } = this.#tools;
    const silentMs = this.#watched.silentForMs(about, nowMs);
    if (failoverMs === undefined || silentMs === undefined) return 0;
    return nowMs - silentMs + deadlySilenceMs(failoverMs);
  }

  onNodeAnswer(about: string, { isSilent, gatewayAnswers }: NodeAnswer): void {
    const inquiry = this.#inquiries.get(about);
    if (inquiry !== undefined) inquiry.isNodeGone = isSilent && gatewayAnswers === true;
  }

  /**
   * The first heartbeat of the member came during the inquiry. It may be a recorded one, so the inquiry goes on and
   * waits for the second one: a busy machine may not answer pings in time. This delay is granted once.
   */
  awaitSecondHeartbeat(about: string, untilMs: number): void {
    const inquiry = this.#inquiries.get(about);
    if (inquiry?.notBeforeMs === 0) inquiry.notBeforeMs = untilMs;
  }

  end(about: string): GossipCommand[] {
    if (!this.#inquiries.delete(about)) return [];
    return [{ kind: "cancel-timer", name: `${inquiryPrefix}${about}` }];
  }

  endAll(): GossipCommand[] {
    return [...this.#inquiries.keys()].flatMap((about) => this.end(about));
  }

  /** Whether the answer belongs to an open inquiry, and comes from a member that was asked. */
  isAwaited({ about, id, name }: Extract<DetectorMessage, { kind: "answer" }>): boolean {
    const inquiry = this.#inquiries.get(about);
    return inquiry !== undefined && inquiry.id === id && inquiry.asked.has(name);
  }

  /** The member `from` does not reach the silent one either. */
  onUnreachable(about: string, from: string, nowMs: number): GossipCommand[] {
    const inquiry = this.#inquiries.get(about);
    if (inquiry === undefined) return [];
    const next = withUnreachable(inquiry, from);
    this.#inquiries.set(about, next);
    const ms = Math.max(0, endMs(next) - nowMs);
    return ms > pingIntervalMs ? [] : [{ kind: "set-timer", name: `${inquiryPrefix}${about}`, ms }];
  }

  /**
   * A member answered a ping. If it is a MetalLB speaker that was asked for an indirect ping, its answer shows that
   * this speaker is not cut off, and counts as an answer to the inquiry.
   */
  onPingAnswered(name: string, nowMs: number): GossipCommand[] {
    const counted = [...this.#inquiries.values()].flatMap(({ about, asked }) =>
      about !== name && asked.has(name) && !this.#sendsHeartbeats(name)
        ? this.onUnreachable(about, name, nowMs)
        : [],
    );
    return [...counted, ...this.onAlive(name)];
  }

  /** Another member asks about `about`. This speaker pings it, and answers when it knows the result. */
  onRequest(
    message: Extract<DetectorMessage, { kind: "request" }>,
    nowMs: number,
  ): GossipCommand[] {
    const { name: from, id, about } = message;
    const intervalMs = helperPingMs(this.#ackTimes.worstMs(about)) / pingsPerRequest;
    const pingsLeft = pingsPerRequest - 1;
    const request = { from, id, about, pingsLeft, pingIntervalMs: intervalMs };
    const key = `${requestPrefix}${from}-${id}`;
    // The member repeats its request, and the answer to the first one will come.
    if (this.#requests.has(key)) return [];
    if (this.#watched.isSilent(about, nowMs) || !this.#isUsable(about)) {
      return this.#answer(request, false);
    }
    if (this.#requests.size >= maxRequests) return [];
    this.#requests.set(key, request);
    return this.#pingFor(key, request, nowMs);
  }

  /** The member is alive, which answers all requests about it. */
  onAlive(name: string): GossipCommand[] {
    return [...this.#requests].flatMap(([key, request]) => {
      if (request.about !== name) return [];
      this.#requests.delete(key);
      return [{ kind: "cancel-timer", name: key } as const, ...this.#answer(request, true)];
    });
  }

  /** Undefined if the timer belongs to another part of the speaker. */
  onTimer(
    timer: string,
    nowMs: number,
  ): { readonly commands: GossipCommand[]; readonly outcome?: InquiryOutcome } | undefined {
    const request = this.#requests.get(timer);
    if (request !== undefined) return { commands: this.#onRequestTimer(timer, request, nowMs) };
    if (timer.startsWith(requestPrefix)) return { commands: [] };
    if (!timer.startsWith(inquiryPrefix)) return undefined;
    const inquiry = this.#inquiries.get(timer.slice(inquiryPrefix.length));
    if (inquiry === undefined) return { commands: [] };
    const leftMs = endMs(inquiry) - nowMs;
    if (leftMs < 1) return { commands: [], outcome: this.#conclude(inquiry, nowMs) };
    const next = { kind: "set-timer", name: timer, ms: Math.min(leftMs, pingIntervalMs) } as const;
    const ping = this.#tools.ping(inquiry.about, this.#relaysDue(inquiry, nowMs), nowMs);
    return { commands: [next, ...ping, ...this.#askAgain(inquiry, nowMs)] };
  }

  /** The MetalLB speakers that are to send an indirect ping now: they do not understand requests. */
  #relaysDue(inquiry: Inquiry, nowMs: number): Member[] {
    if (nowMs < inquiry.relayAgainMs) return [];
    inquiry.relayAgainMs = nowMs + relayIntervalMs;
    return [...inquiry.asked].flatMap((name) => {
      const member = this.#tools.members().get(name);
      return member === undefined || sendsHeartbeats(member) ? [] : [member];
    });
  }

  #askAgain(inquiry: Inquiry, nowMs: number): GossipCommand[] {
    if (nowMs < inquiry.askAgainMs) return [];
    inquiry.askAgainMs = nowMs + inquiry.answerTimeoutMs;
    return unanswered(inquiry).flatMap((name) => {
      const member = this.#tools.members().get(name);
      return member === undefined ? [] : this.#ask(member, inquiry.id, inquiry.about, nowMs);
    });
  }

  #ask(member: Member, id: number, about: string, nowMs: number): GossipCommand[] {
    const { name } = this.#tools;
    if (sendsHeartbeats(member)) {
      return [sendMessage(this.#tools, member, { kind: "request", name, id, about })];
    }
    // A MetalLB speaker cannot report a failed indirect ping, but its own answer shows that this speaker is not cut off.
    return this.#tools.ping(member.name, [], nowMs);
  }

  #onRequestTimer(key: string, request: Request, nowMs: number): GossipCommand[] {
    if (request.pingsLeft > 0) {
      request.pingsLeft--;
      return this.#pingFor(key, request, nowMs);
    }
    this.#requests.delete(key);
    return this.#answer(request, false);
  }

  #pingFor(key: string, request: Request, nowMs: number): GossipCommand[] {
    const { about, pingIntervalMs: ms } = request;
    return [{ kind: "set-timer", name: key, ms }, ...this.#tools.ping(about, [], nowMs)];
  }

  #conclude(inquiry: Inquiry, nowMs: number): InquiryOutcome {
    const { about, startedMs, unreachableFrom, asked } = inquiry;
    this.#inquiries.delete(about);
    return {
      about,
      result: resultOfInquiry(inquiry),
      tookMs: nowMs - startedMs,
      unreachableFrom: [...unreachableFrom],
      asked: asked.size,
    };
  }

  /** The other watchers of the member first, as they know most about it. */
  #membersToAsk(about: string): Member[] {
    const others = [...this.#tools.members().values()].filter(
      (member) => isUsable(member) && member.name !== about && member.name !== this.#tools.name,
    );
    const watchers = watchersOf(about, [
      ...others.filter(sendsHeartbeats).map(({ name }) => name),
      this.#tools.name,
    ]);
    const rank = ({ name }: Member): number => (watchers.includes(name) ? 0 : 1);
    return others.sort((a, b) => rank(a) - rank(b)).slice(0, maxAskedMembers);
  }

  #sendsHeartbeats(name: string): boolean {
    const member = this.#tools.members().get(name);
    return member !== undefined && sendsHeartbeats(member);
  }

  #isUsable(name: string): boolean {
    const member = this.#tools.members().get(name);
    return member !== undefined && isUsable(member);
  }

  #answer({ from, id, about }: Request, isReachable: boolean): GossipCommand[] {
    const asker = this.#tools.members().get(from);
    if (asker === undefined) return [];
    const { name } = this.#tools;
    return [sendMessage(this.#tools, asker, { kind: "answer", name, id, about, isReachable })];
  }
}
