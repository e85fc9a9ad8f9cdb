/** The ring of the control plane pods. It is the speakers' protocol, with a port and a key of its own. */
import {
  formatReport,
  type Placement,
  type PodBeacon,
  type PodMember,
  PodSearch,
  type PodTimes,
  reportField,
  searchMs,
} from "../../announce/control-plane/index.ts";
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import { GossipSockets } from "../../platform/gossip/index.ts";
import { sendFrame } from "../../platform/linux/index.ts";
import {
  type Logger,
  monotonicMs,
  NamedTimers,
  restartNumber,
} from "../../platform/process/index.ts";
import { addressBytes, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { type NetworkInterface, RingNeighbors } from "../../protocols/layer2/index.ts";
import { lanTimings } from "../../protocols/memberlist/index.ts";
import { Ring, type RingCommand, type RingEvent } from "../../protocols/ring/index.ts";
import { type Discovery, openDiscovery } from "./discovery.ts";
import type { PodKeys } from "./pod-keys.ts";
import type { PodSettings } from "./settings.ts";

interface PodRingOptions extends Pick<PodSettings, "addresses" | "nodes" | "gossipPort"> {
  readonly name: string;
  readonly keys: PodKeys;
  readonly times: PodTimes;
  readonly placement: Placement;
  readonly logger: Logger;
  /** The reports of the other living members. */
  readonly onMembers: (reports: ReadonlyMap<string, string>) => void;
  readonly onStrangers: (strangers: readonly PodMember[]) => void;
}

const searchTimer = "search";

export class PodRing {
  readonly #options: PodRingOptions;
  readonly #ring: Ring;
  readonly #others: PodSearch;
  readonly #neighbors: RingNeighbors;
  readonly #timers = new NamedTimers((name) =>
    name === searchTimer ? this.#search() : this.#step({ kind: "timer", name }),
  );
  #sockets: GossipSockets | undefined;
  #discovery: Discovery | undefined;
  #beacon = "";

  constructor(options: PodRingOptions) {
    const addr = addressBytes(options.placement.own);
    this.#options = options;
    this.#others = new PodSearch({
      nodes: options.nodes.map(formatAddress),
      gossipPort: options.gossipPort,
      isMember: (address) => this.#isMember(address),
    });
    this.#neighbors = new RingNeighbors(addr);
    this.#ring = new Ring({
      name: options.name,
      addr,
      port: options.gossipPort,
      timings: lanTimings,
      isEncrypted: true,
      random: Math.random,
      heartbeatMs: options.times.heartbeatMs,
      failoverMs: options.times.silenceMs,
      firstSeq: restartNumber(),
    });
  }

  get problems(): ControlPlaneProblem[] {
    return this.#others.problems;
  }

  /** Rejects if a port is taken. */
  async start(): Promise<void> {
    const { placement, gossipPort: port, keys, addresses } = this.#options;
    this.#sockets = await GossipSockets.open({
      address: formatAddress(placement.own),
      port,
      keys: keys.keyring,
      compresses: false,
      verifiesIncoming: true,
      verifiesOutgoing: true,
      tcpTimeoutMs: lanTimings.tcpTimeoutMs,
      onEvent: (event) => this.#step(event),
      onProblem: () => {},
    });
    this.#step({ kind: "start" });
    this.#discovery = await openDiscovery({
      ...this.#options,
      port: port + 1,
      address: addresses[0]!,
      keys: () => keys.keys,
      onHeard: (ip, beacon) => this.#found(ip, beacon),
    });
    this.#search();
  }

  /** The beacon is not encrypted, so it has only what other rings need. */
  publish(report: string, { state, term, faults, macs }: PodMember): void {
    this.#beacon = formatReport({ state, term, faults, macs, addresses: [] });
    this.#step({ kind: "meta", fields: new Map([[reportField, report]]) });
  }

  setInterfaces(interfaces: readonly NetworkInterface[]): void {
    if (this.#neighbors.setInterfaces(interfaces)) this.#step({ kind: "link-returned" });
  }

  /** The others notice the silence, and then ask the address itself. */
  close(): void {
    this.#timers.cancelAll();
    this.#discovery?.close();
    this.#sockets?.close();
    this.#sockets = undefined;
  }

  #search(): void {
    this.#timers.set(searchTimer, searchMs);
    this.#discovery?.send(this.#beacon);
    this.#join(this.#others.search(monotonicMs()));
    this.#options.onStrangers(this.#others.strangers);
  }

  #found(ip: IpAddress, beacon: PodBeacon | undefined): void {
    this.#join(this.#others.heard(formatAddress(ip), monotonicMs(), beacon));
  }

  #isMember(address: string): boolean {
    return this.#ring.gossip.members
      .values()
      .some((member) => member.address === address && this.#ring.isAlive(member.name));
  }

  #join(addresses: readonly string[]): void {
    for (const address of addresses)
      this.#step({ kind: "join", addresses: [{ address, port: this.#options.gossipPort }] });
  }

  #step(event: RingEvent): void {
    const commands = this.#ring.step(event, monotonicMs());
    for (const command of commands) this.#run(command);
    // Later, as the election answers with a report, which is another step.
    if (commands.some(({ kind }) => kind === "member")) setImmediate(() => this.#reportMembers());
  }

  #reportMembers(): void {
    const others = [...this.#ring.alive()].filter((name) => name !== this.#options.name);
    const reports = others.map(
      (name) => [name, this.#ring.speakerMeta(name)?.fields.get(reportField) ?? ""] as const,
    );
    if (this.#sockets) this.#options.onMembers(new Map(reports));
  }

  #run(command: RingCommand): void {
    if (command.kind === "set-timer") this.#timers.set(command.name, command.ms);
    if (command.kind === "cancel-timer") this.#timers.cancel(command.name);
    if (command.kind === "resolve") this.#resolve(command.address);
    if (command.kind === "member" && command.change !== "update")
      this.#options.logger.info({
        op: "memberlist",
        node: command.member.name,
        msg: `member event: ${command.change}`,
      });
    const sockets = this.#sockets;
    if (sockets === undefined) return;
    if (command.kind === "send") sockets.send(command);
    if (command.kind === "dial") sockets.dial(command);
    if (command.kind === "answer") sockets.answer(command.stream, command.message);
  }

  #resolve(address: string): void {
    const request = this.#neighbors.request(address);
    try {
      if (request) sendFrame(request.interfaceIndex, request.frame);
    } catch {
      // The kernel asks as well, only later.
    }
  }
}
