/** Carries out what `NodeAddress` decides: writes the address, answers and announces by ARP and NDP, and keeps the BGP sessions. */
import {
  type AddressCommand,
  type AddressWrite,
  NodeAddress,
  type Placement,
} from "../../announce/control-plane/index.ts";
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import { sendFrame } from "../../platform/linux/index.ts";
import { atMostEvery, type Logger, NamedTimers } from "../../platform/process/index.ts";
import { notice } from "../../protocols/bgp/index.ts";
import type { IpAddress, MacAddress } from "../../protocols/ip/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { PeerConnection } from "../peering/peer-connection.ts";
import { SessionEvents } from "../peering/session-events.ts";
import { setAddress } from "../lan/rtnetlink.ts";
import { AddressWire } from "./address-wire.ts";
import { HandoverTables } from "./handover-tables.ts";
import { knockVia } from "./knock-via.ts";
import type { PodSettings } from "./settings.ts";

interface AnnouncerOptions extends PodSettings {
  readonly name: string;
  readonly logger: Logger;
  readonly interfaces: readonly NetworkInterface[];
  readonly onSighted: (mac: MacAddress, isForOwnAddress: boolean) => void;
}

/** Cease, administrative shutdown. */
const shutdown = notice(6, 2);

export class AddressAnnouncer {
  readonly wire: AddressWire;
  readonly tables: HandoverTables;
  /** Whether the last `keep` has worked. */
  keeping = Promise.resolve(false);
  readonly #addresses: readonly IpAddress[];
  readonly #machine: NodeAddress;
  readonly #logger: Logger;
  readonly #sessions: readonly PeerConnection[];
  readonly #timers = new NamedTimers<"renew">(() => this.#run(this.#machine.renew()));
  #interfaces: readonly NetworkInterface[];
  #placement: Placement | undefined;
  #role: "owner" | "keeper" | undefined;

  constructor(options: AnnouncerOptions) {
    const { addresses, peers, name: nodeName, logger } = options;
    this.#addresses = addresses;
    this.#machine = new NodeAddress(addresses, peers.length > 0);
    this.#logger = logger;
    this.#interfaces = options.interfaces;
    this.wire = new AddressWire({ ...options, onProbed: atMostEvery(100, () => this.announce()) });
    this.tables = new HandoverTables(addresses, logger);
    const shared = { nodeName, logger, interfaces: () => this.#interfaces, onChange: () => {} };
    this.#sessions = peers.map(
      (peer) => new PeerConnection({ ...shared, peer, events: new SessionEvents(nodeName) }),
    );
  }

  get isOnNode(): boolean {
    return this.#machine.isOnNode;
  }

  /** Why clients would not reach the address on this node. */
  get problem(): ControlPlaneProblem | undefined {
    const { failure } = this.wire;
    if (failure === undefined) return this.#machine.problem(this.#sessions);
    const message = `cannot answer ARP or NDP: ${failure}`;
    return { code: "cannot-set-address", message, fix: "give the pod NET_RAW" };
  }

  setInterfaces(interfaces: readonly NetworkInterface[], placement: Placement | undefined): void {
    [this.#interfaces, this.#placement] = [interfaces, placement];
    for (const session of this.#sessions) session.followInterfaces();
    if (this.#sessions.length === 0) this.wire.setPlacement(placement);
    this.#run(this.#machine.setInterfaces(interfaces, placement));
  }

  review(): void {
    this.wire.review();
  }

  /** Undefined gives the address up. */
  setTerm(term: number | undefined): void {
    this.#role = term === undefined ? undefined : "owner";
    this.#run(this.#machine.setTerm(term));
    this.wire.answerFor(this.#role && "self");
    void this.tables.silenceArp([]);
  }

  /** A node that would go on answering ARP gives the address up instead. */
  keep(): void {
    this.#role = "keeper";
    this.#run(this.#machine.keep());
    this.wire.answerFor(undefined);
    const own = this.#sessions.length === 0 ? (this.#placement?.neighbors ?? []) : [];
    this.keeping = this.tables.silenceArp(own).then((works) => {
      if (!works && this.#role === "keeper") this.setTerm(undefined);
      return works;
    });
  }

  /** For a node whose pod is away. */
  answerFor(mac: MacAddress | undefined): void {
    if (this.#role !== "owner") this.wire.answerFor(mac === undefined ? undefined : { mac });
  }

  /** Whether the port of each address takes a connection on the node with this MAC address. */
  async isOpenAt(mac: MacAddress, destinationPort: number): Promise<boolean> {
    const { link, neighbors = [] } = this.#placement ?? {};
    const knocks = this.#addresses.flatMap((destination) => {
      const source = neighbors.find(({ family }) => family === destination.family);
      return source ? knockVia({ source, destination, destinationPort }, link!.index, mac) : [];
    });
    return !(await Promise.all(knocks)).includes(false);
  }

  announce(): void {
    this.#run(this.#machine.announce());
  }

  /** The owner's address stays for so long. */
  async close(lifetimeMs: number): Promise<void> {
    this.#role = undefined;
    this.#timers.cancelAll();
    this.#run(this.#machine.stop(lifetimeMs));
    this.wire.close();
    this.tables.close();
    await Promise.all(this.#sessions.map((session) => session.stop(shutdown)));
  }

  #run(commands: readonly AddressCommand[]): void {
    for (const command of commands) {
      if (command.kind === "write") this.#write(command);
      else if (command.kind === "send") this.#send(command.link, command.frames);
      else if (command.kind === "renew-after") this.#timers.set("renew", command.ms);
      else for (const session of this.#sessions) session.setRoutes(command.routes, true);
    }
  }

  #write(write: AddressWrite): void {
    try {
      setAddress(write.link.index, write.ip, write.lifetimeMs / 1000);
    } catch (error) {
      this.#machine.refused(write, error as NodeJS.ErrnoException);
    }
  }

  #send(link: NetworkInterface, frames: readonly Uint8Array[]): void {
    try {
      for (const frame of frames) sendFrame(link.index, frame);
    } catch (error) {
      this.#logger.warn({ op: "controlPlane", error, msg: "cannot send gratuitous ARP" });
    }
  }
}
