/** Connection draining: while a node is evacuated, open connections go on through the node where they began. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type {
  AddressMove,
  DrainingResponse,
  ForwardingObstacle,
  ForwardingProblem,
  OpenAddress,
} from "../../model/speaker-api/index.ts";
import { isSameValue } from "../../base/index.ts";
import {
  type Family,
  formatAddress,
  type IpAddress,
  parseAddress,
  parsePrefix,
  type Prefix,
} from "../../protocols/ip/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { InterfacePlan } from "../../protocols/layer2/index.ts";
import {
  type AddressAndPort,
  addressElement,
  drainingRules,
  drainingTable,
} from "../../protocols/netfilter/index.ts";
import {
  checkNetfilter,
  isConntrackLoose,
  type NetfilterProblem,
  netfilterProblem,
  NftTable,
  readOpenConnections,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { type ClusterServices, tableName } from "../core/speaker-view.ts";
import {
  type DrainingNode,
  drainingNode,
  forwardingPath,
  isLocalClient,
  type Neighborhood,
  neighborsIn,
} from "./forwarding-path.ts";
import { tryForwarding } from "./forwarding-trial.ts";

export interface DrainingOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  readonly services: ClusterServices;
}

/** `metallb restore` moves the addresses again. After this time kube-proxy's nodes forget an idle connection too. */
const afterRestoreMs = 24 * 3_600_000;
/** A node tracks a connection for a day if it does not see its end, as after a move. Most keep-alives come within this time. */
const quietMs = 30_000;
const families = [4, 6] as const;

export class ConnectionForwarder {
  readonly #options: DrainingOptions;
  readonly #nodes = new Map<string, DrainingNode>();
  /** Undefined while nothing is forwarded. A family gets its table with its first address. */
  #tables: Map<Family, NftTable> | undefined;
  /** By address. In a large cluster they spare a segment the round of all nodes. */
  readonly #formerOwners = new Map<string, { readonly ip: IpAddress; readonly node: string }>();
  readonly #timers = new NamedTimers<"end">(() => this.#end());
  #subnets: readonly Prefix[] = [];
  #alive: ReadonlySet<string> | undefined;
  #speakers: ReadonlySet<string> | undefined;
  /** The neighbours for which the rules were last written. */
  #neighbors = new Map<Family, ReadonlyMap<string, IpAddress>>();
  /** The result of the last trial. A family is absent until its first one in an evacuation. */
  readonly #obstacles = new Map<Family, ForwardingObstacle | undefined>();
  readonly #trials = new Map<Family, Promise<void>>();
  /** By address: when it last came to this node without forwarding. That ended the connections of its earlier time here. */
  readonly #arrivedMs = new Map<string, number>();

  constructor(options: DrainingOptions) {
    this.#options = options;
  }

  setNode(name: string, object: Node | undefined): void {
    const [before, now] = [this.#nodes.get(name), object && drainingNode(object)];
    if (now === undefined) this.#nodes.delete(name);
    else this.#nodes.set(name, now);
    // The kubelet's heartbeats change nothing of this.
    if (isSameValue(before, now)) return;
    if (now?.isLeaving && !before?.isLeaving) this.#begin();
    else if (before?.isLeaving && !this.#nodes.values().some(({ isLeaving }) => isLeaving))
      this.#timers.set("end", afterRestoreMs);
    this.#writePaths();
  }

  setInterfaces({ arp, ndp }: InterfacePlan): void {
    const texts = [...arp, ...ndp].flatMap(({ subnets = [] }) => subnets);
    this.#subnets = texts.flatMap((text) => parsePrefix(text) ?? []);
    this.#writePaths();
  }

  setAlive(alive: ReadonlySet<string>, speakers: ReadonlySet<string>): void {
    [this.#alive, this.#speakers] = [alive, speakers];
    this.#writePaths();
  }

  /** Addresses stay in the set: Services may share one, and no packets come for one that is not announced. */
  serviceChanged(service: string): void {
    if (this.#tables === undefined) return;
    for (const ip of this.#options.services.get(service)?.ips ?? []) {
      this.#tableOf(ip.family)?.setElement("addresses", addressElement(ip));
    }
  }

  moved({ ips, from, to }: AddressMove): void {
    if (to !== this.#options.nodeName) return;
    for (const text of ips) {
      if (this.#tables === undefined) {
        this.#arrivedMs.set(text, monotonicMs());
        continue;
      }
      const ip = parseAddress(text)!;
      this.#formerOwners.set(text, { ip, node: from });
      this.#writeFormerOwner(ip, from);
    }
  }

  async show(): Promise<DrainingResponse> {
    const isLeaving = this.#nodes.get(this.#options.nodeName)?.isLeaving === true;
    const refusal = checkNetfilter();
    // A node that leaves takes nothing over, and is asked every second.
    if (refusal === undefined && !isLeaving) for (const family of families) await this.#try(family);
    const response = this.#showForwarding(refusal);
    if (refusal !== undefined || !isLeaving) return response;
    try {
      return { ...response, ...(await this.#countOpen()) };
    } catch (error) {
      return { ...response, failure: failureOf(netfilterProblem(error)) };
    }
  }

  #showForwarding(refusal: NetfilterProblem | undefined): DrainingResponse {
    const tables = [...(this.#tables?.values() ?? [])];
    const namesOf = (family: Family): string[] => [...neighborsIn(this.#around(), family).keys()];
    const obstacles = [...this.#obstacles.values()];
    const blocked = obstacles.every((one) => one?.isCertain) ? obstacles[0] : undefined;
    const ofTable = tables.find((table) => table.failure)?.failure;
    const failure = refusal ? failureOf(refusal) : (blocked ?? (ofTable && failureOf(ofTable)));
    return {
      self: this.#options.nodeName,
      isForwarding:
        this.#tables !== undefined && !blocked && tables.every(({ isWritten }) => isWritten),
      neighbors: { 4: namesOf(4), 6: namesOf(6) },
      obstacles: Object.fromEntries(this.#obstacles),
      ...(failure && { failure }),
    };
  }

  close(): void {
    this.#timers.cancelAll();
    for (const table of this.#tables?.values() ?? []) table.close();
    this.#tables = undefined;
    this.#formerOwners.clear();
  }

  /** Each evacuation tries the tables again that the kernel has refused. */
  #begin(): void {
    this.#timers.cancel("end");
    this.#obstacles.clear();
    const { logger, services } = this.#options;
    const msg = "a node is evacuated: writing rules that forward open connections to their nodes";
    if (this.#tables === undefined) logger.info({ op: "drainConnections", msg });
    this.#tables = new Map([...(this.#tables ?? [])].filter(([, table]) => !table.failure));
    for (const service of services.keys()) this.serviceChanged(service);
  }

  #end(): void {
    const msg =
      "the last evacuation ended a day ago: removing the rules that forward open connections";
    this.#options.logger.info({ op: "drainConnections", msg });
    this.close();
  }

  #tableOf(family: Family): NftTable | undefined {
    if (this.#tables?.has(family) === false) {
      const layout = drainingTable(family, tableName("draining", this.#options.services));
      this.#tables.set(family, new NftTable(layout, (failure) => this.#warn(failure)));
      this.#writePaths();
    }
    return this.#tables?.get(family);
  }

  #warn({ problem, fix }: NetfilterProblem): void {
    const msg = `open connections break when their address moves, as ${problem}`;
    this.#options.logger.warn({ op: "drainConnections", msg, fix });
  }

  #around(): Neighborhood {
    const [self, nodes, subnets] = [this.#options.nodeName, this.#nodes, this.#subnets];
    return { self, nodes, subnets, alive: this.#alive, speakers: this.#speakers };
  }

  #writePaths(): void {
    if (this.#tables === undefined) return;
    const around = this.#around();
    for (const [family, table] of this.#tables) {
      const neighbors = neighborsIn(around, family);
      this.#neighbors.set(family, neighbors);
      // Segments that the firewall drops would leave their clients waiting. Without forwarding they are reset at once.
      const isBlocked = this.#obstacles.get(family)?.isCertain === true;
      const path = isBlocked ? undefined : forwardingPath(around, neighbors);
      table.setRules(drainingRules(family, path, isConntrackLoose()));
      if (path && !table.failure && !this.#obstacles.has(family)) void this.#try(family);
    }
    for (const { ip, node } of this.#formerOwners.values()) this.#writeFormerOwner(ip, node);
  }

  /** EVAC-9. Callers share a trial that is under way. */
  #try(family: Family): Promise<void> {
    const trial =
      this.#trials.get(family) ?? this.#runTrial(family).finally(() => this.#trials.delete(family));
    this.#trials.set(family, trial);
    return trial;
  }

  async #runTrial(family: Family): Promise<void> {
    // At the start of an evacuation the rules come first.
    await nextTurn();
    const around = this.#around();
    const neighbor = forwardingPath(around, neighborsIn(around, family))?.first;
    const targets = this.#targetsOf(family);
    if (neighbor === undefined || targets.length === 0) return;
    const obstacle = await tryForwarding(
      tableName("trial", this.#options.services),
      neighbor,
      targets,
    );
    const isNews = obstacle?.problem !== this.#obstacles.get(family)?.problem;
    if (obstacle?.isCertain && isNews) this.#warn(obstacle);
    this.#obstacles.set(family, obstacle);
    // Writing without need would keep `/draining` from ever showing that all is written.
    if (isNews) this.#writePaths();
  }

  /** The first TCP port at each address. */
  #targetsOf(family: Family): AddressAndPort[] {
    const { services } = this.#options;
    return [...services.keys()].flatMap((service) => {
      const { ips = [], view } = services.get(service) ?? {};
      const port = view?.ports.find(({ protocol = "TCP" }) => protocol === "TCP")?.port;
      return ips.flatMap((ip) => (ip.family === family && port !== undefined ? { ip, port } : []));
    });
  }

  #writeFormerOwner(ip: IpAddress, node: string): void {
    const table = this.#tables?.get(ip.family);
    const address = this.#neighbors.get(ip.family)?.get(node);
    if (address === undefined) table?.deleteElement("former-owners", addressElement(ip));
    else table?.setElement("former-owners", addressElement(ip, address));
  }

  async #countOpen(): Promise<Pick<DrainingResponse, "open" | "quiet">> {
    const { nodeName, services } = this.#options;
    const uses = [...services.keys()].flatMap((service) =>
      (services.get(service)?.ips ?? []).map((ip) => ({ service, address: formatAddress(ip) })),
    );
    const byAddress = Map.groupBy(uses, ({ address }) => address);
    const [open, quiet] = [new Map<string, number>(), new Map<string, number>()];
    await readOpenConnections(({ source, destination, idleMs }) => {
      const address = formatAddress(destination);
      if (!byAddress.has(address) || isLocalClient(this.#nodes.get(nodeName), source)) return;
      const hereForMs = monotonicMs() - (this.#arrivedMs.get(address) ?? -Infinity);
      const counts = idleMs > Math.min(quietMs, hereForMs + 1000) ? quiet : open;
      counts.set(address, (counts.get(address) ?? 0) + 1);
    });
    const listOf = (counts: ReadonlyMap<string, number>): OpenAddress[] =>
      [...counts].map(([address, connections]) => ({
        address,
        services: byAddress.get(address)!.map(({ service }) => service),
        connections,
      }));
    return { open: listOf(open), quiet: listOf(quiet) };
  }
}

function failureOf({ problem, fix }: NetfilterProblem): ForwardingProblem {
  return { problem, fix };
}
