/**
 * Decides the routing rules and tables of gateways (GW-3, GW-5). All that a later speaker must know to take them over or to
 * remove them is in the rules themselves.
 */
import {
  formatPrefix,
  type IpAddress,
  type Prefix,
  prefixAround,
} from "../../protocols/ip/index.ts";
import {
  connectionMarks,
  egressMarks,
  maxGatewayNumber,
  nodeNumber,
  packetMarks,
} from "../../protocols/netfilter/index.ts";
import type { GatewayPath } from "./gateway-plan.ts";

export interface RoutingRule {
  readonly priority: number;
  readonly table: number;
  /** `nop` leaves the packet to the next rule. `specific` looks up all routes but the default one. */
  readonly action: "lookup" | "specific" | "nop";
  readonly mark?: { readonly value: number; readonly mask: number };
  /** The interface by which the packet arrives. */
  readonly from?: string;
}

export interface TableRoute {
  readonly table: number;
  readonly to: Prefix;
  /** Absent in a route that is written: `throw`, which leaves the packet to the next rule. */
  readonly via?: { readonly gateway: IpAddress; readonly interfaceIndex: number };
}

export const mainTable = 254;

export interface NumberedPath extends GatewayPath {
  readonly number: number;
  readonly table: number;
}

/** Behind Cilium's rule for local addresses, and before its rules for the interfaces of clouds. */
const priorities = { sourceCheck: 104, gateway: 105, formerRpFilter: 106 } as const;
/** Each class of load balancer has a hundred tables. The number begins with the speaker's port. */
const tables = { first: 747_200_000, classes: 1000, perClass: 100, formerRpFilter: 90 } as const;

/** The gateway's number in a rule of this release or of an earlier one. */
function numberIn({ mark }: RoutingRule): number | undefined {
  const isOurs = [packetMarks, connectionMarks, egressMarks].some(
    ({ mask }) => mask === mark?.mask,
  );
  return isOurs ? mark!.value & maxGatewayNumber : undefined;
}

export class RoutingPlan {
  readonly #firstTable: number;

  constructor(lbClass: string) {
    const slot = lbClass === "" ? 0 : 1 + (nodeNumber(lbClass) % (tables.classes - 1));
    this.#firstTable = tables.first + slot * tables.perClass;
  }

  #hasTable({ table }: RoutingRule): boolean {
    return table >= this.#firstTable && table < this.#firstTable + tables.perClass;
  }

  /** The gateway numbers that speakers of other classes use. */
  #foreignNumbers(all: readonly RoutingRule[]): ReadonlySet<number | undefined> {
    const foreign = all.filter(
      (rule) => rule.priority === priorities.gateway && !this.#hasTable(rule),
    );
    return new Set(foreign.map(numberIn));
  }

  ownRules(all: readonly RoutingRule[]): RoutingRule[] {
    const foreign = this.#foreignNumbers(all);
    return all.filter((rule) =>
      rule.priority === priorities.sourceCheck
        ? numberIn(rule) !== undefined && !foreign.has(numberIn(rule))
        : this.#hasTable(rule),
    );
  }

  /**
   * Open connections have the mark, so it follows from the gateway: the next speaker chooses the same. A path for which no
   * number is left is missing in the result.
   */
  number(paths: readonly GatewayPath[], all: readonly RoutingRule[]): NumberedPath[] {
    const taken = new Set(this.#foreignNumbers(all));
    return paths.flatMap((path) => {
      const first = nodeNumber(path.key);
      const numbers = Array.from(
        { length: maxGatewayNumber },
        (_, at) => 1 + ((first + at) % maxGatewayNumber),
      );
      const number = numbers.find((candidate) => !taken.has(candidate));
      if (number === undefined) return [];
      taken.add(number);
      return { ...path, number, table: this.#firstTable + number };
    });
  }

  /**
   * With `src_valid_mark` the kernel checks the source of an answer by its mark, as if a packet came from the gateway's
   * interface. The first rule lets that lookup find the pod. For egress the gateway replaces only the default route, as a pod also
   * connects to other pods (EGR-11).
   */
  rulesOf({ number, table, link, pools }: NumberedPath, checksByMark: boolean): RoutingRule[] {
    const mark = { value: packetMarks.flags | number, mask: packetMarks.mask };
    const check = { priority: priorities.sourceCheck, table: mainTable, mark, from: link.name };
    const ofPods = { value: egressMarks.flags | number, mask: egressMarks.mask };
    const egress = { priority: priorities.sourceCheck, table: mainTable, mark: ofPods };
    const hasEgress = pools.some(({ allowsEgress }) => allowsEgress);
    return [
      ...(hasEgress ? [{ ...egress, action: "specific" } as const] : []),
      ...(checksByMark ? [{ ...check, action: "specific" } as const] : []),
      { priority: priorities.gateway, table, action: "lookup", mark },
    ];
  }

  /** A rule without an effect, which records the value that an interface had. */
  rpFilterRecord(from: string, former: number): RoutingRule {
    const table = this.#firstTable + tables.formerRpFilter + former;
    return { priority: priorities.formerRpFilter, table, action: "nop", from };
  }

  formerRpFilter({ table }: RoutingRule): number {
    return table - this.#firstTable - tables.formerRpFilter;
  }
}

/** Clients that the main table reaches by the same interface, as those of its own subnet, are left to it. */
export function routesOf(
  { table, gateway, link }: NumberedPath,
  near: readonly Prefix[],
): TableRoute[] {
  const own = near.filter(({ family, bits }) => family === gateway.family && bits > 0);
  return [
    ...new Map(own.map((to) => [formatPrefix(to), { table, to }])).values(),
    { table, to: prefixAround(gateway, 0), via: { gateway, interfaceIndex: link.index } },
  ];
}
