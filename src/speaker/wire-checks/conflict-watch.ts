/** Collects uses of addresses by other machines, looks for the cause of each conflict, and then reports it. */

import type { Config } from "../../model/config/index.ts";
import {
  formatAddress,
  type IpAddress,
  type MacAddress,
  parseAddress,
} from "../../protocols/ip/index.ts";
import { monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { WireMetrics } from "./metrics.ts";
import {
  type ForeignUse,
  type Conflict,
  type ConflictChange,
  Conflicts,
  identityFreshMs,
  IdentityRequests,
  identityWindowMs,
} from "../../announce/wire-checks/index.ts";
import { type ConflictCause, causeOf } from "./conflict-cause.ts";
import { freeAddresses } from "./free-addresses.ts";
import type { NodeAddresses } from "./node-addresses.ts";
import type { GossipReach } from "../ring/index.ts";

/** Interval between checks of the known conflicts. */
const watchMs = 500;
const maxRemembered = 1000;
/**
 * For at most this many nodes it is checked whether they are the other machine, starting with those that are not in the
 * ring.
 */
const maxNodes = 20;

export interface ConflictWatchOptions {
  readonly metrics: Pick<WireMetrics, "dropped">;
  readonly nodes: Pick<NodeAddresses, "at" | "internal">;
  /** Sends a request for the address on every interface. */
  readonly ask: (ip: IpAddress) => void;
  /** The node with this MAC address, if it is known without a request. */
  readonly nodeWith: (mac: MacAddress) => string | undefined;
  /** Whether a metallb-ts speaker names the MAC address in the gossip. */
  readonly isMember: (mac: MacAddress) => boolean;
  readonly isUsed: (ip: string) => boolean;
  /** Absent without a ring: all speakers that are alive count as reachable. */
  readonly reach: (() => GossipReach) | undefined;
  /** Milliseconds between two checks of an address. */
  readonly periodMs: () => number;
  readonly onChange: (change: ConflictChange) => void;
}

export class ConflictWatch {
  readonly conflicts = new Conflicts();
  readonly #options: ConflictWatchOptions;
  readonly #identityRequests = new IdentityRequests();
  /** Address -> time of the last requests that identify its other user. */
  readonly #identityAskedMs = new Map<string, number>();
  /** MAC address -> node, from the answers to these requests. */
  readonly #identified = new Map<MacAddress, string>();
  /** Conflicts that are reported once these answers are in. */
  #waiting: ConflictChange[] = [];
  /** The cause is determined once, when the conflict is reported. */
  readonly #causes = new WeakMap<Conflict, ConflictCause>();
  #config: Config | undefined;
  #speakers: ReadonlySet<string> = new Set();
  readonly #timers = new NamedTimers<"watch">(() => this.#check());

  constructor(options: ConflictWatchOptions) {
    this.#options = options;
  }

  setConfig(config: Config): void {
    this.#config = config;
  }

  /** Sets the speakers that are alive. */
  setSpeakers(names: ReadonlySet<string>): void {
    this.#speakers = names;
  }

  close(): void {
    this.#timers.cancelAll();
  }

  addUse(use: Omit<ForeignUse, "nowMs" | "isMember">): void {
    const { metrics, isMember } = this.#options;
    const nowMs = monotonicMs();
    const { overflow } = this.conflicts;
    const isKnown = [...this.conflicts.reportedFor(use.ip)].some(({ mac }) => mac === use.mac);
    const changes = this.conflicts.addUse({ ...use, isMember: isMember(use.mac), nowMs });
    if (this.conflicts.overflow > overflow) metrics.dropped.inc(1, { reason: "too-many-claims" });
    // Answers from before a new conflict may be those of a machine with other settings.
    else if (use.confirmed === "anew") this.#identifySender(use.ip, nowMs, identityWindowMs);
    else if (!isKnown) this.#identifySender(use.ip, nowMs, identityFreshMs);
    this.#report(changes, nowMs);
    this.#scheduleCheck();
  }

  /** A machine answered for an address. */
  addAnswer(ip: IpAddress, mac: MacAddress): void {
    this.#identityRequests.addAnswer(formatAddress(ip), mac, monotonicMs());
  }

  /** Reported conflicts that are not over, with the cause if it is known. */
  show(): (Conflict & { readonly cause?: string })[] {
    return [...this.conflicts.reported()].map((conflict) => {
      const { isFound, fix } = this.causeOf(conflict);
      return isFound ? { ...conflict, cause: fix } : conflict;
    });
  }

  nodeWith(mac: MacAddress): string | undefined {
    return this.#options.nodeWith(mac) ?? this.#identified.get(mac);
  }

  /** The cause of a reported conflict. */
  causeOf(conflict: Conflict): ConflictCause {
    return this.#causes.get(conflict) ?? { fix: "", isFound: false };
  }

  #findCause({ ip, mac }: Conflict): ConflictCause {
    const { nodes } = this.#options;
    const free = this.#freeAddressesNear(ip);
    const alsoAnswers = free.filter((ip) => this.#identityRequests.isAnsweredBy(ip, mac) === true);
    const answersForAll = alsoAnswers.length === free.length;
    // A machine that answers for every address answers for nodes' addresses too, so its answer identifies no node.
    if (!answersForAll) this.#identify(mac);
    const node = this.nodeWith(mac);
    const own = [...nodes.internal()].filter((address) => address.node === node);
    return causeOf({
      ip,
      node,
      addresses: own.map((address) => formatAddress(address.ip)),
      reach: this.#reach(),
      nodeAddress: nodes.at(ip),
      alsoAnswers: alsoAnswers.map(formatAddress),
      answersForAll,
    });
  }

  #identify(mac: MacAddress): void {
    for (const { ip, node } of this.#options.nodes.internal()) {
      if (this.#identityRequests.isAnsweredBy(ip, mac) !== true) continue;
      if (this.#identified.size >= maxRemembered) this.#identified.clear();
      this.#identified.set(mac, node);
      return;
    }
  }

  #freeAddressesNear(text: string): readonly IpAddress[] {
    const { isUsed, nodes } = this.#options;
    const ip = parseAddress(text);
    const isTaken = (text: string): boolean => isUsed(text) || nodes.at(text) !== undefined;
    return ip === undefined ? [] : freeAddresses(ip, this.#config, isTaken);
  }

  #reach(): GossipReach {
    return (
      this.#options.reach?.() ?? {
        port: 0,
        members: this.#speakers,
        missing: [],
        unreadable: new Set(),
      }
    );
  }

  /** `maxAgeMs`: requests since then are not repeated. */
  #identifySender(ip: string, nowMs: number, maxAgeMs: number): void {
    const isFresh = nowMs - (this.#identityAskedMs.get(ip) ?? Number.NEGATIVE_INFINITY) < maxAgeMs;
    if (isFresh || !this.#identityRequests.canAsk(nowMs)) return;
    if (this.#identityAskedMs.size >= maxRemembered) this.#identityAskedMs.clear();
    this.#identityAskedMs.set(ip, nowMs);
    const wanted = [...this.#freeAddressesNear(ip), ...this.#unknownNodes()];
    for (const ip of this.#identityRequests.begin(wanted, nowMs, maxAgeMs)) this.#options.ask(ip);
  }

  #unknownNodes(): IpAddress[] {
    const reach = this.#reach();
    const missing = new Set(reach.missing);
    const unknown = [...this.#options.nodes.internal()].filter(
      ({ node }) => !reach.members.has(node),
    );
    // The speaker of a new node is not in the last list of pods.
    if (unknown.some(({ ip }) => !missing.has(formatAddress(ip)))) reach.listAgain?.();
    const isMissing = (ip: IpAddress): number => Number(missing.has(formatAddress(ip)));
    const inOrder = unknown.sort((a, b) => isMissing(b.ip) - isMissing(a.ip));
    return inOrder.slice(0, maxNodes).map(({ ip }) => ip);
  }

  #check(): void {
    const nowMs = monotonicMs();
    // A conflict may have ended while it waited.
    const waiting = this.#waiting.filter(({ conflict }) =>
      [...this.conflicts.reportedFor(conflict.ip)].includes(conflict),
    );
    this.#waiting = [];
    this.#report([...waiting, ...this.conflicts.tick(nowMs, this.#options.periodMs())], nowMs);
    this.#scheduleCheck();
  }

  #report(changes: readonly ConflictChange[], nowMs: number): void {
    for (const change of changes) {
      const askedMs = this.#identityAskedMs.get(change.conflict.ip) ?? Number.NEGATIVE_INFINITY;
      if (change.kind === "reported" && nowMs - askedMs < identityWindowMs)
        this.#waiting.push(change);
      else {
        if (change.kind === "reported")
          this.#causes.set(change.conflict, this.#findCause(change.conflict));
        this.#options.onChange(change);
      }
    }
  }

  #scheduleCheck(): void {
    if (this.conflicts.isWaiting || this.#waiting.length > 0) {
      this.#timers.setOnce("watch", watchMs);
    }
  }
}
