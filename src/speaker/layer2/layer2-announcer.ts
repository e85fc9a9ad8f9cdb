/** Carries out layer 2 announcements: responders for ARP and NDP on every suitable interface, and gratuitous frames. */

import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import {
  AnnouncedAddresses,
  arp,
  type ArpInterface,
  type GratuitousEvent,
  GratuitousSchedule,
  type InterfaceSet,
  ndp,
  type NdpInterface,
  type InterfacePlan,
  paceIntervalMs,
  type ResolutionProtocol,
  repeatIntervalMs,
} from "../../protocols/layer2/index.ts";
import {
  arpRequestFilter,
  MulticastMemberships,
  neighborSolicitationFilter,
  PacketSocket,
  type PacketSocketOptions,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import { InterfaceResponders } from "./interface-responders.ts";
import { KernelAnswering, type KernelCounts } from "./kernel-answering.ts";
import {
  type KernelTable,
  type Layer2Responder,
  packetSocketsAlone,
  type ResponderInUse,
} from "./layer2-responder.ts";
import type { GroupMemberships } from "../lan/solicited-node-groups.ts";
import type { KernelStatus } from "../../model/speaker-api/index.ts";
import type { FrameSocket } from "../lan/wire-sockets.ts";

const retryMs = 10_000;
const reopenMs = 1000;
/** Time for an interface to get its link-local address before a warning. */
const linkLocalWaitMs = 10_000;
/** The counters of a withdrawn address stay for at least this time, in which Prometheus reads their last values. */
const countersKeptMs = 10 * 60_000;

export interface AnnouncerOptions {
  readonly logger: Logger;
  /** Log every request that is answered, at debug level; default false. */
  readonly logsRequests?: boolean;
  /** Which responder to use; default: packet sockets alone. */
  readonly responder?: Layer2Responder;
  /**
   * How long this speaker may be silent before others take over, in milliseconds; undefined: no speaker would do so
   * soon.
   */
  readonly silenceLimitMs?: () => number | undefined;
  /** The time between further gratuitous frames for each address; default 0: there are none. */
  readonly refreshMs?: number;
  /** Default: a packet socket of the kernel. */
  readonly openSocket?: (options: PacketSocketOptions) => FrameSocket;
  /** Default: memberships of this host. */
  readonly openMemberships?: (interfaceIndex: number) => GroupMemberships;
  /** Default: the machine's monotonic clock. */
  readonly nowMs?: () => number;
}

type TimerName = "repeat" | "pace" | "refresh" | "retry" | "reopen" | "unanswerable";

/** The methods that both protocols' responders share. */
type Announcing = Pick<
  InterfaceResponders<ArpInterface>,
  "addressAdded" | "addressRemoved" | "sendGratuitous"
>;

/** Counts of one protocol: interfaces with a responder, and frames without a reply by reason. */
export interface ProtocolCounts {
  readonly protocol: "arp" | "ndp";
  readonly interfaces: readonly string[];
  readonly drops: ReadonlyMap<string, number>;
}

export class Layer2Announcer {
  readonly addresses = new AnnouncedAddresses();
  readonly #bursts = new GratuitousSchedule(this.addresses);
  readonly #options: AnnouncerOptions;
  readonly #nowMs: () => number;
  readonly #timers: NamedTimers<TimerName>;
  readonly #arp: InterfaceResponders<ArpInterface>;
  readonly #ndp: InterfaceResponders<NdpInterface>;
  readonly #kernel: KernelAnswering | undefined;
  /** When the addresses that still have counters were withdrawn, by their text. The oldest comes first. */
  readonly #withdrawn = new Map<string, { readonly ip: IpAddress; readonly atMs: number }>();
  /** With `refreshMs`: the Services that are announced, and not being handed over. */
  readonly #refreshed = new Set<string>();
  #responder: ResponderInUse;
  #isUnanswerableLogged = false;

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? monotonicMs;
    this.#timers = new NamedTimers((name) => this.#onTimer(name));
    const openMemberships =
      options.openMemberships ?? ((index: number) => new MulticastMemberships(index));
    this.#arp = new InterfaceResponders({
      ...this.#responderOptions(arp),
      filter: arpRequestFilter,
    });
    this.#ndp = new InterfaceResponders({
      ...this.#responderOptions(ndp),
      filter: neighborSolicitationFilter,
      openMemberships,
    });
    const { kernel, ...responder } = options.responder ?? packetSocketsAlone;
    this.#responder = responder;
    this.#kernel = kernel && this.#answerInKernel(kernel);
  }

  /** The responder in use. After an error in the kernel it is another one than at the start. */
  get responder(): ResponderInUse {
    return this.#responder;
  }

  /** Takes the machine's interfaces, and opens and closes responders to match them (L2-83, L2-87). */
  setInterfaces(plan: InterfacePlan): void {
    // The kernel comes first: frames that the process sends from a new MAC address may bring requests at once.
    this.#kernel?.setInterfaces(plan);
    this.#arp.setWanted(plan.arp);
    this.#ndp.setWanted(plan.ndp);
    this.#timers.setOnce("unanswerable", linkLocalWaitMs);
  }

  /** Answers for the address on these interfaces from now on, and sends gratuitous frames there (L2-71, L2-130). */
  announce(service: string, ip: IpAddress, interfaces: InterfaceSet): void {
    if (this.addresses.announce(service, ip, interfaces)) this.#respondersFor(ip).addressAdded(ip);
    this.#kernel?.follow(ip);
    this.#burst({ kind: "announced", ip, nowMs: this.#nowMs() });
    if (ip.family === 6) this.#timers.setOnce("unanswerable", linkLocalWaitMs);
    if (!this.#options.refreshMs) return;
    this.#refreshed.add(service);
    this.#timers.setOnce("refresh", this.#options.refreshMs);
  }

  /** Sends no more gratuitous frames for the Service, and goes on answering (L2-134). */
  handOver(service: string): void {
    this.#refreshed.delete(service);
    const nowMs = this.#nowMs();
    for (const ip of this.addresses.addressesOf(service)) {
      this.#burst({ kind: "handed-over", ip, nowMs });
    }
  }

  /** The same for all Services. */
  handOverAll(): void {
    this.#refreshed.clear();
    const nowMs = this.#nowMs();
    for (const ip of [...this.addresses.addresses(4), ...this.addresses.addresses(6)]) {
      this.#burst({ kind: "handed-over", ip, nowMs });
    }
  }

  /** Stops answering at once; nothing is sent (L2-73, L2-76). */
  withdraw(service: string): void {
    this.#refreshed.delete(service);
    const used = this.addresses.addressesOf(service);
    const unused = this.addresses.withdraw(service);
    for (const ip of unused) this.#respondersFor(ip).addressRemoved(ip);
    for (const ip of used) this.#kernel?.follow(ip);
    this.#ageCounters(unused);
  }

  counts(): ProtocolCounts[] {
    const { interfaces, drops } = this.#arp;
    return [
      { protocol: "arp", interfaces, drops },
      { protocol: "ndp", interfaces: this.#ndp.interfaces, drops: this.#ndp.drops },
    ];
  }

  /** To be called when another event woke the process. */
  onWake(): void {
    this.#kernel?.onWake();
  }

  /** Undefined if the kernel never answered. */
  kernelCounts(): KernelCounts | undefined {
    return this.#kernel?.counts();
  }

  /** Undefined while the kernel does not answer. */
  kernelStatus(): KernelStatus | undefined {
    return this.#kernel?.status();
  }

  close(): void {
    this.#kernel?.close();
    this.#timers.cancelAll();
    this.#arp.close();
    this.#ndp.close();
  }

  /** With DHCP or a large pool, new addresses come for as long as the speaker runs (L2-144). */
  #ageCounters(withdrawn: readonly IpAddress[]): void {
    const nowMs = this.#nowMs();
    for (const ip of withdrawn) {
      const text = formatAddress(ip);
      this.#withdrawn.delete(text);
      this.#withdrawn.set(text, { ip, atMs: nowMs });
    }
    for (const [text, { ip, atMs }] of this.#withdrawn) {
      if (nowMs - atMs < countersKeptMs) return;
      this.#withdrawn.delete(text);
      if (this.addresses.userCount(ip) > 0) continue;
      this.addresses.forgetCounters(text);
      this.#kernel?.forgetAnswers(text);
    }
  }

  #answerInKernel(kernel: KernelTable): KernelAnswering {
    const { logger, silenceLimitMs } = this.#options;
    return new KernelAnswering({
      kernel,
      addresses: this.addresses,
      logger,
      nowMs: this.#nowMs,
      silenceLimitMs,
      onGivenUp: (explanation) => {
        this.#responder = { mode: "packet", reason: "gave-up", explanation };
      },
    });
  }

  #responderOptions<On extends ArpInterface>(protocol: ResolutionProtocol<On>) {
    const { logger, logsRequests = false, openSocket } = this.#options;
    return {
      protocol,
      addresses: this.addresses,
      logger,
      logsRequests,
      openSocket: openSocket ?? ((socket: PacketSocketOptions) => new PacketSocket(socket)),
      nowMs: this.#nowMs,
      onUp: (name: string) => {
        const { family } = protocol;
        this.#burst({ kind: "interface-came-up", name, family, nowMs: this.#nowMs() });
      },
      onError: (error: "failed" | "lost") =>
        error === "lost"
          ? this.#timers.set("reopen", reopenMs)
          : this.#timers.set("retry", retryMs),
    };
  }

  #respondersFor({ family }: IpAddress): Announcing {
    return family === 4 ? this.#arp : this.#ndp;
  }

  #onTimer(name: TimerName): void {
    switch (name) {
      case "repeat":
      case "pace":
        return this.#burst({ kind: `${name}-timer`, nowMs: this.#nowMs() });
      case "refresh":
        return this.#refresh();
      case "unanswerable":
        return this.#logUnanswerable();
      default:
        this.#arp.tryAgain();
        this.#ndp.tryAgain();
    }
  }

  #refresh(): void {
    if (this.#refreshed.size === 0) return;
    const ips = this.#refreshed.values().flatMap((service) => this.addresses.addressesOf(service));
    this.#burst({ kind: "refresh", ips, nowMs: this.#nowMs() });
    this.#timers.set("refresh", this.#options.refreshMs!);
  }

  #burst(event: GratuitousEvent): void {
    for (const command of this.#bursts.step(event)) {
      if (command.kind === "set-repeat-timer") this.#timers.set("repeat", repeatIntervalMs);
      else if (command.kind === "set-pace-timer") this.#timers.set("pace", paceIntervalMs);
      else this.#respondersFor(command.ip).sendGratuitous(command.ip, command.on);
    }
  }

  /**
   * Logged once until every address has a responder. Without this line it would not show that a node cannot answer for
   * IPv6.
   */
  #logUnanswerable(): void {
    const unanswerable = [...this.addresses.addresses(6)].filter(
      (ip) => this.#arp.isAnsweredSomewhere(ip) && !this.#ndp.isAnsweredSomewhere(ip),
    );
    const [first] = unanswerable;
    const isNewProblem = first !== undefined && !this.#isUnanswerableLogged;
    this.#isUnanswerableLogged = first !== undefined;
    if (!isNewProblem) return;
    this.#options.logger.warn({
      op: "createNDPResponder",
      ip: formatAddress(first),
      addresses: unanswerable.length,
      msg:
        "IPv6 addresses are announced, but no interface can answer for them: an interface needs a link-local " +
        "address of its own; see net.ipv6.conf.NAME.disable_ipv6 and addr_gen_mode, and whether the cable is in",
    });
  }
}
