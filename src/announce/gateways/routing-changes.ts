/** The changes that bring the kernel's routing rules, routing tables and `rp_filter` of one family to what the gateways need. */
import { isSameValue } from "../../base/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { subnetsOf } from "./gateway-plan.ts";
import {
  mainTable,
  type NumberedPath,
  routesOf,
  type RoutingPlan,
  type RoutingRule,
  type TableRoute,
} from "./routing-plan.ts";

/** What the kernel has. */
export interface KernelRouting {
  readonly family: Family;
  rules(): RoutingRule[];
  routes(table: number, interfaceIndex?: number): IteratorObject<TableRoute>;
  /** A sysctl in `net/ipv4/conf`. */
  setting(link: string, name: "rp_filter" | "src_valid_mark"): number | undefined;
  /** The value in force, which that of `all` is part of. */
  rpFilter(link: string): number | undefined;
}

type RoutingChange =
  | { readonly kind: "rule"; readonly change: "add" | "delete"; readonly rule: RoutingRule }
  | { readonly kind: "route"; readonly change: "add" | "delete"; readonly route: TableRoute }
  | {
      readonly kind: "rp-filter";
      readonly link: NetworkInterface;
      readonly from: number;
      readonly to: number;
    };

interface WantedRouting {
  readonly paths: readonly NumberedPath[];
  readonly interfaces: readonly NetworkInterface[];
  /** The interfaces on which requests arrive that the main table would answer by another one. */
  readonly receiving: ReadonlySet<NetworkInterface>;
}

/** A node may have the full table of the internet. */
const maxNearRoutes = 200;
const strict = 1;
const loose = 2;

const lacking = <T>(some: readonly T[], others: readonly T[]): T[] =>
  some.filter((item) => !others.some((other) => isSameValue(item, other)));

/** Whether this speaker or an earlier one has written the route. */
export function hasRoute(kernel: KernelRouting, path: NumberedPath): boolean {
  return lacking(routesOf(path, []), [...kernel.routes(path.table)]).length === 0;
}

/** Each change is to be made before the next is taken. A table is found by its rule, so the rule comes first and goes last. */
export function* routingChanges(
  plan: RoutingPlan,
  kernel: KernelRouting,
  wanted: WantedRouting,
): Generator<RoutingChange> {
  const { paths } = wanted;
  const own = plan.ownRules(kernel.rules());
  const present = own.filter(({ action }) => action !== "nop");
  const checksByMark = kernel.family === 4 && kernel.setting("all", "src_valid_mark") === 1;
  const rules = paths.flatMap((path) => plan.rulesOf(path, checksByMark));
  for (const rule of lacking(rules, present)) yield { kind: "rule", change: "add", rule };
  for (const path of paths) {
    const near = kernel.routes(mainTable, path.link.index).take(maxNearRoutes);
    const prefixes = [...subnetsOf(path.link), ...near.map(({ to }) => to)];
    yield* tableChanges(kernel, path.table, routesOf(path, prefixes));
  }
  for (const rule of lacking(present, rules)) {
    // The rule of an earlier release has another mark, and leads to a table that is still in use.
    const isUnused = !paths.some(({ table }) => table === rule.table);
    if (rule.action === "lookup" && isUnused) yield* tableChanges(kernel, rule.table, []);
    yield { kind: "rule", change: "delete", rule };
  }
  if (kernel.family === 4) yield* rpFilterChanges(plan, kernel, wanted, lacking(own, present));
}

function* tableChanges(
  kernel: KernelRouting,
  table: number,
  wanted: readonly TableRoute[],
): Generator<RoutingChange> {
  const present = [...kernel.routes(table)];
  for (const route of lacking(present, wanted)) yield { kind: "route", change: "delete", route };
  for (const route of lacking(wanted, present)) yield { kind: "route", change: "add", route };
}

/** Strict `rp_filter` drops a request unless the main table leads back by its interface (GW-5). */
function* rpFilterChanges(
  plan: RoutingPlan,
  kernel: KernelRouting,
  { interfaces, receiving }: WantedRouting,
  records: readonly RoutingRule[],
): Generator<RoutingChange> {
  for (const link of receiving) {
    if (kernel.rpFilter(link.name) !== strict) continue;
    const former = kernel.setting(link.name, "rp_filter") ?? 0;
    if (!records.some(({ from }) => from === link.name))
      yield { kind: "rule", change: "add", rule: plan.rpFilterRecord(link.name, former) };
    yield { kind: "rp-filter", link, from: former, to: loose };
  }
  for (const record of records) {
    const link = interfaces.find(({ name }) => name === record.from);
    if (link !== undefined && receiving.has(link)) continue;
    // Another value is the administrator's.
    if (link !== undefined && kernel.setting(link.name, "rp_filter") === loose)
      yield { kind: "rp-filter", link, from: loose, to: plan.formerRpFilter(record) };
    yield { kind: "rule", change: "delete", rule: record };
  }
}
