/**
 * Sends new connections past the pods of nodes that do not answer this one (NODE-7). It changes only what this node does
 * itself, so it needs neither a majority nor the API server.
 */
import type { Family } from "../../protocols/ip/index.ts";
import {
  type Detour,
  detourElements,
  detourRules,
  detourTable,
} from "../../protocols/netfilter/index.ts";
import type { Metric } from "../../platform/metrics/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { type NetfilterProblem, NftTable } from "../../platform/linux/index.ts";
import { type ClusterServices, tableName } from "../core/speaker-view.ts";
import { detoursOf, podsOnSilentNodes } from "./detour-plan.ts";

export interface DetourOptions {
  readonly services: ClusterServices;
  /** The number of Services with a detour. */
  readonly detoured: Metric;
  /** Called when the Services that a silent node affects have their detours, if there are any. */
  readonly onDetours: (silent: readonly string[], services: number) => void;
  readonly onFailure: (failure: NetfilterProblem) => void;
}

/** kube-proxy follows the endpoints within a second. After an outage of the API server its watch may pause for a minute. */
const kubeProxyMs = 60_000;
/** Heartbeats must not wait for thousands of Services. */
const servicesPerTurn = 100;

export class DetourTables {
  readonly #options: DetourOptions;
  readonly #silent = new Set<string>();
  /** They exist only while there are detours, so that a node's firewall is as its administrator wrote it. */
  readonly #tables = new Map<Family, NftTable>();
  /** For each family with an address: why it can have no detours. */
  readonly #failures = new Map<Family, NetfilterProblem | undefined>();
  readonly #podCounts = new Set<number>();
  readonly #detours = new Map<string, readonly Detour[]>();
  /** The Services to look at, and whether the reason is a node that has fallen silent. */
  readonly #waiting = new Map<string, boolean>();
  /** By Service: its detours end, as no pod on a silent node has served for a while. */
  readonly #endings = new NamedTimers((service) => {
    this.#write(service, []);
    void this.#commit();
  });
  #nextTurn: NodeJS.Immediate | undefined;
  #isToReport = false;

  constructor(options: DetourOptions) {
    this.#options = options;
    options.detoured.set(0);
  }

  /** Why this node makes no detours. */
  get failure(): NetfilterProblem | undefined {
    return this.#failures.values().find(Boolean);
  }

  setSilent(node: string, isSilent: boolean): void {
    if (this.#silent.has(node) === isSilent) return;
    if (isSilent) this.#silent.add(node);
    else this.#silent.delete(node);
    this.#isToReport ||= isSilent;
    const services = isSilent ? this.#options.services.keys() : this.#detours.keys();
    for (const service of services) this.#lookAt(service, isSilent);
  }

  serviceChanged(service: string): void {
    for (const { family } of this.#options.services.get(service)?.ips ?? []) this.#tryOnce(family);
    this.endpointsChanged(service);
  }

  endpointsChanged(service: string): void {
    if (this.#silent.size > 0) this.#lookAt(service, false);
  }

  close(): void {
    this.#silent.clear();
    this.#detours.clear();
    clearImmediate(this.#nextTurn);
    this.#endings.cancelAll();
    this.#removeTables();
  }

  #lookAt(service: string, hasFallenSilent: boolean): void {
    if (hasFallenSilent || !this.#waiting.has(service)) this.#waiting.set(service, hasFallenSilent);
    this.#nextTurn ??= setImmediate(() => this.#decideNext());
  }

  #decideNext(): void {
    for (const [service, hasFallenSilent] of this.#waiting.entries().take(servicesPerTurn)) {
      this.#waiting.delete(service);
      this.#decide(service, hasFallenSilent);
    }
    this.#nextTurn = this.#waiting.size > 0 ? setImmediate(() => this.#decideNext()) : undefined;
    void this.#commit().then(() => this.#report());
  }

  #report(): void {
    if (this.#nextTurn !== undefined || !this.#isToReport) return;
    this.#isToReport = false;
    if (this.#detours.size > 0) this.#options.onDetours([...this.#silent], this.#detours.size);
  }

  #decide(service: string, hasFallenSilent: boolean): void {
    const { services } = this.#options;
    const [known, slices] = [services.get(service), services.slicesOf(service)];
    const pods = podsOnSilentNodes(slices, this.#silent);
    // Another speaker may have marked the pods a moment ago, and kube-proxy has yet to follow.
    const begins = pods === "serving" || (pods === "not-serving" && hasFallenSilent);
    const goesOn = this.#detours.has(service) && this.#silent.size > 0;
    const detours = known && (begins || goesOn) ? detoursOf(known, slices, this.#silent) : [];
    if (begins || detours.length === 0) this.#endings.cancel(service);
    if (pods !== "serving" && detours.length > 0) this.#endings.setOnce(service, kubeProxyMs);
    this.#write(service, detours);
  }

  #write(service: string, wanted: readonly Detour[]): void {
    for (const detour of this.#detours.get(service) ?? []) {
      const table = this.#tables.get(detour.ip.family);
      for (const element of detourElements(detour)) table?.deleteElement("pods", element);
    }
    const detours = wanted.filter(
      ({ ip: { family } }) => !this.#failures.get(family) && !this.#tableOf(family).failure,
    );
    for (const detour of detours) {
      this.#addRuleFor(detour.pods.length);
      const table = this.#tableOf(detour.ip.family);
      for (const element of detourElements(detour)) table.setElement("pods", element);
    }
    if (detours.length > 0) this.#detours.set(service, detours);
    else this.#detours.delete(service);
    this.#options.detoured.set(this.#detours.size);
    if (this.#detours.size === 0) this.#removeTables();
  }

  async #commit(): Promise<void> {
    await Promise.all(this.#tables.values().map((table) => table.commit()));
  }

  #addRuleFor(pods: number): void {
    if (this.#podCounts.has(pods)) return;
    this.#podCounts.add(pods);
    this.#writeRules();
  }

  #removeTables(): void {
    for (const table of this.#tables.values()) table.close();
    this.#tables.clear();
    this.#podCounts.clear();
  }

  /** The kernel loads modules for the first rule, which takes time. And `doctor` is to know of a refusal before a node dies. */
  #tryOnce(family: Family): void {
    if (this.#failures.has(family)) return;
    this.#failures.set(family, undefined);
    const table = this.#open(family);
    table.setRules(detourRules(family, [1]));
    void table.commit();
    table.close();
  }

  #open(family: Family): NftTable {
    const { services, onFailure } = this.#options;
    return new NftTable(detourTable(family, tableName("detours", services)), (failure) => {
      if (this.#failures.get(family) !== undefined) return;
      this.#failures.set(family, failure);
      for (const service of this.#detours.keys()) this.#lookAt(service, false);
      onFailure(failure);
    });
  }

  #writeRules(): void {
    for (const [family, table] of this.#tables)
      table.setRules(detourRules(family, this.#podCounts));
  }

  #tableOf(family: Family): NftTable {
    if (!this.#tables.has(family)) {
      this.#tables.set(family, this.#open(family));
      this.#writeRules();
    }
    return this.#tables.get(family)!;
  }
}
