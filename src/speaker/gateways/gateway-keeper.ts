/** Keeps the kernel of this node in step with the gateways of the advertisements (GW-3..GW-8). */
import type { AnnounceableService } from "../../announce/announcing/index.ts";
import {
  GatewayContacts,
  type GatewayPath,
  gatewayStatus,
  hasRoute,
  type KernelRouting,
  MarkPlan,
  type NumberedPath,
  planGateways,
  receivingInterfaces,
  routingChanges,
  RoutingPlan,
} from "../../announce/gateways/index.ts";
import { balanceSettingOf, gatewaysOf, isBalanced } from "../../model/features/index.ts";
import type { Config, Pool } from "../../model/config/index.ts";
import { internalAddresses } from "../../model/kube/index.ts";
import type { GatewayStatus, StatusResponse } from "../../model/speaker-api/index.ts";
import { checkNetfilter } from "../../platform/linux/index.ts";
import { holds, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { Family, IpAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import type { SpeakerView } from "../core/speaker-view.ts";
import { FamilyTables } from "../lan/family-tables.ts";
import { leaseMarginMs, UninstallNotice } from "../lan/uninstall-notice.ts";
import { GatewayReport, type GatewaySpeaker } from "./gateway-report.ts";
import {
  changeRoute,
  changeRule,
  kernelRouting,
  resolveNeighbor,
  setRpFilter,
} from "../lan/rtnetlink.ts";

interface FamilyParts {
  readonly family: Family;
  readonly kernel: KernelRouting;
  readonly marks: MarkPlan;
  /** The paths that the table is to mark. Undefined: no table is wanted. */
  marked: readonly NumberedPath[] | undefined;
  /** The kernel may have something of this family, also from an earlier speaker. */
  isInKernel: boolean;
  routed: readonly NumberedPath[];
}

export class GatewayKeeper {
  readonly #speaker: GatewaySpeaker;
  readonly #report: GatewayReport;
  readonly #notice: UninstallNotice;
  readonly #families: readonly FamilyParts[];
  readonly #tables: FamilyTables;
  readonly #timers = new NamedTimers<"check">(() => void this.#check());
  readonly #contacts = new GatewayContacts(holds.pathFailureMs);
  readonly #routing: RoutingPlan;
  readonly #onPaths: (paths: readonly NumberedPath[]) => void;
  /** The answers of `#isBalanced` since the last change, so that a check at rest looks at no Service. */
  readonly #balanced = new Map<string, boolean>();
  #toldPaths = "";
  #pools: readonly Pool[] = [];
  #interfaces: readonly NetworkInterface[] = [];
  #nodes: readonly IpAddress[] | undefined;
  #gateways: readonly GatewayStatus[] = [];
  /** `outdated`: the check that is under way is to be repeated. */
  #state: "idle" | "checking" | "outdated" | "closed" = "idle";

  constructor(
    speaker: GatewaySpeaker,
    table: { readonly name: string; readonly restartGraceMs: number },
    onPaths: (paths: readonly NumberedPath[]) => void,
  ) {
    this.#onPaths = onPaths;
    this.#speaker = speaker;
    this.#report = new GatewayReport(speaker);
    this.#notice = new UninstallNotice(speaker, "gateway");
    this.#routing = new RoutingPlan(speaker.flags["lb-class"]);
    this.#families = ([4, 6] as const).map((family) => ({
      family,
      kernel: kernelRouting(family),
      marks: new MarkPlan({ family, name: table.name }, table.restartGraceMs + leaseMarginMs),
      marked: undefined,
      isInKernel: true,
      routed: [],
    }));
    this.#tables = new FamilyTables({
      name: table.name,
      retry: "next-write",
      wanted: (family, isAnew) => {
        const { marks, marked } = this.#families.find((parts) => parts.family === family)!;
        return marked && marks.tableFor(marked, this.#nodeAddresses(), isAnew);
      },
      onLost: () => void this.#check(),
    });
  }

  set({ pools }: Config, interfaces: readonly NetworkInterface[]): void {
    this.#pools = [...pools.values()].filter((pool) => gatewaysOf(pool).length > 0);
    this.#interfaces = interfaces;
    this.servicesChanged();
    void this.#check();
  }

  nodesChanged(): void {
    this.#nodes = undefined;
  }

  servicesChanged(): void {
    this.#balanced.clear();
  }

  status(): Pick<StatusResponse, "gateways"> {
    return this.#gateways.length === 0 ? {} : { gateways: this.#gateways };
  }

  close(): void {
    this.#state = "closed";
    this.#timers.cancelAll();
    this.#notice.stop();
    if (this.#notice.isGiven) for (const parts of this.#families) this.#remove(parts);
    this.#tables.close("leave");
  }

  /** Whether the pool has such a balanced Service. */
  #isBalanced(pool: Pool, which: "any" | "with-own-pod"): boolean {
    const { cluster, nodeName } = this.#speaker;
    const counts = ({ endpoints }: AnnounceableService): boolean =>
      which === "any" || endpoints.some((endpoint) => endpoint.nodeName === nodeName);
    const key = `${which} ${pool.name}`;
    const found = this.#balanced.get(key) ?? balancedIn(cluster, pool).some(counts);
    this.#balanced.set(key, found);
    return found;
  }

  #nodeAddresses(): readonly IpAddress[] {
    return (this.#nodes ??= [...this.#speaker.cluster.nodes.values()].flatMap(internalAddresses));
  }

  async #check(): Promise<void> {
    if (this.#state === "checking") this.#state = "outdated";
    if (this.#state !== "idle") return;
    this.#state = "checking";
    const gateways = await this.#writeAll();
    this.#endCheck(gateways);
  }

  async #writeAll(): Promise<GatewayStatus[]> {
    const { nodeName: name } = this.#speaker;
    const { paths, unusable } = planGateways(this.#pools, {
      name,
      interfaces: this.#interfaces,
      servesBalanced: (pool) => this.#isBalanced(pool, "with-own-pod"),
    });
    this.#contacts.keepOnly(paths);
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
    const paths = this.#families.flatMap(({ routed }) => routed);
    const text = paths
      .map(({ key, number, pools }) => [key, number, pools.map(({ name }) => name)])
      .join();
    if (text !== this.#toldPaths) this.#onPaths(paths);
    this.#toldPaths = text;
    if (this.#pools.length > 0) this.#timers.set("check", this.#contacts.waitMs(monotonicMs()));
  }

  async #write(parts: FamilyParts, paths: readonly GatewayPath[]): Promise<GatewayStatus[]> {
    const failed = (problem: GatewayStatus["problem"]): GatewayStatus[] =>
      paths.map((path) => gatewayStatus(path, false, problem));
    parts.routed = [];
    if (paths.length === 0) {
      this.#remove(parts);
      return [];
    }
    const refusal = checkNetfilter();
    if (refusal !== undefined) return failed(refusal);
    const { family, kernel } = parts;
    try {
      parts.isInKernel = true;
      const numbered = this.#routing.number(paths, kernel.rules());
      for (const path of numbered) this.#ask(kernel, path);
      const used = numbered.filter((path) => this.#contacts.isUsed(path));
      parts.marked = used;
      // The table tells the next speaker that there is something to remove, so it comes first.
      await this.#tables.writeFamily(family);
      if (this.#state === "closed") return [];
      const failure = this.#tables.failureOf(family);
      this.#route(parts, failure ? [] : used);
      if (failure) return failed(failure);
      parts.routed = used;
      return paths.map((path) => this.#contacts.statusOf(path, monotonicMs()));
    } catch (error) {
      return failed({
        problem: `the kernel refuses its route (${(error as Error).message})`,
        fix: "use a kernel with CONFIG_IP_MULTIPLE_TABLES and CONFIG_IPV6_MULTIPLE_TABLES, and let the main table have a route to the gateway",
      });
    }
  }

  #ask(kernel: KernelRouting, path: NumberedPath): void {
    try {
      const neighbor = resolveNeighbor(path.gateway, path.link.index);
      this.#contacts.asked(path, monotonicMs(), () => hasRoute(kernel, path));
      if (neighbor) this.#contacts.answered(path, monotonicMs());
    } catch (error) {
      this.#contacts.notAsked(path);
      throw error;
    }
  }

  #route({ family, kernel }: FamilyParts, paths: readonly NumberedPath[]): void {
    const { cluster, nodeName } = this.#speaker;
    const interfaces = this.#interfaces;
    const node = family === 4 ? cluster.nodes.get(nodeName) : undefined;
    const internalIps = node ? internalAddresses(node) : [];
    const hasBalanced = (pool: Pool): boolean => this.#isBalanced(pool, "any");
    const receiving = receivingInterfaces(paths, interfaces, internalIps, hasBalanced);
    for (const step of routingChanges(this.#routing, kernel, { paths, interfaces, receiving })) {
      if (step.kind === "rule") changeRule(step.change, family, step.rule);
      else if (step.kind === "route") changeRoute(step.change, step.route);
      else {
        setRpFilter(step.link.index, step.to);
        this.#report.rpFilterChanged(step.link.name, step.from, step.to);
      }
    }
  }

  #remove(parts: FamilyParts): void {
    if (!parts.isInKernel) return;
    parts.isInKernel = false;
    parts.marked = undefined;
    try {
      this.#route(parts, []);
      void this.#tables.writeFamily(parts.family);
    } catch (error) {
      this.#tables.leave(parts.family);
      // A kernel without this family has no rules of it.
      if ((error as NodeJS.ErrnoException).code === "EAFNOSUPPORT") return;
      const msg = `cannot remove the IPv${parts.family} routing rules of gateways; the next speaker tries again`;
      this.#speaker.logger.warn({ op: "gateway", error: (error as Error).message, msg });
    }
  }
}

function balancedIn(cluster: SpeakerView, pool: Pool): IteratorObject<AnnounceableService> {
  return Iterator.from(cluster.services()).flatMap((key) => {
    const view = cluster.serviceOf(key)?.view;
    const found = view && isBalanced(balanceSettingOf(view), pool) && cluster.announceable(key);
    return found && found.pool.name === pool.name ? [found] : [];
  });
}
