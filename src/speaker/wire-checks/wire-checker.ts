/**
 * The wire check and the conflict watch with the parts that carry out their commands: sockets, timers, events,
 * conditions.
 */

import { defaultHeartbeatMs } from "../../protocols/ring/index.ts";
import type { Config } from "../../model/config/index.ts";
import {
  formatAddress,
  type IpAddress,
  type MacAddress,
  parseAddress,
  type Prefix,
} from "../../protocols/ip/index.ts";
import type { Node, ObjectReference } from "../../model/kube/index.ts";
import { isNotReady } from "../../announce/election/index.ts";
import {
  type AnsweringAbility,
  type AskingInterface,
  canAnswerNow,
  canAsk,
  type InterfacePlan,
  type Sighting,
} from "../../protocols/layer2/index.ts";
import { holds, monotonicMs, NamedTimers, SharedTimer } from "../../platform/process/index.ts";
import type { WireMetrics } from "./metrics.ts";
import {
  type ConflictChange,
  type CheckResult,
  isFailure,
  periodMs,
  type OwnedService,
  WireCheck,
  type WireCommand,
  type WireCondition,
  type WireEvent,
} from "../../announce/wire-checks/index.ts";
import { type ConditionWriter, noConflict } from "./condition-writer.ts";
import { ConflictWatch } from "./conflict-watch.ts";
import { KnownMacs } from "../lan/known-macs.ts";
import { NodeAddresses } from "./node-addresses.ts";
import { OutsideOwners } from "./outside-owners.ts";
import { SetupConflicts } from "./setup-conflicts.ts";
import type { ProtocolCommand } from "../../announce/announcing/index.ts";
import { watchedRanges } from "../lan/watched-ranges.ts";
import type { Layer2Offer } from "../layer2/index.ts";
import { notCheckedYet, portChecksOff, WireConditions } from "./wire-conditions.ts";
import { conflictEvent, conflictOverEvent, resultEvent } from "./wire-events.ts";
import { WireSockets, type WireSocketsOptions } from "../lan/wire-sockets.ts";
import type {
  AddressCheckStatus,
  HeardMac,
  OwnerCheck,
  WireResults,
} from "../../model/speaker-api/index.ts";
import {
  type Problem,
  type Report,
  Reporter,
  type ReportOutputs,
  wireEventLimit,
} from "../core/reporter.ts";
import type { SpeakerChange } from "../core/speaker-observer.ts";
import type { GossipReach } from "../ring/index.ts";

export interface WireCheckerOptions extends ReportOutputs {
  readonly metrics: WireMetrics;
  /** With a ring, gossip shows which speakers can ask. Without it, every ready node counts as having one. */
  readonly hasRing: boolean;
  /** Default: all speakers that are alive count as reachable. */
  readonly reach?: () => GossipReach;
  /** Absent without status objects (v0.9.5). */
  readonly conditions: Pick<ConditionWriter, "set" | "forget" | "readEarlier" | "stop"> | undefined;
  /** What this speaker answers for an absent one. It does not receive its own frames. */
  readonly proxyAnswers?: Layer2Offer["proxy"]["answersFor"];
  /** Default: a packet socket of the kernel. */
  readonly openSocket?: WireSocketsOptions["openSocket"];
}

type Unstamped<E> = E extends WireEvent ? Omit<E, "nowMs"> : never;
type OwnerChanged = Extract<ProtocolCommand, { kind: "owner-changed" }>;

/** Limit of the addresses in `/status`, and of those with a problem in metrics. Addresses with a problem come first. */
const maxShown = 1000;

export class WireChecker {
  readonly #options: WireCheckerOptions;
  readonly #check: WireCheck;
  readonly #nodes = new NodeAddresses();
  readonly #conflicts: ConflictWatch;
  readonly #setup: SetupConflicts;
  readonly #conditions: WireConditions;
  readonly #sockets: WireSockets;
  readonly #reporter: Reporter;
  readonly #outside: OutsideOwners;
  readonly #objects = new Map<string, ObjectReference>();
  readonly #readyNodes = new Set<string>();
  /** Services that had an owner when this speaker started, by the condition that was not written for them yet. */
  readonly #initial = { Seen: new Set<string>(), Reached: new Set<string>() };
  #hasPassed = false;
  #isLegacy = false;
  /** Undefined: port checks are off. */
  #onResult: ((service: string) => void) | undefined;
  #writeReached: ((service: string) => void) | undefined;
  readonly #timers = new NamedTimers<"check">(() => this.#step({ kind: "timer" }));
  readonly #restingTimer = new SharedTimer(() => this.#step({ kind: "timer" }));
  readonly #macs = new KnownMacs();

  constructor(options: WireCheckerOptions) {
    const { nodeName, logger, metrics, openSocket } = options;
    this.#options = options;
    this.#check = new WireCheck(nodeName, holds);
    this.#reporter = new Reporter(options, { limit: wireEventLimit });
    this.#outside = new OutsideOwners(this.#check, (service, report) => {
      const object = this.#objects.get(service);
      if (object !== undefined) this.#reporter.report({ ...report, object });
    });
    this.#setup = new SetupConflicts(nodeName, this.#nodes);
    this.#conflicts = this.#watchConflicts();
    this.#conditions = new WireConditions({
      self: nodeName,
      check: this.#check,
      setup: this.#setup,
      conflicts: this.#conflicts,
      isLegacy: () => this.#isLegacy,
    });
    this.#sockets = new WireSockets({
      logger,
      onSighting: (sighting, on) => this.#takeSighting(sighting, on),
      onFlood: (_, frames) => metrics.dropped.inc(frames, { reason: "too-many" }),
      onUnsent: (ip, on) => this.#step({ kind: "unsent", ip, on }),
      ...(openSocket !== undefined && { openSocket }),
    });
  }

  on(change: SpeakerChange): void {
    if (change.kind === "owner-changed") this.ownerChanged(change);
    if (change.kind === "node") this.setNode(change.name, change.node);
    if (change.kind === "interfaces") this.setInterfaces(change.plan);
    if (change.kind === "config-accepted") this.setConfig(change.config);
    if (change.kind === "passed-all") this.passedAll();
    if (change.kind !== "members") return;
    this.setMemberMacs(change.macs);
    this.setSpeakers(change.speakers, change.abilities);
    for (const owned of this.#check.assignments.ownedServices())
      if (this.#conditions.isAnnouncedOutdated(owned)) this.#reportSeen(owned);
  }

  setInterfaces(plan: InterfacePlan): void {
    const { asking } = plan;
    this.#macs.setInterfaces(plan);
    this.#sockets.setInterfaces(asking);
    const named = (family: 4 | 6) =>
      asking.filter((on) => canAsk(on, family)).map(({ name }) => name);
    this.#step({ kind: "interfaces", names: { 4: named(4), 6: named(6) } });
    if (this.#setup.setInterfaces(plan)) this.#checkSetup(this.#check.assignments.ownedServices());
  }

  setConfig(config: Config): void {
    this.#sockets.setRanges(watchedRanges(config));
    this.#conflicts.setConfig(config);
    this.#isLegacy = config.generation === "legacy";
  }

  /** Takes the metallb-ts speakers that are alive, and what the interfaces of each can answer. Default: unknown. */
  setSpeakers(
    names: ReadonlySet<string>,
    abilities: ReadonlyMap<string, AnsweringAbility> = new Map(),
  ): void {
    const subnets = new Map(
      [...abilities].map(([name, ability]) => [name, subnetsThatAnswer(ability)]),
    );
    this.#step({ kind: "speakers", names, subnets, abilities });
    this.#outside.review();
    this.#conflicts.setSpeakers(names);
  }

  /**
   * Takes the MAC addresses as in `KnownMacs`. They show that an answer comes from the node that publishes them, and
   * from no other.
   */
  setMemberMacs(macs: ReadonlyMap<MacAddress, string>): void {
    this.#macs.setMembers(macs);
    this.#step({ kind: "macs", macs });
  }

  setNode(name: string, node: Node | undefined): void {
    const addresses = (node?.status?.addresses ?? [])
      .filter(({ type }) => type === "InternalIP")
      .flatMap(({ address }) => parseAddress(address) ?? []);
    this.#step({ kind: "node", name, addresses });
    for (const ip of this.#nodes.set(name, node)) {
      this.#checkSetup(this.#check.assignments.servicesWith(formatAddress(ip)));
    }
    if (this.#options.hasRing) return;
    if (node === undefined || isNotReady(node)) this.#readyNodes.delete(name);
    else this.#readyNodes.add(name);
    this.setSpeakers(new Set([...this.#readyNodes, this.#options.nodeName]));
  }

  /** Takes a Service that has another owner, other addresses, or no owner any more. */
  ownerChanged(change: OwnerChanged): void {
    const { service, owned } = change;
    const before = this.#check.assignments.ownedService(service);
    const hadConflict = before !== undefined && this.#conditions.conflictOf(before) !== undefined;
    const isRenewed = this.#removeNamesake(change);
    this.#takeOwner(change);
    const isSame = isAboutSame(before, owned);
    if (!isSame) this.#options.conditions?.forget(service);
    if (isRenewed) this.#resetConditions(service);
    for (const ip of ipsOf(before, owned)) this.#followOwner(ip);
    if (owned === undefined) this.#forgetReports(service);
    else this.#reviewReports(owned, before);
    // The owner's status object remains, with the conflicts of the addresses that the Service had before.
    if (hadConflict && (!isSame || isRenewed)) this.#reportConflictsOf(owned);
  }

  /** After a new list, the deletion of a Service and the creation of its namesake are one change. Returns whether this is one. */
  #removeNamesake({ service, object }: OwnerChanged): boolean {
    const before = this.#check.assignments.ownedService(service);
    if (!before || !object || this.#objects.get(service)?.uid === object.uid) return false;
    this.#step({ kind: "no-owner", service });
    for (const ip of before.ips) this.#followOwner(ip);
    this.#forgetReports(service);
    return true;
  }

  /** The owner keeps its status object, which names the Service and not its uid. */
  #resetConditions(service: string): void {
    const { owner } = this.checkedHere(service) ?? {};
    if (owner === undefined) return;
    for (const condition of notCheckedYet) this.#options.conditions?.set(service, owner, condition);
  }

  #reviewReports(owned: OwnedService, before: OwnedService | undefined): void {
    if (before?.standing !== owned.standing) this.#reportSeen(owned);
    this.#checkSetup([owned]);
    this.#outside.review([owned.service]);
  }

  #forgetReports(service: string): void {
    this.#reporter.set(service, []);
    this.#outside.forget(service);
    this.#conditions.forget(service);
  }

  #takeOwner({ service, owned, object }: OwnerChanged): void {
    if (owned === undefined || object === undefined) {
      this.#objects.delete(service);
      this.#step({ kind: "no-owner", service });
    } else {
      this.#objects.set(service, object);
      this.#step({ kind: "owner-changed", owned });
    }
    for (const initial of Object.values(this.#initial)) {
      if (owned === undefined || this.#hasPassed) initial.delete(service);
      else initial.add(service);
    }
  }

  /**
   * To be called when all that this node announces is known. Conditions from an earlier run are then compared with it.
   * Repeated calls have no effect.
   */
  passedAll(): void {
    if (this.#hasPassed) return;
    this.#hasPassed = true;
    this.#options.conditions?.readEarlier(this.#options.nodeName);
  }

  /** Returns the conditions for the first status of a Service, as `WireConditions.first`. */
  firstConditions(service: string): readonly WireCondition[] {
    return this.#conditions.first(service);
  }

  /** For the port check, which then writes the condition `Reached`: there is a new result for an address of the Service. */
  followResults(onResult: (service: string) => void, writeAgain?: (service: string) => void): void {
    this.#onResult = onResult;
    this.#writeReached = writeAgain;
  }

  /**
   * Status objects are deleted with the pod of their speaker, while its node keeps the addresses. The next speaker there
   * creates them without the results, which have not changed.
   */
  speakerJoined(node: string): void {
    for (const { service, owner } of this.#check.assignments.ownedServices()) {
      const owned = owner === node ? this.checkedHere(service) : undefined;
      if (owned === undefined) continue;
      this.#reportSeen(owned);
      this.#writeReached?.(service);
    }
  }

  /** The Service with its owner, if this speaker checks it. */
  checkedHere(service: string): OwnedService | undefined {
    const { assignments } = this.#check;
    const isHere = assignments.askerOf(service) === this.#options.nodeName;
    return isHere ? assignments.ownedService(service) : undefined;
  }

  resultOf(ip: string): CheckResult | undefined {
    return this.#check.resultOf(ip);
  }

  macOn(node: string, on: string): MacAddress | undefined {
    return this.#macs.macOn(node, on);
  }

  /** Writes the result of port checks beside the other conditions of the Service. */
  setReached(service: string, condition: WireCondition): void {
    const owned = this.checkedHere(service);
    const priority = this.#initial.Reached.delete(service) ? "initial" : "change";
    if (owned !== undefined)
      this.#options.conditions?.set(service, owned.owner, condition, priority);
  }

  /** The data for `/wire` and `/status`. */
  show(): WireResults {
    const { nodeName: node } = this.#options;
    const { assignments } = this.#check;
    const owned = [...assignments.ownedBy(node)].filter(([ip]) => !assignments.isCheckedHere(ip));
    const checks = [...this.#check.show()].sort(
      (a, b) => Number(isFailure(b)) - Number(isFailure(a)),
    );
    const servicesWith = (ip: string): string[] =>
      assignments.servicesWith(ip).map(({ service }) => service);
    const setupConflicts = [...assignments.ownedServices()].flatMap((service) =>
      this.#setup
        .of(service)
        .map(({ reason, message }) => ({ service: service.service, reason, message })),
    );
    return {
      node,
      seen: this.#check.counts(),
      checks: checks.slice(0, maxShown).map((check): AddressCheckStatus => {
        const { ip, owners, seen, why, subnet } = check;
        const answers = heard(check.answers);
        const otherAnswers = heard(check.otherAnswers);
        const services = isFailure(check) ? servicesWith(ip) : undefined;
        const about = {
          ip,
          owners,
          seen,
          why,
          subnet,
          fix: why === "outside" ? this.#outsideFixOf(ip) : undefined,
        };
        return { ...about, answers, otherAnswers, strangers: otherAnswers, services };
      }),
      askedByOthers: owned.slice(0, maxShown).map(([ip, asker]) => ({ ip, asker })),
      conflicts: this.#conflicts.show().map(({ ip, mac, on, kind, cause }) => {
        return { ip, mac, on, kind, cause, services: servicesWith(ip) };
      }),
      setupConflicts: setupConflicts.slice(0, maxShown),
    };
  }

  /** Leaves out Services whose owner was not checked yet. */
  ownerChecks(): readonly OwnerCheck[] {
    return [...this.#check.assignments.ownedServices()].flatMap((owned) => {
      const seen = this.#conditions.seenOf(owned);
      if (seen === undefined) return [];
      const { service, owner } = owned;
      return { service, owner, ...(seen.status === "False" && { problem: seen.message }) };
    });
  }

  showMetrics(): void {
    const { seen, failing, conflicts } = this.#options.metrics;
    for (const [word, count] of Object.entries(this.#check.counts()))
      seen.set(count, { seen: word });
    failing.reset();
    let room = maxShown;
    for (const [ip, word] of this.#check.failures()) {
      if (room-- === 0) break;
      failing.set(1, { ip, seen: word });
    }
    conflicts.reset();
    const known = this.#conflicts.conflicts;
    for (const { ip } of known.reported()) {
      conflicts.set([...known.reportedFor(ip)].length, { ip });
    }
  }

  close(): void {
    this.#timers.cancelAll();
    this.#restingTimer.cancel();
    this.#conflicts.close();
    this.#sockets.close();
    this.#options.conditions?.stop();
  }

  #step(event: Unstamped<WireEvent>): void {
    const stamped = { ...event, nowMs: monotonicMs() } as WireEvent;
    for (const command of this.#check.step(stamped)) this.#run(command);
  }

  #ask(ip: IpAddress): void {
    const count = this.#sockets.ask(ip);
    this.#options.metrics.requests.inc(count, { protocol: ip.family === 4 ? "arp" : "ndp" });
    for (const { on, mac } of this.#options.proxyAnswers?.(ip) ?? []) {
      queueMicrotask(() => this.#step({ kind: "answer", ip, on, mac }));
    }
  }

  #run(command: WireCommand): void {
    switch (command.kind) {
      case "ask":
        this.#ask(command.ip);
        return;
      case "set-timer":
        // A shared timer may run one heartbeat early.
        if (this.#check.isResting(monotonicMs()))
          this.#restingTimer.set(command.ms + defaultHeartbeatMs);
        else this.#timers.set("check", command.ms);
        return;
      case "found":
        this.#found(command.ip, command.result, command.before);
        return;
      default: {
        const { ip, answer, isInstead, isNewProblem } = command;
        const kind = isInstead ? "instead" : "answers";
        this.#conflicts.addUse({ ip, ...answer, kind, confirmed: isNewProblem ? "anew" : "twice" });
      }
    }
  }

  #takeSighting({ ip, mac, kind }: Sighting, { name: on }: AskingInterface): void {
    // Own frames may come back on any interface.
    if (this.#macs.isOwn(mac)) {
      if (this.#setup.ownFrameReceived(mac, on))
        this.#checkSetup(this.#check.assignments.ownedServices());
      return;
    }
    if (kind === "answers" || kind === "claims") this.#step({ kind: "answer", ip, on, mac });
    if (kind === "answers") {
      this.#conflicts.addAnswer(ip, mac);
      this.#macs.heard(mac, on);
    } else this.#step({ kind: "use", ip, mac });
    const text = formatAddress(ip);
    if (!this.isOwn(text)) return;
    this.#options.metrics.claims.inc(1, { kind });
    this.#conflicts.addUse({ ip: text, mac, on, kind, confirmed: "no" });
  }

  #watchConflicts(): ConflictWatch {
    const { metrics, reach } = this.#options;
    const { assignments } = this.#check;
    return new ConflictWatch({
      metrics,
      reach,
      nodes: this.#nodes,
      ask: (ip) => this.#ask(ip),
      nodeWith: (mac) => this.#macs.nodeWith(mac) ?? this.#check.nodeWith(mac),
      isMember: (mac) => this.#macs.memberWith(mac) !== undefined,
      isUsed: (ip) => assignments.servicesWith(ip).length > 0,
      periodMs: () => periodMs(assignments.addressCount),
      onChange: (change) => this.#reportConflict(change),
    });
  }

  #reportConflict({ kind, conflict }: ConflictChange): void {
    const { ip, mac } = conflict;
    const users = this.#check.assignments.servicesWith(ip);
    if (kind === "over") this.#reportOn(ip, conflictOverEvent(conflict));
    else {
      const cause = this.#conflicts.causeOf(conflict);
      const nodes = {
        owners: this.#ownersOf(ip),
        node: this.#conflicts.nodeWith(mac),
        self: this.#options.nodeName,
      };
      this.#reportOn(ip, conflictEvent(conflict, { ...nodes, fix: cause.fix }));
      // The cause is known only now, and belongs into the condition too.
      if (cause.isFound) users.forEach((owned) => this.#reportSeen(owned));
    }
    for (const owned of users) this.#reportConflictsOf(owned);
  }

  #found(ip: string, result: CheckResult, before: CheckResult | undefined): void {
    const isOutside = result.why === "outside";
    // `OutsideOwners` reports the end of that failure.
    const wasFailure = before !== undefined && isFailure(before) && before.why !== "outside";
    if (wasFailure || isFailure(result)) this.#reportResult(ip, result);
    for (const owned of this.#check.assignments.servicesWith(ip)) {
      if (isOutside) this.#outside.reported(owned, ip);
      else this.#outside.review([owned.service]);
      this.#reportSeen(owned);
      this.#onResult?.(owned.service);
    }
  }

  #reportResult(ip: string, result: CheckResult): void {
    const { nodeName, logger } = this.#options;
    const { seen, answers, otherAnswers, why } = result;
    const owners = this.#ownersOf(ip);
    const macs = [...answers, ...otherAnswers].map(({ mac }) => mac);
    const fields = { event: "wireCheck", ip, owners, seen, macs, ...(why && { why }) };
    const msg = "asked on the wire for an address that another node announces";
    logger[isFailure(result) ? "warn" : "info"]({ ...fields, msg });
    const outsideFix = why === "outside" ? this.#outsideFixOf(ip) : undefined;
    const event = resultEvent(ip, owners, { ...result, outsideFix }, nodeName);
    if (event !== undefined) this.#reportOn(ip, event);
  }

  #reportOn(ip: string, report: Report): void {
    const users = this.#check.assignments.servicesWith(ip);
    const object = users.flatMap(({ service }) => this.#objects.get(service) ?? []);
    this.#reporter.report({ ...report, object });
  }

  #outsideFixOf(ip: string): string | undefined {
    const [owned] = this.#check.assignments.servicesWith(ip);
    return owned && this.#conditions.outsideFixOf(owned);
  }

  #checkSetup(ownedServices: Iterable<OwnedService>): void {
    for (const owned of ownedServices) {
      const { service } = owned;
      const object = this.#objects.get(service) ?? [];
      const messages = this.#setup.of(owned).map(({ message }) => message);
      // After any change all conflicts of the Service are reported again, so its newest events are complete.
      const common = {
        object,
        identity: messages.join(),
        log: { event: "addressConflict", service },
      };
      const problems = messages.map((message): Problem => ({
        ...common,
        type: "Warning",
        reason: "AddressConflict",
        message,
      }));
      if (this.#reporter.set(service, problems)) this.#reportConflictsOf(owned);
    }
  }

  #reportSeen(owned: OwnedService | undefined): void {
    const seen = owned && this.#conditions.seenOf(owned);
    if (owned === undefined || seen === undefined) return;
    const { service, owner } = owned;
    const priority = this.#initial.Seen.delete(service) ? "initial" : "change";
    for (const condition of [this.#conditions.announcedOf(owned), seen]) {
      this.#options.conditions?.set(service, owner, condition, priority);
    }
    // An earlier run or another speaker may have left a result, which no check will ever correct.
    if (this.#onResult === undefined) this.setReached(service, portChecksOff);
  }

  /**
   * Only the owner writes this condition. The speaker that checks the address reports conflicts in the condition
   * `Seen`.
   */
  #reportConflictsOf(owned: OwnedService | undefined): void {
    const { conditions, nodeName } = this.#options;
    if (owned?.owner !== nodeName) return;
    conditions?.set(owned.service, nodeName, this.#conditions.conflictOf(owned) ?? noConflict);
  }

  #followOwner(ip: IpAddress): void {
    const text = formatAddress(ip);
    const isOwn = this.isOwn(text);
    const { conflicts } = this.#conflicts;
    if (isOwn) conflicts.owned(text, monotonicMs());
    else conflicts.notOwned(text);
    if (!isOwn && !this.#check.assignments.isCheckedHere(text)) conflicts.forget(text);
  }

  /** Whether this node owns the address. */
  isOwn(ip: string): boolean {
    return this.#ownersOf(ip).includes(this.#options.nodeName);
  }

  #ownersOf(ip: string): string[] {
    return [...new Set(this.#check.assignments.servicesWith(ip).map(({ owner }) => owner))];
  }
}

function subnetsThatAnswer({ interfaces }: AnsweringAbility): Prefix[] {
  return [...interfaces.values()].flatMap((nic) => (canAnswerNow(nic) ? nic.subnets : []));
}

function isAboutSame(a: OwnedService | undefined, b: OwnedService | undefined): boolean {
  const text = (service: OwnedService): string =>
    [service.owner, ...service.ips.map(formatAddress)].join();
  return a !== undefined && b !== undefined && text(a) === text(b);
}

function ipsOf(...ownedServices: readonly (OwnedService | undefined)[]): IpAddress[] {
  return ownedServices.flatMap((owned) => [...(owned?.ips ?? [])]);
}

function heard(answers: readonly HeardMac[]): HeardMac[] {
  return answers.map(({ mac, on }) => ({ mac, on }));
}
