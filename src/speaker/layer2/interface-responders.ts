/** The responders of one protocol, ARP or NDP: opens and closes one on each interface that needs it (L2-83, L2-87). */

import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type {
  AnnouncedAddresses,
  ArpInterface,
  Drop,
  ReceivedFrame,
  Reply,
  ResolutionProtocol,
} from "../../protocols/layer2/index.ts";
import type { FilterInstruction, PacketSocketOptions } from "../../platform/linux/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import { type GroupMemberships, SolicitedNodeGroups } from "../lan/solicited-node-groups.ts";
import type { FrameSocket } from "../lan/wire-sockets.ts";

/** Time for joining multicast groups before other events are handled. */
const maxJoinMs = 2;
/**
 * An address is announced on so many interfaces at once. The schedule limits addresses, not frames, so the other interfaces
 * follow in later turns, with so many announcements in each (L2-260).
 */
const interfacesAtOnce = 4;
const latePerTurn = 256;
/**
 * Drop reasons in addition to the protocol's own: replies that the kernel did not accept, gratuitous frames that it did
 * not accept, and received frames that it dropped because this process read too slowly.
 */
const notSent = "not-sent";
export const gratuitousNotSent = "unasked-not-sent";
const notRead = "not-read";
/** The interface goes down or is removed, which has its own log line. */
const goingCodes: ReadonlySet<string> = new Set(["ENETDOWN", "ENODEV", "ENXIO"]);

export interface ResponderOptions<On extends ArpInterface> {
  readonly protocol: ResolutionProtocol<On>;
  /** The kernel passes only frames that match this filter. */
  readonly filter: readonly FilterInstruction[];
  readonly addresses: AnnouncedAddresses;
  readonly logger: Logger;
  readonly logsRequests: boolean;
  readonly openSocket: (options: PacketSocketOptions) => FrameSocket;
  /** Only for NDP, whose requests are sent to multicast groups. */
  readonly openMemberships?: (interfaceIndex: number) => GroupMemberships;
  readonly nowMs: () => number;
  /** The interface is new or changed: all announced addresses need gratuitous frames on it. */
  readonly onUp: (interfaceName: string) => void;
  /** `tryAgain` is to be called: soon after a working responder was lost, later if one could not be created. */
  readonly onError: (error: "lost" | "failed") => void;
}

interface Responder<On> {
  /** Replaced when the interface changes. */
  on: On;
  readonly socket: FrameSocket;
  readonly groups: SolicitedNodeGroups | undefined;
  /** The kernel refuses frames of this responder. This is logged once, as every frame would repeat it. */
  isNotSentLogged: boolean;
  /** The same for frames that were not read. */
  isNotReadLogged: boolean;
  /** The addresses whose gratuitous frames wait for a later turn, by their value. */
  readonly late: Map<bigint, IpAddress>;
}

export class InterfaceResponders<On extends ArpInterface> {
  readonly #drops: Map<string, number>;
  readonly #options: ResponderOptions<On>;
  readonly #responders = new Map<number, Responder<On>>();
  #wanted: readonly On[] = [];
  /**
   * Names of interfaces with a logged problem. It is logged once while it lasts, as pods change interfaces all the
   * time.
   */
  readonly #loggedErrors = new Set<string>();
  #joinImmediate: NodeJS.Immediate | undefined;
  #lateImmediate: NodeJS.Immediate | undefined;

  constructor(options: ResponderOptions<On>) {
    this.#options = options;
    const ownReasons = [notSent, gratuitousNotSent, notRead];
    const reasons = [...options.protocol.dropReasons, ...ownReasons];
    this.#drops = new Map(reasons.map((reason) => [reason, 0]));
  }

  /** Received frames without a reply, and own frames that were not sent, by reason, since the start of the process. */
  get drops(): ReadonlyMap<string, number> {
    for (const { socket } of this.#responders.values()) socket.reportLost();
    return this.#drops;
  }

  /** Names of the interfaces that have a responder. */
  get interfaces(): readonly string[] {
    return [...this.#responders.values()].map(({ on }) => on.name);
  }

  /** Opens and closes responders so that exactly these interfaces have one. */
  setWanted(wanted: readonly On[]): void {
    this.#wanted = wanted;
    const names = new Set(wanted.map(({ name }) => name));
    for (const name of this.#loggedErrors) if (!names.has(name)) this.#loggedErrors.delete(name);
    const byIndex = new Map(wanted.map((nic) => [nic.index, nic]));
    for (const [index, responder] of this.#responders) {
      const now = byIndex.get(index);
      if (now === undefined) this.#close(index, responder);
      else this.#follow(responder, now);
    }
    this.tryAgain();
  }

  /** Opens missing responders; to be called some time after a problem. */
  tryAgain(): void {
    for (const wanted of this.#wanted) {
      if (!this.#responders.has(wanted.index)) this.#open(wanted);
    }
    this.#scheduleJoins();
  }

  /** Clients may ask for the address from now on, on every interface, whichever interfaces it is announced on (L2-72). */
  addressAdded(ip: IpAddress): void {
    for (const { groups } of this.#responders.values()) groups?.add(ip);
    this.#scheduleJoins();
  }

  addressRemoved(ip: IpAddress): void {
    for (const { groups } of this.#responders.values()) groups?.remove(ip);
  }

  /** Whether any interface on which the address is announced has a responder. */
  isAnsweredSomewhere(ip: IpAddress): boolean {
    const { addresses } = this.#options;
    return [...this.#responders.values()].some(({ on }) => addresses.lookup(ip, on.name).found);
  }

  /**
   * Sends one gratuitous announcement on each interface. An error on one interface does not affect the others (L2-137).
   */
  sendGratuitous(ip: IpAddress, only: string | undefined): void {
    let left = interfacesAtOnce;
    for (const responder of this.#responders.values()) {
      if (only !== undefined && only !== responder.on.name) continue;
      if (left > 0) left -= Number(this.#sendOn(responder, ip));
      else {
        responder.late.set(ip.value, ip);
        this.#lateImmediate ??= setImmediate(() => this.#sendLate());
      }
    }
  }

  /** False if the address is not announced there, or not any more. */
  #sendOn({ on, socket }: Responder<On>, ip: IpAddress): boolean {
    const { protocol, addresses } = this.#options;
    const address = addresses.lookup(ip, on.name);
    if (!address.found) return false;
    for (const frame of protocol.gratuitousFrames(on, ip)) {
      const isSent = socket.send(frame);
      if (isSent || protocol.countsFailedTries) address.counters.gratuitousSent++;
      if (!isSent) this.#count(gratuitousNotSent);
    }
    return true;
  }

  #sendLate(): void {
    this.#lateImmediate = undefined;
    let left = latePerTurn;
    for (const responder of this.#responders.values()) {
      for (const [key, ip] of responder.late) {
        if (left-- === 0) {
          this.#lateImmediate = setImmediate(() => this.#sendLate());
          return;
        }
        responder.late.delete(key);
        this.#sendOn(responder, ip);
      }
    }
  }

  close(): void {
    clearImmediate(this.#lateImmediate);
    this.#lateImmediate = undefined;
    clearImmediate(this.#joinImmediate);
    this.#joinImmediate = undefined;
    this.#wanted = [];
    for (const [index, responder] of this.#responders) this.#close(index, responder);
  }

  #close(index: number, { on, socket, groups }: Responder<On>): void {
    this.#responders.delete(index);
    socket.close();
    groups?.close();
    this.#logDeleted(on);
  }

  #follow(responder: Responder<On>, now: On): void {
    const { mac, name, operState } = responder.on;
    responder.on = now;
    const hasCarrierNow = operState !== now.operState && now.operState === "up";
    if (mac !== now.mac || name !== now.name || hasCarrierNow) this.#options.onUp(now.name);
  }

  #open(on: On): void {
    const { protocol, addresses, logger, onUp, onError } = this.#options;
    let responder: Responder<On>;
    try {
      responder = this.#opened(on);
    } catch (error) {
      this.#logError(on.name, {
        op: `create${protocol.name}Responder`,
        error: explain(error as Error),
        msg: `failed to create ${protocol.name} responder, no address is announced on this interface`,
      });
      onError("failed");
      return;
    }
    this.#responders.set(on.index, responder);
    this.#loggedErrors.delete(on.name);
    logger.info({
      event: `create${protocol.name}Responder`,
      interface: on.name,
      msg: `created ${protocol.name} responder for interface`,
    });
    for (const ip of addresses.addresses(protocol.family)) responder.groups?.add(ip);
    onUp(on.name);
  }

  #opened(on: On): Responder<On> {
    const { protocol, filter, openSocket, openMemberships } = this.#options;
    const socket = openSocket({
      interfaceIndex: on.index,
      etherType: protocol.etherType,
      filter,
      onFrame: (frame) => this.#answer(on.index, frame),
      onFailure: (error) => this.#lost(on.index, error),
      onNotSent: (code) => this.#logNotSent(on.index, code),
      onLost: (frames) => this.#countNotRead(on.index, frames),
    });
    const groups = openMemberships && new SolicitedNodeGroups(openMemberships(on.index));
    return { on, socket, groups, isNotSentLogged: false, isNotReadLogged: false, late: new Map() };
  }

  /** Gratuitous frames redirect clients, so they are sent before groups are joined, and between them. */
  #scheduleJoins(): void {
    if (this.#options.openMemberships === undefined) return;
    this.#joinImmediate ??= setImmediate(() => {
      this.#joinImmediate = undefined;
      this.#joinSome();
    });
  }

  /**
   * Without its multicast group an address receives no requests if the network or the NIC filters by group. The other
   * addresses are not affected.
   */
  #joinSome(): void {
    const { nowMs, onError } = this.#options;
    const endMs = nowMs() + maxJoinMs;
    for (const { on, groups } of this.#responders.values()) {
      try {
        while (groups?.joinNext()) if (nowMs() >= endMs) return this.#scheduleJoins();
        this.#loggedErrors.delete(on.name);
      } catch (error) {
        this.#logNotJoined(on.name, error as Error);
        onError("failed");
      }
    }
  }

  #logNotJoined(name: string, error: Error): void {
    if ("code" in error && goingCodes.has(String(error.code))) return;
    this.#logError(name, {
      op: "watchMulticastGroup",
      error: error.message,
      msg:
        "failed to watch NDP multicast group for IP, clients may not find addresses on this interface; " +
        "trying again, a greater net.core.optmem_max may help",
    });
  }

  /**
   * The link went down or was removed. If the interface is still wanted shortly after, it gets a new responder
   * (L2-205).
   */
  #lost(index: number, error: Error): void {
    const responder = this.#responders.get(index);
    if (responder === undefined) return;
    this.#responders.delete(index);
    responder.groups?.close();
    this.#logDeleted(responder.on, error);
    this.#options.onError("lost");
  }

  #logNotSent(index: number, code: string): void {
    const responder = this.#responders.get(index);
    if (responder === undefined || responder.isNotSentLogged || goingCodes.has(code)) return;
    responder.isNotSentLogged = true;
    const { protocol, logger } = this.#options;
    logger.error({
      op: `send${protocol.name}`,
      interface: responder.on.name,
      error: `send: ${code}`,
      msg:
        `the kernel did not take ${protocol.name} frames for this interface, clients may not find addresses there; ` +
        "see its queue (tc -s qdisc), filters for what leaves it (nft, tc, eBPF) and the container's seccomp profile",
    });
  }

  /** Reasons are a flood, or too little CPU time for this process. */
  #countNotRead(index: number, frames: number): void {
    this.#count(notRead, frames);
    const responder = this.#responders.get(index);
    if (responder === undefined || responder.isNotReadLogged) return;
    responder.isNotReadLogged = true;
    const { protocol, logger } = this.#options;
    logger.warn({
      op: `read${protocol.name}`,
      interface: responder.on.name,
      frames,
      msg:
        `more ${protocol.name} questions came than were read, some got no answer and will be asked again; see who ` +
        "asks so much (tcpdump) and whether the container has enough CPU time; a greater net.core.rmem_default may help",
    });
  }

  #logDeleted({ name }: On, error?: Error): void {
    const { protocol, logger } = this.#options;
    logger.info({
      event: `delete${protocol.name}Responder`,
      interface: name,
      ...(error !== undefined && { error }),
      msg: `deleted ${protocol.name} responder for interface`,
    });
  }

  #logError(name: string, fields: Readonly<Record<string, unknown>>): void {
    if (this.#loggedErrors.has(name)) return;
    this.#loggedErrors.add(name);
    this.#options.logger.error({ ...fields, interface: name });
  }

  /** The fast path: synchronous, and by default without a log line for a packet. */
  #answer(index: number, frame: ReceivedFrame): void {
    const responder = this.#responders.get(index);
    if (responder === undefined) return;
    const { protocol, addresses, logsRequests } = this.#options;
    const outcome = protocol.answer(frame, responder.on, addresses);
    if (outcome.kind === "drop") this.#count(outcome.reason);
    else if (responder.socket.send(outcome.frame)) outcome.counters.responsesSent++;
    else this.#count(notSent);
    if (logsRequests) this.#logRequest(responder.on, outcome);
  }

  #count(reason: string, frames = 1): void {
    this.#drops.set(reason, (this.#drops.get(reason) ?? 0) + frames);
  }

  #logRequest({ name, mac }: On, outcome: Reply | Drop<string>): void {
    const { protocol, logger } = this.#options;
    if (outcome.kind === "reply") {
      const { senderIp, senderMac, target } = outcome.request();
      logger.debug({
        interface: name,
        ip: formatAddress(target),
        senderIP: formatAddress(senderIp),
        [protocol.name === "ARP" ? "senderMAC" : "senderLLAddr"]: senderMac,
        responseMAC: mac,
        msg: `got ${protocol.name} request for service IP, sending response`,
      });
    } else if (outcome.reason === "interface-not-matched") {
      logger.debug({
        op: `${protocol.name.toLowerCase()}RequestIgnore`,
        ...(outcome.target !== undefined && { ip: formatAddress(outcome.target) }),
        interface: name,
        reason: "notMatchInterface",
        msg: `got ${protocol.name} request on an interface not announced on`,
      });
    }
  }
}

/** Adds the fix to the one error that users meet: a container without the capability. */
function explain(error: Error): string {
  const isForbidden = "code" in error && (error.code === "EPERM" || error.code === "EACCES");
  if (!isForbidden) return error.message;
  return (
    `${error.message}: the speaker lacks the capability CAP_NET_RAW; in the DaemonSet's container set ` +
    'securityContext.capabilities.add: ["NET_RAW"] and run as root (manifests/metallb.yaml does)'
  );
}
