/**
 * Decides which Services have a detour, and what the table of each family contains (NODE-7). It changes only what this node
 * does itself, so it needs neither a majority nor the API server.
 */
import { type Family, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import {
  type Detour,
  detourElements,
  detourRules,
  detourTable,
  WantedTable,
} from "../../protocols/netfilter/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";
import type { ClusterServices } from "../announcing/index.ts";
import { detoursOf, podsOnSilentNodes, silentPods } from "./detour-pods.ts";

export type DetourEvent =
  | { readonly kind: "node-checked"; readonly node: string; readonly isSilent: boolean }
  /** `service`: its object or its endpoints have changed. `timer`: no pod of the Service on a silent node has served for a while. */
  | { readonly kind: "service" | "timer"; readonly key: string }
  /** The next Services that wait are to be decided. */
  | { readonly kind: "turn" }
  /** The kernel has these tables, or has refused them. */
  | { readonly kind: "written"; readonly tables: readonly (WantedTable | undefined)[] }
  | { readonly kind: "failed"; readonly family: Family; readonly problem: ProblemWithFix };

export type DetourCommand =
  /** `start-timer` keeps a timer that is running. */
  | { readonly kind: "start-timer"; readonly key: string; readonly ms: number }
  | { readonly kind: "cancel-timer"; readonly key: string }
  | { readonly kind: "write" }
  /** The Services that silent nodes affect have their detours. */
  | { readonly kind: "report"; readonly silent: readonly string[]; readonly services: number };

/** kube-proxy follows the endpoints within a second. After an outage of the API server its watch may pause for a minute. */
const kubeProxyMs = 60_000;
/** At the end kube-proxy gives a sticky client a pod of its own choice. The sooner, the less of a session is lost by that. */
const stickyMs = 2000;
/** Heartbeats must not wait for thousands of Services. */
const servicesPerTurn = 100;

const wayOf = (address: IpAddress, pod: IpAddress): string =>
  `${formatAddress(address)} ${formatAddress(pod)}`;

export class DetourPlan {
  readonly #services: ClusterServices;
  readonly #tableName: string;
  readonly #silent = new Set<string>();
  /** They exist only while there are detours, so that a node's firewall is as its administrator wrote it. */
  readonly #tables = new Map<Family, WantedTable>();
  /** The kernel loads modules for the first rule, which takes time. And `doctor` is to know of a refusal before a node dies. */
  readonly #trials = new Map<Family, WantedTable>();
  /** For each family with an address: why it can have no detours. */
  readonly #failures = new Map<Family, ProblemWithFix | undefined>();
  readonly #podCounts = new Set<number>();
  readonly #detoured = new Set<string>();
  /** The Services to decide, and whether the reason is a node that has fallen silent. */
  readonly #waiting = new Map<string, boolean>();
  #isReportDue = false;

  constructor(services: ClusterServices, tableName: string) {
    this.#services = services;
    this.#tableName = tableName;
  }

  /** Why this node makes no detours. */
  get failure(): ProblemWithFix | undefined {
    return this.#failures.values().find(Boolean);
  }

  get detouredServices(): number {
    return this.#detoured.size;
  }

  get needsTurn(): boolean {
    return this.#waiting.size > 0;
  }

  tableOf(family: Family): WantedTable | undefined {
    if (this.#failures.get(family)) return undefined;
    return this.#tables.get(family) ?? this.#trials.get(family);
  }

  /**
   * Whether a connection to this address that went to this pod would now have a detour. If it was never answered, the kernel is
   * to forget it: each further try of its client would take the same way.
   */
  avoidedWays(): (address: IpAddress, pod: IpAddress) => boolean {
    const ways = this.#detoured.values().flatMap((key) => {
      const pods = silentPods(this.#services.slicesOf(key), this.#silent);
      return (this.#services.get(key)?.ips ?? []).flatMap((ip) =>
        pods.map((pod) => wayOf(ip, pod)),
      );
    });
    const all = new Set(ways);
    return (address, pod) => all.has(wayOf(address, pod));
  }

  get detouredAddresses(): IpAddress[] {
    return [...this.#detoured].flatMap((key) => this.#services.get(key)?.ips ?? []);
  }

  handle(event: DetourEvent): DetourCommand[] {
    if (event.kind === "turn") return [...this.#decideNext(), { kind: "write" }];
    if (event.kind === "written")
      return [...this.#endTrials(event.tables), ...this.#report(event.tables)];
    if (event.kind === "node-checked") this.#setSilent(event.node, event.isSilent);
    else if (event.kind === "failed") {
      this.#failures.set(event.family, event.problem);
      for (const service of this.#detoured) this.#queue(service, false);
    } else if (event.kind === "timer") {
      this.#setDetours(event.key, []);
      return [{ kind: "write" }];
    } else if (this.#silent.size > 0) this.#queue(event.key, false);
    return event.kind === "service" ? this.#tryFamilies(event.key) : [];
  }

  #setSilent(node: string, isSilent: boolean): void {
    if (this.#silent.has(node) === isSilent) return;
    if (isSilent) this.#silent.add(node);
    else this.#silent.delete(node);
    this.#isReportDue ||= isSilent;
    for (const service of isSilent ? this.#services.keys() : this.#detoured)
      this.#queue(service, isSilent);
  }

  #queue(service: string, hasFallenSilent: boolean): void {
    if (hasFallenSilent || !this.#waiting.has(service)) this.#waiting.set(service, hasFallenSilent);
  }

  *#decideNext(): Generator<DetourCommand> {
    for (const [key, hasFallenSilent] of this.#waiting.entries().take(servicesPerTurn)) {
      this.#waiting.delete(key);
      yield* this.#decide(key, hasFallenSilent);
    }
  }

  *#decide(key: string, hasFallenSilent: boolean): Generator<DetourCommand> {
    const known = this.#services.get(key);
    const slices = this.#services.slicesOf(key);
    const pods = podsOnSilentNodes(slices, this.#silent);
    // Another speaker may have marked the pods a moment ago, and kube-proxy has yet to follow.
    const begins = pods === "serving" || (pods === "not-serving" && hasFallenSilent);
    const goesOn = this.#detoured.has(key) && this.#silent.size > 0;
    const detours = known && (begins || goesOn) ? detoursOf(known, slices, this.#silent) : [];
    if (begins || detours.length === 0) yield { kind: "cancel-timer", key };
    if (pods !== "serving" && detours.length > 0)
      yield { kind: "start-timer", key, ms: known!.view.hasAffinity ? stickyMs : kubeProxyMs };
    this.#setDetours(key, detours);
  }

  #setDetours(service: string, wanted: readonly Detour[]): void {
    const detours = wanted.filter(({ ip }) => !this.#failures.get(ip.family));
    for (const { ip, pods } of detours) {
      if (this.#tables.has(ip.family) && this.#podCounts.has(pods.length)) continue;
      if (!this.#tables.has(ip.family)) this.#tables.set(ip.family, this.#newTable(ip.family));
      this.#podCounts.add(pods.length);
      for (const [family, table] of this.#tables)
        table.setRules(detourRules(family, this.#podCounts));
    }
    for (const [family, table] of this.#tables) {
      const own = detours.filter(({ ip }) => ip.family === family);
      for (const [set, elements] of Object.entries(detourElements(own)))
        table.setElementsOf(service, set, elements);
    }
    if (detours.length > 0) this.#detoured.add(service);
    else this.#detoured.delete(service);
    if (this.#detoured.size > 0) return;
    this.#tables.clear();
    this.#podCounts.clear();
  }

  /** It takes the place of a trial that is under way. */
  #newTable(family: Family): WantedTable {
    this.#trials.delete(family);
    return new WantedTable(detourTable(family, this.#tableName));
  }

  #tryFamilies(service: string): DetourCommand[] {
    const ips = this.#services.get(service)?.ips ?? [];
    const untried = ips.filter(({ family }) => !this.#failures.has(family));
    for (const { family } of untried) {
      const table = this.#newTable(family);
      table.setRules(detourRules(family, [1]));
      this.#trials.set(family, table);
      this.#failures.set(family, undefined);
    }
    return untried.length > 0 ? [{ kind: "write" }] : [];
  }

  #endTrials(written: readonly (WantedTable | undefined)[]): DetourCommand[] {
    const ended = [...this.#trials].filter(([, table]) => written.includes(table));
    for (const [family] of ended) this.#trials.delete(family);
    return ended.length > 0 ? [{ kind: "write" }] : [];
  }

  /** A trial that ends says nothing about the table that has taken its place. */
  #report(written: readonly (WantedTable | undefined)[]): DetourCommand[] {
    const isWritten = this.#tables.keys().every((family) => written.includes(this.tableOf(family)));
    if (this.needsTurn || !isWritten || !this.#isReportDue) return [];
    this.#isReportDue = false;
    const services = this.#detoured.size;
    return services > 0 ? [{ kind: "report", silent: [...this.#silent], services }] : [];
  }
}
