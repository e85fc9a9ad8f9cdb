/** Keeps the kernel of this node in step with the gateways of the advertisements (GW-3..GW-8). */
import type { AnnounceableService } from "../../announce/announcing/index.ts";
import {
  balanceWishOf,
  type Config,
  gatewaysOf,
  isBalanced,
  type Pool,
} from "../../model/config/index.ts";
import { internalAddresses } from "../../model/kube/index.ts";
import type { GatewayStatus, StatusResponse } from "../../model/speaker-api/index.ts";
import { checkNetfilter } from "../../platform/linux/index.ts";
import { holds, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { type Family, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import type { SpeakerView } from "../core/speaker-view.ts";
import { leaseMarginMs, UninstallNotice } from "../lan/uninstall-notice.ts";
import { type GatewayPath, planGateways } from "./gateway-plan.ts";
import { GatewayReport, type GatewaySpeaker } from "./gateway-report.ts";
import { GatewayRouting } from "./gateway-routing.ts";
import { MarkTable } from "./mark-table.ts";
import { type NumberedPath, RoutingPlan } from "./routing-plan.ts";
import { resolveNeighbor } from "./policy-routing.ts";
import { gatewayTable, maxGatewayNumber } from "./gateway-rules.ts";

type Problem = NonNullable<GatewayStatus["problem"]>;

/** The kernel drops routes with their link, and other programs flush rules, so all is compared this often. */
const checkMs = 2000;
/** The first answer of a gateway is awaited in shorter steps. */
const firstCheckMs = 25;

interface FamilyParts {
  readonly family: Family;
  readonly routing: GatewayRouting;
  readonly marks: MarkTable;
  /** The kernel may have something of this family, also from an earlier speaker. */
  isInKernel: boolean;
}

interface Contact {
  /** When the gateway last had a MAC address, or was first asked for it. */
  sinceMs: number;
  hasAnswered: boolean;
}

export class GatewayKeeper {
  readonly #speaker: GatewaySpeaker;
  readonly #report: GatewayReport;
  readonly #notice: UninstallNotice;
  readonly #families: readonly FamilyParts[];
  readonly #timers = new NamedTimers<"check">(() => void this.#check());
  /** By the key of the path. */
  readonly #contacts = new Map<string, Contact>();
  #pools: readonly Pool[] = [];
  #interfaces: readonly NetworkInterface[] = [];
  #nodes: readonly IpAddress[] | undefined;
  #gateways: readonly GatewayStatus[] = [];
  /** `outdated`: the check that is under way is to be repeated. */
  #state: "idle" | "checking" | "outdated" | "closed" = "idle";

  constructor(
    speaker: GatewaySpeaker,
    table: { readonly name: string; readonly restartGraceMs: number },
  ) {
    this.#speaker = speaker;
    this.#report = new GatewayReport(speaker);
    this.#notice = new UninstallNotice(speaker, "gateway");
    const plan = new RoutingPlan(speaker.flags["lb-class"]);
    this.#families = ([4, 6] as const).map((family) => ({
      family,
      routing: new GatewayRouting(family, plan, (...what) => this.#report.rpFilterChanged(...what)),
      marks: new MarkTable(gatewayTable(family, table.name), table.restartGraceMs + leaseMarginMs),
      isInKernel: true,
    }));
  }

  set({ pools }: Config, interfaces: readonly NetworkInterface[]): void {
    this.#pools = [...pools.values()].filter((pool) => gatewaysOf(pool).length > 0);
    this.#interfaces = interfaces;
    void this.#check();
  }

  nodesChanged(): void {
    this.#nodes = undefined;
  }

  status(): Pick<StatusResponse, "gateways"> {
    return this.#gateways.length === 0 ? {} : { gateways: this.#gateways };
  }

  close(): void {
    this.#state = "closed";
    this.#timers.cancelAll();
    this.#notice.stop();
    for (const parts of this.#families) {
      if (this.#notice.isGiven) this.#remove(parts);
      else parts.marks.close();
    }
  }

  async #check(): Promise<void> {
    if (this.#state === "checking") this.#state = "outdated";
    if (this.#state !== "idle") return;
    this.#state = "checking";
    const gateways = await this.#writeAll();
    this.#endCheck(gateways);
  }

  async #writeAll(): Promise<GatewayStatus[]> {
    const { nodeName: name, cluster } = this.#speaker;
    const { paths, unusable } = planGateways(this.#pools, {
      name,
      interfaces: this.#interfaces,
      servesBalanced: (pool) =>
        balancedIn(cluster, pool).some(({ endpoints }) =>
          endpoints.some(({ nodeName }) => nodeName === name),
        ),
    });
    for (const key of this.#contacts.keys())
      if (!paths.some((path) => path.key === key)) this.#contacts.delete(key);
    const own = this.#families.map((parts) =>
      this.#write(
        parts,
        paths.filter(({ gateway }) => gateway.family === parts.family),
      ),
    );
    return [...(await Promise.all(own)).flat(), ...unusable];
  }

  #endCheck(gateways: readonly GatewayStatus[]): void {
    if (this.#state === "closed") return;
    const isOutdated = this.#state === "outdated";
    this.#state = "idle";
    if (isOutdated) return void this.#check();
    this.#gateways = gateways;
    this.#report.show(this.#gateways);
    const waits = this.#contacts
      .values()
      .flatMap(({ hasAnswered, sinceMs }) => (hasAnswered ? [] : [monotonicMs() - sinceMs]));
    if (this.#pools.length === 0) return;
    this.#timers.set("check", Math.max(firstCheckMs, Math.min(checkMs, ...waits)));
  }

  async #write(parts: FamilyParts, paths: readonly GatewayPath[]): Promise<GatewayStatus[]> {
    const failed = (problem: Problem): GatewayStatus[] =>
      paths.map((path) => statusOf(path, false, problem));
    if (paths.length === 0) {
      this.#remove(parts);
      return [];
    }
    const refusal = checkNetfilter();
    if (refusal !== undefined) return failed(refusal);
    const { family, routing, marks } = parts;
    try {
      parts.isInKernel = true;
      const numbered = routing.number(paths);
      const used = numbered.filter((path) => this.#ask(path, routing).hasAnswered);
      const networks = used.map(({ number, link, pools }) => ({
        number,
        interface: link.name,
        prefixes: pools.flatMap(({ prefixes }) => prefixes.filter((one) => one.family === family)),
      }));
      // The table tells the next speaker that there is something to remove, so it comes first.
      const problem = await marks.write(networks, this.#nodeAddresses(family));
      if (this.#state === "closed") return [];
      this.#route(parts, problem === undefined ? used : []);
      return problem === undefined ? paths.map((path) => this.#stateOf(path)) : failed(problem);
    } catch (error) {
      return failed({
        problem: `the kernel refuses its route (${(error as Error).message})`,
        fix: "use a kernel with CONFIG_IP_MULTIPLE_TABLES and CONFIG_IPV6_MULTIPLE_TABLES, and let the main table have a route to the gateway",
      });
    }
  }

  #route({ family, routing }: FamilyParts, paths: readonly NumberedPath[]): void {
    const { cluster, nodeName } = this.#speaker;
    const all = this.#interfaces;
    const receiving = new Set(paths.flatMap(({ link, receives }) => (receives ? link : [])));
    // Other nodes hand the clients of the pool's own subnet over by the InternalIP.
    const node = family === 4 ? cluster.nodes.get(nodeName) : undefined;
    const pools = paths.flatMap((path) => path.pools);
    if (node !== undefined && pools.some((pool) => balancedIn(cluster, pool).some(() => true))) {
      const own = internalAddresses(node).flatMap((ip) =>
        ip.family === 4 ? formatAddress(ip) : [],
      );
      for (const link of all)
        if (own.some((ip) => link.addresses.includes(ip))) receiving.add(link);
    }
    routing.write(paths, { all, receiving });
  }

  /** A mistyped gateway must not swallow answers that had a way before. One that has answered once is no typo (GW-6). */
  #ask(path: NumberedPath, routing: GatewayRouting): Contact {
    const now = monotonicMs();
    const contact = this.#contacts.get(path.key) ?? {
      sinceMs: now,
      hasAnswered: routing.has(path),
    };
    this.#contacts.set(path.key, contact);
    if (resolveNeighbor(path.gateway, path.link.index))
      Object.assign(contact, { sinceMs: now, hasAnswered: true });
    return contact;
  }

  #stateOf(path: GatewayPath): GatewayStatus {
    const contact = this.#contacts.get(path.key);
    if (contact === undefined) {
      const problem = `the node has more than ${maxGatewayNumber} gateways of one family`;
      return statusOf(path, false, { problem, fix: "name fewer" });
    }
    const silent = {
      problem: `it does not answer ${path.gateway.family === 4 ? "ARP" : "NDP"} on ${path.link.name}`,
      fix: "correct the annotation metallb-ts/gateway, or look at the cable and the VLAN of that interface",
    };
    const isSilent = monotonicMs() - contact.sinceMs >= holds.pathFailureMs;
    return statusOf(path, contact.hasAnswered, isSilent ? silent : undefined);
  }

  #remove(parts: FamilyParts): void {
    if (!parts.isInKernel) return;
    parts.isInKernel = false;
    try {
      this.#route(parts, []);
      parts.marks.remove();
    } catch (error) {
      // A kernel without this family has no rules of it.
      if ((error as NodeJS.ErrnoException).code === "EAFNOSUPPORT") return;
      const msg = `cannot remove the IPv${parts.family} routing rules of gateways; the next speaker tries again`;
      this.#speaker.logger.warn({ op: "gateway", error: (error as Error).message, msg });
    }
  }

  #nodeAddresses(family: Family): IpAddress[] {
    this.#nodes ??= [...this.#speaker.cluster.nodes.values()].flatMap(internalAddresses);
    return this.#nodes.filter((one) => one.family === family);
  }
}

function statusOf(path: GatewayPath, isUsed: boolean, problem?: Problem): GatewayStatus {
  return {
    address: formatAddress(path.gateway),
    interface: path.link.name,
    pools: path.pools.map(({ name }) => name),
    isUsed,
    ...(problem && { problem }),
  };
}

function balancedIn(cluster: SpeakerView, pool: Pool): IteratorObject<AnnounceableService> {
  return Iterator.from(cluster.services()).flatMap((key) => {
    const view = cluster.serviceOf(key)?.view;
    const found = view && isBalanced(balanceWishOf(view), pool) && cluster.announceable(key);
    return found && found.pool.name === pool.name ? [found] : [];
  });
}
