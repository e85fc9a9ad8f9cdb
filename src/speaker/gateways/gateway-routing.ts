/** Brings the kernel's routing rules, routing tables and `rp_filter` of one family to what the gateways need. */
import { isSameValue } from "../../base/index.ts";
import { readRpFilter, readIpv4Setting } from "../../platform/linux/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { type GatewayPath, subnetsOf } from "./gateway-plan.ts";
import { type NumberedPath, routesOf, type RoutingPlan } from "./routing-plan.ts";
import {
  changeRoute,
  changeRule,
  mainTable,
  readRoutes,
  readRules,
  type RoutingRule,
  setRpFilter,
  type TableRoute,
} from "./policy-routing.ts";

/** A node may have the full table of the internet. */
const maxNearRoutes = 200;
const [strict, loose] = [1, 2];

const lacking = <T>(some: readonly T[], others: readonly T[]): T[] =>
  some.filter((one) => !others.some((other) => isSameValue(one, other)));

export interface NodeInterfaces {
  readonly all: readonly NetworkInterface[];
  /** Those of them on which requests arrive that the main table would answer by another one. */
  readonly receiving: ReadonlySet<NetworkInterface>;
}

/** Its methods throw `SystemCallError`. */
export class GatewayRouting {
  readonly #family: Family;
  readonly #plan: RoutingPlan;
  readonly #onRpFilter: (link: string, from: number, to: number) => void;

  constructor(
    family: Family,
    plan: RoutingPlan,
    onRpFilter: (link: string, from: number, to: number) => void,
  ) {
    this.#family = family;
    this.#plan = plan;
    this.#onRpFilter = onRpFilter;
  }

  number(paths: readonly GatewayPath[]): NumberedPath[] {
    return this.#plan.number(paths, readRules(this.#family));
  }

  /** Whether this speaker or an earlier one has written the route. */
  has(path: NumberedPath): boolean {
    return lacking(routesOf(path, []), [...readRoutes(this.#family, path.table)]).length === 0;
  }

  /** A table is found by its rule, so the rule comes first and goes last. */
  write(paths: readonly NumberedPath[], interfaces: NodeInterfaces): void {
    const family = this.#family;
    const own = this.#plan.ownRules(readRules(family));
    const present = own.filter(({ action }) => action !== "nop");
    const checksByMark = family === 4 && readIpv4Setting("all", "src_valid_mark") === 1;
    const wanted = paths.flatMap((path) => this.#plan.rulesOf(path, checksByMark));
    for (const rule of lacking(wanted, present)) changeRule("add", family, rule);
    for (const path of paths) {
      const near = readRoutes(family, mainTable, path.link.index).take(maxNearRoutes);
      const prefixes = [...subnetsOf(path.link), ...near.map(({ to }) => to)];
      this.#writeTable(path.table, routesOf(path, prefixes));
    }
    for (const rule of lacking(present, wanted)) {
      // The rule of an earlier release has another mark, and leads to a table that is still in use.
      const isUnused = !paths.some(({ table }) => table === rule.table);
      if (rule.action === "lookup" && isUnused) this.#writeTable(rule.table, []);
      changeRule("delete", family, rule);
    }
    if (family === 4) this.#writeRpFilters(interfaces, lacking(own, present));
  }

  #writeTable(table: number, wanted: readonly TableRoute[]): void {
    const present = [...readRoutes(this.#family, table)];
    for (const route of lacking(present, wanted)) changeRoute("delete", route);
    for (const route of lacking(wanted, present)) changeRoute("add", route);
  }

  /** Strict `rp_filter` drops a request unless the main table leads back by its interface (GW-5). */
  #writeRpFilters({ all, receiving }: NodeInterfaces, records: readonly RoutingRule[]): void {
    for (const { name, index } of receiving) {
      if (readRpFilter(name) !== strict) continue;
      const former = readIpv4Setting(name, "rp_filter") ?? 0;
      if (!records.some(({ from }) => from === name))
        changeRule("add", 4, this.#plan.rpFilterRecord(name, former));
      setRpFilter(index, loose);
      this.#onRpFilter(name, former, loose);
    }
    for (const record of records) {
      const link = all.find(({ name }) => name === record.from);
      if (link !== undefined && receiving.has(link)) continue;
      // Another value is the administrator's.
      if (link !== undefined && readIpv4Setting(link.name, "rp_filter") === loose) {
        const former = this.#plan.formerRpFilter(record);
        setRpFilter(link.index, former);
        this.#onRpFilter(link.name, loose, former);
      }
      changeRule("delete", 4, record);
    }
  }
}
