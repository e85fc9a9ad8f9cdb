/**
 * Checks addresses of other nodes at a limited rate, and determines which machines answer. This is a state machine; its
 * clock and sockets are outside.
 */
import { defaultHolds, type Holds, isSameList, TokenBucket } from "../../base/index.ts";
import {
  familyOfText,
  formatAddress,
  type IpAddress,
  type MacAddress,
  parseAddress,
  type Prefix,
  isSameAddress,
} from "../../protocols/ip/index.ts";
import type { AnsweringAbility } from "../../protocols/layer2/index.ts";
import { AddressNetworks } from "./address-networks.ts";
import { Assignments, type OwnedService } from "./assignments.ts";
import {
  type AddressAnswer,
  type Evidence,
  type CheckResult,
  type HomeNetwork,
  isAnsweredByOthers,
  isAnsweredByOwner,
  isSameResult,
  isFailure,
  judge,
  type Seen,
} from "./check-result.ts";
import { Neighbours } from "./neighbours.ts";
import { NodeMacs } from "./node-macs.ts";
import { OpenRequests } from "./open-requests.ts";
import {
  requestsAtOnce,
  type RequestPeriod,
  Requests,
  slowdown,
  type Urgency,
} from "./requests.ts";
import { GossipedMacs } from "./gossiped-macs.ts";

/** Time in which answers are collected. */
const windowMs = 1000;

export type WireEvent = { readonly nowMs: number } & (
  | { readonly kind: "owner-changed"; readonly owned: OwnedService }
  /** The Service has no owner any more. */
  | { readonly kind: "no-owner"; readonly service: string }
  /** Speakers that can ask, including this one, and the subnets that each publishes. Default: none. */
  | {
      readonly kind: "speakers";
      readonly names: ReadonlySet<string>;
      readonly subnets?: ReadonlyMap<string, readonly Prefix[]>;
      readonly abilities?: ReadonlyMap<string, AnsweringAbility>;
    }
  /** MAC address -> node, as published by speakers that are alive. */
  | { readonly kind: "macs"; readonly macs: ReadonlyMap<MacAddress, string> }
  /** A node's own addresses; none: the node was deleted. */
  | { readonly kind: "node"; readonly name: string; readonly addresses: readonly IpAddress[] }
  /** Names of the interfaces on which this node can ask, by family. */
  | { readonly kind: "interfaces"; readonly names: Readonly<Record<4 | 6, readonly string[]>> }
  /** A machine answered for the address or announced it. */
  | {
      readonly kind: "answer";
      readonly ip: IpAddress;
      readonly on: string;
      readonly mac: MacAddress;
    }
  /** A machine has used the address without being asked. */
  | { readonly kind: "use"; readonly ip: IpAddress; readonly mac: MacAddress }
  /** The request for the address did not leave by these interfaces. */
  | { readonly kind: "unsent"; readonly ip: IpAddress; readonly on: readonly string[] }
  | { readonly kind: "timer" }
);

type EventOf<Kind extends WireEvent["kind"]> = Extract<WireEvent, { kind: Kind }>;

export type WireCommand =
  /** Send a request on every interface. */
  | { readonly kind: "ask"; readonly ip: IpAddress }
  /** Send the event `timer` once after this time; replaces the previous timer. At rest it may come late. */
  | { readonly kind: "set-timer"; readonly ms: number }
  /** The result has changed. After each change of the owner the first result is reported again. */
  | {
      readonly kind: "found";
      readonly ip: string;
      readonly result: CheckResult;
      readonly before: CheckResult | undefined;
    }
  /** Another machine answers; repeated after each check. */
  | {
      readonly kind: "other-answer";
      readonly ip: string;
      readonly answer: AddressAnswer;
      readonly isInstead: boolean;
      /**
       * The result is a problem and differs from the last one, so machines that were reported before are reported
       * again.
       */
      readonly isNewProblem: boolean;
    };

/** One check in `/wire` and `/status`, whose field `strangers` has the answers of other machines. */
export interface ShownCheck extends CheckResult {
  readonly ip: string;
  readonly owners: readonly string[];
}

export class WireCheck {
  readonly assignments: Assignments;
  readonly networks = new AddressNetworks();
  readonly #self: string;
  readonly #holds: Holds;
  readonly #neighbours = new Neighbours();
  readonly #nodes = new NodeMacs(windowMs);
  readonly #addressesOf = new Map<string, readonly IpAddress[]>();
  readonly #nodeWith = new Map<string, string>();
  readonly #requests = new Requests();
  /** Requests of one node: ten at once, then 50 a second in any case. */
  readonly #pace = new TokenBucket(requestsAtOnce, 1000 / 50);
  readonly #open = new OpenRequests(windowMs);
  readonly #results = new Map<string, CheckResult>();
  /** Addresses with a bad result, which may come from a lost packet or a handover. They are checked again at once. */
  readonly #doubted = new Set<string>();
  /** MAC addresses of other machines that answered the last request. */
  readonly #otherAnswers = new Map<string, ReadonlySet<MacAddress>>();
  /** Since when each check of an address has found its owner outside of its subnet. */
  readonly #outsideSinceMs = new Map<string, number>();
  readonly #gossiped = new GossipedMacs();
  #interfaces: Readonly<Record<4 | 6, readonly string[]>> = { 4: [], 6: [] };
  #wakeMs = Number.POSITIVE_INFINITY;
  /** When an address was last new, moved, or had an unexpected result. */
  #disturbedMs = 0;
  /** Addresses whose last result was unexpected, or that another machine has used since. */
  readonly #troubled = new Set<string>();
  /** When checks last returned from the slow rate to the full one. */
  #hurriedMs = Number.NEGATIVE_INFINITY;

  constructor(self: string, holds: Holds = defaultHolds) {
    this.#self = self;
    this.#holds = holds;
    this.assignments = new Assignments(
      self,
      (node) => this.#neighbours.of(node),
      (ip) => this.networks.of(ip)?.connected,
    );
  }

  step(event: WireEvent): WireCommand[] {
    const { nowMs } = event;
    switch (event.kind) {
      case "answer":
        this.#takeAnswer(event);
        return [];
      case "use":
        return this.#takeUse(event);
      case "unsent":
        this.#open.addUnsent(formatAddress(event.ip), event.on);
        return [];
      case "timer": {
        this.#wakeMs = Number.POSITIVE_INFINITY;
        const closed = this.#closeWindows(nowMs);
        const commands = [...closed, ...this.#askDue(nowMs), ...this.#askAgain(nowMs)];
        return [...commands, ...this.#wake(nowMs)];
      }
      default:
        this.#take(event);
        return this.#wake(nowMs);
    }
  }

  isResting(nowMs: number): boolean {
    return nowMs - this.#disturbedMs >= restAfterMs;
  }

  /** With many addresses a bad one is checked too rarely to keep this node from resting. */
  #isSlow(nowMs: number): boolean {
    return this.isResting(nowMs) && this.#troubled.size === 0;
  }

  #disturb(nowMs: number): void {
    if (this.#isSlow(nowMs)) this.#hurriedMs = nowMs;
    this.#disturbedMs = nowMs;
  }

  #period(nowMs: number): RequestPeriod {
    const longestMs = periodMs(this.assignments.addressCount);
    return this.#isSlow(nowMs)
      ? { shortestMs: slowdown * shortestPeriodMs, longestMs: slowdown * longestMs }
      : { shortestMs: shortestPeriodMs, longestMs, hurriedMs: this.#hurriedMs };
  }

  /** The number of addresses that this node checks, by result. */
  counts(): Record<Seen, number> {
    const counts = { yes: 0, nobody: 0, wrong: 0, two: 0, unknown: 0 };
    for (const { seen } of this.#results.values()) counts[seen]++;
    return counts;
  }

  *show(): IterableIterator<ShownCheck> {
    for (const [ip, result] of this.#results) {
      const owners = new Set(this.assignments.servicesWith(ip).map(({ owner }) => owner));
      yield { ip, owners: [...owners], ...result };
    }
  }

  /** Addresses with a problem that an operator has to solve. */
  *failures(): IterableIterator<readonly [ip: string, seen: Seen]> {
    for (const [ip, result] of this.#results) if (isFailure(result)) yield [ip, result.seen];
  }

  resultOf(ip: string): CheckResult | undefined {
    return this.#results.get(ip);
  }

  /** The node that answers for its own addresses with this MAC address; undefined: not known. */
  nodeWith(mac: MacAddress): string | undefined {
    const node = this.#nodes.nodeWith(mac);
    return node !== undefined && this.#gossiped.isExcludedBy(node, mac) ? undefined : node;
  }

  #take(event: Exclude<WireEvent, { kind: "answer" | "use" | "unsent" | "timer" }>): void {
    switch (event.kind) {
      case "owner-changed":
        return this.#takeOwner(event.owned, event.nowMs);
      case "no-owner":
        return this.#removeService(event.service);
      case "speakers":
        return this.#takeSpeakers(event);
      case "macs":
        this.#gossiped.set(event.macs);
        return;
      case "node":
        return this.#takeNode(event);
      default:
        this.#interfaces = event.names;
    }
  }

  #takeOwner(owned: OwnedService, nowMs: number): void {
    const before = this.assignments.ownedService(owned.service);
    if (before !== undefined && isSameService(before, owned)) {
      this.assignments.setService(owned);
      return;
    }
    this.#removeService(owned.service);
    this.assignments.setService(owned);
    this.#begin(owned, before === undefined ? "new" : "moved", nowMs);
  }

  #removeService(service: string): void {
    const before = this.assignments.ownedService(service);
    this.assignments.removeService(service);
    for (const ip of before?.ips ?? []) {
      const text = formatAddress(ip);
      if (!this.assignments.isCheckedHere(text)) this.#forget(text);
    }
  }

  #takeSpeakers(event: EventOf<"speakers">): void {
    const { names, subnets = new Map(), abilities = new Map(), nowMs } = event;
    const isMoved = [this.#neighbours.setSubnets(subnets), this.networks.set(abilities)].includes(
      true,
    );
    this.#takeOver(this.assignments.setSpeakers(names, isMoved), nowMs);
  }

  /**
   * Begins to check Services that this node did not check before, and forgets results of those that it does not check
   * any more.
   */
  #takeOver(gained: readonly OwnedService[], nowMs: number): void {
    for (const owned of gained) this.#begin(owned, "new", nowMs);
    for (const ip of this.#results.keys()) {
      if (!this.assignments.isCheckedHere(ip)) this.#forget(ip);
    }
  }

  #takeNode({ name, addresses, nowMs }: EventOf<"node">): void {
    const before = this.#addressesOf.get(name) ?? [];
    // Node objects change every few minutes without a change of their addresses. The known MAC addresses remain valid
    // then.
    if (isSameList(before, addresses, isSameAddress)) return;
    for (const ip of before) this.#nodeWith.delete(formatAddress(ip));
    for (const ip of addresses) this.#nodeWith.set(formatAddress(ip), name);
    if (addresses.length > 0) this.#addressesOf.set(name, addresses);
    else this.#addressesOf.delete(name);
    this.#nodes.forget(name);
    this.#neighbours.setNode(name, addresses);
    this.#takeOver(this.assignments.chooseAgain(), nowMs);
  }

  /** Earlier results were about another owner. */
  #begin({ ips }: OwnedService, urgency: Urgency, nowMs: number): void {
    for (const ip of ips) {
      const text = formatAddress(ip);
      if (!this.assignments.isCheckedHere(text)) continue;
      this.#forget(text);
      this.#requests.add(text, urgency, nowMs);
      this.#disturb(nowMs);
    }
  }

  #forget(ip: string): void {
    this.#requests.remove(ip);
    this.#open.remove(ip);
    this.#results.delete(ip);
    this.#doubted.delete(ip);
    this.#troubled.delete(ip);
    this.#otherAnswers.delete(ip);
    this.#outsideSinceMs.delete(ip);
  }

  #takeAnswer({ ip, on, mac, nowMs }: Extract<WireEvent, { kind: "answer" }>): void {
    const text = formatAddress(ip);
    const node = this.#nodeWith.get(text);
    if (node !== undefined) this.#nodes.addAnswer(node, { on, mac }, nowMs);
    this.#open.addAnswer(text, { on, mac });
  }

  #takeUse({ ip, mac, nowMs }: EventOf<"use">): WireCommand[] {
    const text = formatAddress(ip);
    if (!this.assignments.isCheckedHere(text)) return [];
    const isSender = (owner: string): boolean =>
      this.#gossiped.isGossipedBy(owner, mac) || this.nodeWith(mac) === owner;
    if ([...this.#ownersOf(text)].some(isSender)) return [];
    this.#disturb(nowMs);
    this.#troubled.add(text);
    return this.#wake(nowMs);
  }

  #askDue(nowMs: number): WireCommand[] {
    const commands: WireCommand[] = [];
    const period = this.#period(nowMs);
    while (this.#pace.available(nowMs) >= 1) {
      const next = this.#requests.next(nowMs, period, commands.length > 0);
      if (next === undefined || next.dueMs > nowMs) break;
      commands.push(...this.#ask(next.ip, nowMs));
    }
    return commands;
  }

  #ask(text: string, nowMs: number): WireCommand[] {
    const ip = parseAddress(text);
    if (ip === undefined || !this.assignments.isCheckedHere(text)) {
      this.#forget(text);
      return [];
    }
    const isDoubted = this.#doubted.has(text);
    const asked: IpAddress[] = [];
    for (const owner of this.#ownersOf(text)) {
      if (!this.#nodes.isDue(owner, nowMs, isDoubted)) continue;
      this.#nodes.asked(owner, nowMs);
      asked.push(...(this.#addressesOf.get(owner) ?? []));
    }
    asked.push(ip);
    this.#requests.asked(text, nowMs);
    this.#open.add(ip, isDoubted ? asked : [], nowMs);
    return this.#send(asked, nowMs);
  }

  /**
   * After an unexpected result requests are repeated, as a request or its answer may be lost once more. Many losses
   * at once have another cause.
   */
  #askAgain(nowMs: number): WireCommand[] {
    const again = this.#open.takeAgain(nowMs, (ip, answers) => {
      if (this.#pace.available(nowMs) < 1) return false;
      const evidence = this.#evidence(ip, answers, nowMs);
      const isMissed = isAnsweredByOthers(this.#results.get(ip)) && judge(evidence).seen === "yes";
      return isMissed || !isAnsweredByOwner(evidence) || this.#isMissedAtHome(evidence);
    });
    return this.#send(again, nowMs);
  }

  #isMissedAtHome({ home, answers }: Evidence): boolean {
    return (
      home !== undefined && home.on.length > 0 && !answers.some(({ on }) => home.on.includes(on))
    );
  }

  #send(asked: readonly IpAddress[], nowMs: number): WireCommand[] {
    // Requests that belong together are all sent, and delay later ones.
    this.#pace.borrow(nowMs, asked.length);
    return asked.map((ip) => ({ kind: "ask", ip }));
  }

  /** Without this node, which does not receive its own answers. */
  #ownersOf(ip: string): ReadonlySet<string> {
    const owners = new Set<string>();
    for (const { owner } of this.assignments.servicesWith(ip)) owners.add(owner);
    owners.delete(this.#self);
    return owners;
  }

  #closeWindows(nowMs: number): WireCommand[] {
    return this.#open
      .takeClosed(nowMs)
      .filter(([ip]) => this.assignments.isCheckedHere(ip))
      .flatMap(([ip, answers, unsent]) =>
        this.#judge(ip, { ...this.#evidence(ip, answers, nowMs), unsent }, nowMs),
      );
  }

  #evidence(ip: string, answers: readonly AddressAnswer[], nowMs: number): Evidence {
    return {
      answers,
      owners: [...this.#ownersOf(ip)],
      macsOf: (node, on) => this.#nodes.of(node, on, nowMs),
      knownMacsOf: (node, on) => this.#nodes.known(node, on, nowMs),
      isGossipedBy: (node, mac) => this.#gossiped.isGossipedBy(node, mac),
      isExcludedBy: (node, mac) => this.#gossiped.isExcludedBy(node, mac),
      wasSeenOn: (node, on) => this.#nodes.wasSeenOn(node, on),
      where: this.#whereAnnounced(ip),
      home: this.#homeOf(ip),
    };
  }

  #homeOf(text: string): HomeNetwork | undefined {
    const ip = parseAddress(text);
    const network = ip && this.networks.of(ip);
    if (ip === undefined || network === undefined) return undefined;
    const on = this.networks.interfacesOf(this.#self, ip);
    const canAsk =
      network.connected.has(this.#self) &&
      on.some((name) => this.#interfaces[ip.family].includes(name));
    const isOutside = [...this.#ownersOf(text)].every((owner) =>
      this.networks.isOutside(owner, ip),
    );
    return { subnet: network.subnet, on, isOwnerOutside: canAsk && isOutside };
  }

  /** A node that starts may get its second address late, and a link may be down for a moment. */
  #judgeWithHold(ip: string, evidence: Evidence, nowMs: number): CheckResult {
    const judged = judge(evidence);
    if (judged.why !== "outside" || evidence.home === undefined) {
      this.#outsideSinceMs.delete(ip);
      return judged;
    }
    const sinceMs = this.#outsideSinceMs.get(ip) ?? nowMs;
    this.#outsideSinceMs.set(ip, sinceMs);
    if (nowMs - sinceMs >= this.#holds.unannouncedMs) return judged;
    return judge({ ...evidence, home: { ...evidence.home, isOwnerOutside: false } });
  }

  #judge(ip: string, evidence: Evidence, nowMs: number): WireCommand[] {
    const judged = this.#judgeWithHold(ip, evidence, nowMs);
    if (judged.seen !== "yes" && judged.why !== "alone") {
      this.#disturb(nowMs);
      this.#troubled.add(ip);
    } else if (this.#troubled.delete(ip)) this.#disturbedMs = nowMs;
    const isSecond = this.#doubted.delete(ip);
    const before = this.#results.get(ip);
    // The other machine may have missed only this request.
    const isMissed = judged.seen === "yes" && isAnsweredByOthers(before);
    if (!isSecond && isMissed) return this.#checkAgain(ip, nowMs);
    const result = { ...judged, otherAnswers: this.#repeatedIn(ip, judged.otherAnswers) };
    const isDoubtful = result.seen !== "yes" && result.why !== "alone";
    const isUnsure =
      (isDoubtful && !isSameResult(before, result)) ||
      result.otherAnswers.length < judged.otherAnswers.length;
    return !isSecond && isUnsure ? this.#checkAgain(ip, nowMs) : this.#settle(ip, result);
  }

  /**
   * Only machines that answer twice are named. Otherwise forged answers that change each time would be reported for
   * ever.
   */
  #repeatedIn(ip: string, otherAnswers: readonly AddressAnswer[]): readonly AddressAnswer[] {
    const before = new Set(this.#otherAnswers.get(ip));
    for (const { mac } of this.#results.get(ip)?.otherAnswers ?? []) before.add(mac);
    if (otherAnswers.length === 0) this.#otherAnswers.delete(ip);
    else this.#otherAnswers.set(ip, new Set(otherAnswers.map(({ mac }) => mac)));
    return otherAnswers.filter(({ mac }) => before.has(mac));
  }

  #settle(ip: string, result: CheckResult): WireCommand[] {
    const before = this.#results.get(ip);
    this.#results.set(ip, result);
    const isChanged = !isSameResult(before, result);
    const isInstead = result.seen === "wrong";
    const isNewProblem = isChanged && isFailure(result);
    return [
      ...(isChanged ? [{ kind: "found", ip, result, before } as const] : []),
      ...result.otherAnswers.map(
        (answer) => ({ kind: "other-answer", ip, answer, isInstead, isNewProblem }) as const,
      ),
    ];
  }

  #checkAgain(ip: string, nowMs: number): WireCommand[] {
    this.#doubted.add(ip);
    this.#requests.add(ip, "doubted", nowMs);
    return [];
  }

  #whereAnnounced(ip: string): string[] {
    const users = this.assignments.servicesWith(ip);
    const names = this.#interfaces[familyOfText(ip)];
    return names.filter((name) =>
      users.some(({ interfaces }) => interfaces === undefined || interfaces.has(name)),
    );
  }

  #wake(nowMs: number): WireCommand[] {
    const next = this.#requests.next(nowMs, this.#period(nowMs));
    const askMs = next === undefined ? Number.POSITIVE_INFINITY : this.#whenAsked(next, nowMs);
    const atMs = Math.min(this.#open.nextMs(), askMs);
    if (atMs >= this.#wakeMs) return [];
    this.#wakeMs = atMs;
    return [{ kind: "set-timer", ms: Math.max(1, Math.ceil(atMs - nowMs)) }];
  }

  #whenAsked({ dueMs }: { readonly dueMs: number }, nowMs: number): number {
    return Math.max(dueMs, nowMs + this.#pace.waitMs(nowMs));
  }
}

function isSameService(a: OwnedService, b: OwnedService): boolean {
  const text = ({ ips, owner, interfaces }: OwnedService): string =>
    JSON.stringify([owner, ips.map(formatAddress), interfaces && [...interfaces]]);
  return text(a) === text(b);
}

/** Requests of all speakers together without changes: 20 a second. */
const togetherPerMs = 20 / 1000;
/** The shortest time between two checks of an address. With few addresses a problem shows within five seconds. */
const shortestPeriodMs = 2000;
/** Checks are slow after all was well for so long. */
const restAfterMs = 30_000;

/** Milliseconds between two checks of an address, by the number of addresses in the cluster. It is longer at rest. */
export function periodMs(addresses: number): number {
  return Math.max(shortestPeriodMs, addresses / togetherPerMs);
}
