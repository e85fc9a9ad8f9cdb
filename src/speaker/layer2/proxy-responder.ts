/**
 * Answers ARP and NDP for the addresses of nodes whose speaker is absent, with the MAC addresses of those nodes (L2-231).
 * It sends gratuitous frames only for an address that moves to such a node, and has sockets only while there is one.
 */
import type { ProxiedInterface, ProtocolCommand } from "../../announce/announcing/index.ts";
import { formatAddress, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import {
  AnnouncedAddresses,
  arp,
  type ArpInterface,
  type GratuitousEvent,
  GratuitousSchedule,
  type InterfacePlan,
  ndp,
  type NdpInterface,
  paceIntervalMs,
  repeatIntervalMs,
  type ResolutionProtocol,
} from "../../protocols/layer2/index.ts";
import {
  arpRequestFilter,
  MulticastMemberships,
  neighborSolicitationFilter,
  PacketSocket,
  type PacketSocketOptions,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { OwnedService } from "../../announce/wire-checks/index.ts";
import { InterfaceResponders } from "./interface-responders.ts";

export interface ProxyResponderOptions {
  readonly logger: Logger;
  readonly ownedBy: (node: string) => Iterable<OwnedService>;
}

/** A speaker that is back needs a moment for its first pass. Meanwhile both give the same answer. */
const lingerMs = 2000;

export class ProxyResponder {
  readonly #options: ProxyResponderOptions;
  readonly #addresses = new AnnouncedAddresses();
  /** By absent node. */
  readonly #nodes = new Map<string, readonly ProxiedInterface[]>();
  /** The absent owner of each Service that is answered for, and of each address. */
  readonly #ownerOfService = new Map<string, string>();
  readonly #ownerOfAddress = new Map<string, string>();
  readonly #lingering = new NamedTimers((node) => this.#setNode(node, []));
  readonly #timers = new NamedTimers<"retry" | "repeat" | "pace">((name) =>
    name === "retry"
      ? this.#openSockets()
      : this.#burst({ kind: `${name}-timer`, nowMs: monotonicMs() }),
  );
  readonly #bursts = new GratuitousSchedule(this.#addresses);
  readonly #arp: InterfaceResponders<ArpInterface>;
  readonly #ndp: InterfaceResponders<NdpInterface>;
  #plan: Pick<InterfacePlan, "arp" | "ndp"> = { arp: [], ndp: [] };

  constructor(options: ProxyResponderOptions) {
    this.#options = options;
    this.#arp = new InterfaceResponders({ ...this.#shared(arp), filter: arpRequestFilter });
    this.#ndp = new InterfaceResponders({
      ...this.#shared(ndp),
      filter: neighborSolicitationFilter,
      openMemberships: (index) => new MulticastMemberships(index),
    });
  }

  /** Takes all absent nodes, each with the interfaces for which this speaker answers. */
  setAbsent(nodes: ReadonlyMap<string, readonly ProxiedInterface[]>): void {
    for (const node of this.#nodes.keys()) {
      if (!nodes.has(node)) this.#lingering.setOnce(node, lingerMs);
    }
    for (const [node, interfaces] of nodes) {
      this.#lingering.cancel(node);
      this.#setNode(node, interfaces);
    }
  }

  setInterfaces(plan: InterfacePlan): void {
    this.#plan = plan;
    if (this.#nodes.size > 0) this.#openSockets();
  }

  ownerChanged({ service, owned }: Extract<ProtocolCommand, { kind: "owner-changed" }>): void {
    if (this.#nodes.size === 0) return;
    this.#withdraw(service);
    if (owned === undefined) return;
    this.#answerFor(owned);
    // A speaker that is back announces when its node is ready.
    if ([...this.#lingering.names()].includes(owned.owner)) return;
    // Clients would go on sending to the former owner, which may have no pod any more, or be dead.
    for (const ip of this.#addresses.addressesOf(service))
      this.#burst({ kind: "announced", ip, nowMs: monotonicMs() });
  }

  /** The answers that other machines get from this speaker if they ask for the address. */
  answersFor(ip: IpAddress): { readonly on: string; readonly mac: MacAddress }[] {
    if (this.#nodes.size === 0) return [];
    return this.#interfacesOf(ip).filter(({ on }) => this.#addresses.lookup(ip, on).found);
  }

  close(): void {
    this.#lingering.cancelAll();
    this.#timers.cancelAll();
    this.#arp.close();
    this.#ndp.close();
  }

  #setNode(node: string, interfaces: readonly ProxiedInterface[]): void {
    if (textOf(interfaces) === textOf(this.#nodes.get(node) ?? [])) return;
    for (const [service, owner] of this.#ownerOfService) {
      if (owner === node) this.#withdraw(service);
    }
    if (interfaces.length === 0) this.#nodes.delete(node);
    else this.#nodes.set(node, interfaces);
    for (const owned of this.#options.ownedBy(node)) this.#answerFor(owned);
    this.#openSockets();
    const msg =
      interfaces.length === 0
        ? "not answering for the addresses of this node any more"
        : "answering ARP and NDP for the addresses of this node, with its MAC address, while its speaker is absent";
    this.#options.logger.info({ op: "proxyAnswers", node, interfaces: textOf(interfaces), msg });
  }

  #answerFor({ service, ips, owner, interfaces }: OwnedService): void {
    const proxied = this.#nodes.get(owner)?.filter(({ theirs }) => {
      return interfaces?.has(theirs.name) ?? true;
    });
    if (proxied === undefined) return;
    this.#ownerOfService.set(service, owner);
    for (const ip of ips) {
      const names = proxied.flatMap(({ on, theirs }) =>
        theirs.families.includes(ip.family) ? on : [],
      );
      this.#ownerOfAddress.set(formatAddress(ip), owner);
      const isFirst = this.#addresses.announce(service, ip, new Set(names));
      if (isFirst && ip.family === 6) this.#ndp.addressAdded(ip);
    }
  }

  #burst(event: GratuitousEvent): void {
    for (const command of this.#bursts.step(event)) {
      if (command.kind === "set-repeat-timer") this.#timers.set("repeat", repeatIntervalMs);
      else if (command.kind === "set-pace-timer") this.#timers.set("pace", paceIntervalMs);
      else (command.ip.family === 4 ? this.#arp : this.#ndp).sendGratuitous(command.ip, command.on);
    }
  }

  #withdraw(service: string): void {
    this.#ownerOfService.delete(service);
    for (const ip of this.#addresses.withdraw(service)) {
      this.#ownerOfAddress.delete(formatAddress(ip));
      this.#burst({ kind: "handed-over", ip, nowMs: monotonicMs() });
      if (ip.family === 6) this.#ndp.addressRemoved(ip);
    }
  }

  #interfacesOf(ip: IpAddress): readonly ProxiedInterface[] {
    return this.#nodes.get(this.#ownerOfAddress.get(formatAddress(ip)) ?? "") ?? [];
  }

  #openSockets(): void {
    const names = new Set([...this.#nodes.values()].flat().map(({ on }) => on));
    this.#arp.setWanted(this.#plan.arp.filter(({ name }) => names.has(name)));
    this.#ndp.setWanted(this.#plan.ndp.filter(({ name }) => names.has(name)));
  }

  #shared<On extends ArpInterface>(protocol: ResolutionProtocol<On>) {
    const { logger } = this.#options;
    const proxying = (on: On): On => ({
      ...on,
      macFor: (ip: IpAddress) =>
        this.#interfacesOf(ip).find((proxied) => proxied.on === on.name)?.mac ?? on.mac,
    });
    const forAbsent: ResolutionProtocol<On> = {
      ...protocol,
      answer: (received, on, addresses) => protocol.answer(received, proxying(on), addresses),
      gratuitousFrames: (on, ip) => protocol.gratuitousFrames(proxying(on), ip),
    };
    return {
      protocol: forAbsent,
      addresses: this.#addresses,
      // Users take the lines about new responders for a change of the interfaces.
      logger: { ...logger, info: () => undefined },
      logsRequests: false,
      openSocket: (options: PacketSocketOptions) => new PacketSocket(options),
      nowMs: monotonicMs,
      onUp: () => undefined,
      onError: () => this.#timers.set("retry", 1000),
    };
  }
}

function textOf(interfaces: readonly ProxiedInterface[]): string {
  return interfaces.map(({ on, theirs, mac }) => `${theirs.name} (${mac}) on ${on}`).join(", ");
}
