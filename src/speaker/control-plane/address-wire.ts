/** ARP and NDP for the control plane's address: asks who else has it, and answers where the kernel does not (CP-14, CP-19). */
import type { Placement } from "../../announce/control-plane/index.ts";
import {
  arpRequestFilter,
  MulticastMemberships,
  neighborSolicitationFilter,
  PacketSocket,
  readArpIgnore,
} from "../../platform/linux/index.ts";
import type { Logger } from "../../platform/process/index.ts";
import {
  type Family,
  formatAddress,
  type IpAddress,
  isSameAddress,
  type MacAddress,
} from "../../protocols/ip/index.ts";
import {
  AnnouncedAddresses,
  arp,
  ndp,
  type NdpInterface,
  planInterfaces,
  type Sighting,
  solicitedNodeGroup,
} from "../../protocols/layer2/index.ts";
import { setNeighbor } from "../lan/rtnetlink.ts";
import { WireSockets } from "../lan/wire-sockets.ts";

interface AddressWireOptions {
  readonly addresses: readonly IpAddress[];
  readonly logger: Logger;
  readonly onSighted: (mac: MacAddress, isForOwnAddress: boolean) => void;
  /** A machine wants to use the address that this node answers for. */
  readonly onProbed: () => void;
}

type Whom = "self" | { readonly mac: MacAddress };

interface Responder {
  readonly interfaceIndex: number;
  close(): void;
}

export class AddressWire {
  /** Why this node does not answer although it should. */
  failure: string | undefined;
  readonly #options: AddressWireOptions;
  readonly #sockets: WireSockets;
  readonly #table = new AnnouncedAddresses();
  readonly #responders = new Map<Family, Responder>();
  #placement: Placement | undefined;
  #answersFor: Whom | undefined;

  constructor(options: AddressWireOptions) {
    const { addresses, logger } = options;
    this.#options = options;
    this.#sockets = new WireSockets({
      logger,
      onSighting: (seen) => this.#sight(seen),
      onFlood: () => {},
    });
    const v4 = addresses.filter(({ family }) => family === 4).map(({ value }) => Number(value));
    this.#sockets.setRanges(v4.map((first) => ({ first, last: first })));
    for (const ip of addresses) this.#table.announce("", ip, "all");
  }

  setPlacement(placement: Placement | undefined): void {
    this.#placement = placement;
    this.#sockets.setInterfaces(placement ? planInterfaces([placement.link]).asking : []);
    this.review();
  }

  answerFor(whom: Whom | undefined): void {
    this.#answersFor = whom;
    this.review();
  }

  /** No event says that kube-proxy has set `arp_ignore`. */
  review(): void {
    this.failure = undefined;
    for (const ip of this.#options.addresses) {
      const index = this.#mustAnswer(ip) ? this.#placement?.link.index : undefined;
      if (this.#responders.get(ip.family)?.interfaceIndex === index) continue;
      this.#closeResponder(ip.family);
      try {
        if (index !== undefined) this.#responders.set(ip.family, this.#openResponder(ip, index));
      } catch (error) {
        this.failure = (error as Error).message;
      }
    }
  }

  /** An answer to duplicate address detection goes to all hosts and would draw the clients, so IPv6 uses a usual request. */
  ask(ownToo: boolean): void {
    const { link, neighbors } = this.#placement ?? {};
    for (const ip of link ? [...(ownToo ? neighbors! : []), ...this.#options.addresses] : []) {
      if (ip.family === 6) this.#sockets.ask(ip);
      else this.#sockets.probe(ip, new Set([link!.name]));
    }
  }

  /** Lets this node reach the address on a node that does not answer for it. */
  sendVia(mac: MacAddress): void {
    try {
      for (const ip of this.#options.addresses)
        if (this.#placement) setNeighbor(this.#placement.link.index, ip, mac);
    } catch {
      // The kernel asks by itself then.
    }
  }

  close(): void {
    this.setPlacement(undefined);
    this.#sockets.close();
  }

  /** For an address on `lo` the kernel never answers NDP, and ARP only without `arp_ignore`. Above 1 that stops it on any interface. */
  #mustAnswer(ip: IpAddress): boolean {
    const link = this.#placement?.link;
    if (this.#answersFor === undefined || link?.mac === undefined) return false;
    if (ip.family === 6 || this.#answersFor !== "self") return true;
    const arpIgnore = Math.max(readArpIgnore("all") ?? 1, readArpIgnore(link.name) ?? 1);
    return arpIgnore > (link.addresses.includes(formatAddress(ip)) ? 1 : 0);
  }

  #openResponder(ip: IpAddress, interfaceIndex: number): Responder {
    const protocol = ip.family === 4 ? arp : ndp;
    const socket: PacketSocket = new PacketSocket({
      interfaceIndex,
      etherType: protocol.etherType,
      filter: ip.family === 4 ? arpRequestFilter : neighborSolicitationFilter,
      onFrame: (frame) => {
        const outcome = protocol.answer(frame, this.#answeringInterface(ip), this.#table);
        if (outcome.kind === "reply") socket.send(outcome.frame);
      },
      onFailure: () => this.#closeResponder(ip.family),
    });
    const groups = new MulticastMemberships(interfaceIndex);
    const close = (): void => {
      socket.close();
      groups.close();
    };
    try {
      if (ip.family === 6) groups.join(solicitedNodeGroup(ip));
    } catch (error) {
      close();
      throw error;
    }
    return { interfaceIndex, close };
  }

  /** Without a link-local address the answer comes from the address itself, as the kernel's does. */
  #answeringInterface(ip: IpAddress): NdpInterface & { macFor: () => MacAddress } {
    const { link } = this.#placement!;
    const whom = this.#answersFor!;
    const linkLocal = (ip.family === 6 && planInterfaces([link]).ndp[0]?.linkLocal) || ip;
    return {
      ...link,
      mac: link.mac!,
      linkLocal,
      macFor: () => (whom === "self" ? link.mac! : whom.mac),
    };
  }

  #closeResponder(family: Family): void {
    this.#responders.get(family)?.close();
    this.#responders.delete(family);
  }

  #sight({ ip, mac, kind }: Sighting): void {
    const { addresses, onSighted, onProbed } = this.#options;
    const isAmong = (some: readonly IpAddress[] = []): boolean =>
      some.some((known) => isSameAddress(known, ip));
    if (kind === "answers" && isAmong(this.#placement?.neighbors)) onSighted(mac, true);
    if (!isAmong(addresses)) return;
    if (kind !== "probes") onSighted(mac, false);
    else if (ip.family === 6 && this.#answersFor === "self") onProbed();
  }
}
