/**
 * Replaces the network for the announcer: sockets that record what they send, counted groups, and a table for the
 * kernel.
 */

import { formatAddress, type IpAddress } from "../../src/protocols/ip/index.ts";
import {
  type InterfaceSet,
  type NetworkInterface,
  planInterfaces,
} from "../../src/protocols/layer2/index.ts";
import {
  type AnsweringLink,
  type InterfaceError,
  MapFullError,
} from "../../src/platform/bpf/index.ts";
import { createLogger } from "../../src/platform/process/index.ts";
import type { PacketSocketOptions } from "../../src/platform/linux/index.ts";
import type { KernelTable } from "../../src/speaker/layer2/layer2-responder.ts";
import {
  type AnnouncerOptions,
  Layer2Announcer,
} from "../../src/speaker/layer2/layer2-announcer.ts";

/** An interface that answers both protocols: `eth3` has index 3, 52:54:00:00:00:03 and fe80::3. */
export function link(index: number, more: Partial<NetworkInterface> = {}): NetworkInterface {
  return {
    index,
    name: `eth${index}`,
    mac: `52:54:00:00:00:0${index}`,
    isUp: true,
    canBroadcast: true,
    hasNoArp: false,
    operState: "up",
    addresses: [`fe80::${index}`],
    ...more,
  };
}

export class FakeSocket {
  readonly options: PacketSocketOptions;
  /** Frames as hex. */
  readonly sent: string[] = [];
  isOpen = true;
  takesFrames = true;
  /** The errno with which it refuses frames. */
  refusal = "ENOBUFS";
  /** The number of frames that were lost to a full buffer. */
  lost = 0;

  constructor(options: PacketSocketOptions) {
    this.options = options;
  }

  send(frame: Uint8Array): boolean {
    if (this.takesFrames) this.sent.push(Buffer.from(frame).toString("hex"));
    else this.options.onNotSent?.(this.refusal);
    return this.takesFrames;
  }

  reportLost(): void {
    if (this.lost > 0) this.options.onLost?.(this.lost);
    this.lost = 0;
  }

  close(): void {
    this.isOpen = false;
  }

  receive(hex: string): void {
    this.options.onFrame({ bytes: Buffer.from(hex, "hex"), packetType: 1 });
  }
}

/** The table in the kernel as a map. It stores its entries, and fails when the test calls for it. */
export class FakeKernel implements KernelTable {
  /** Interfaces by canonical text of the address. */
  readonly announced = new Map<string, InterfaceSet>();
  links: readonly AnsweringLink[] = [];
  /** The validity of each heartbeat, in milliseconds. */
  readonly beats: number[] = [];
  readonly answered = new Map<string, number>();
  readonly passed: Record<string, number> = {};
  isOpen = true;
  /** The number of addresses for which it has room. */
  room = Number.POSITIVE_INFINITY;
  /** An error that every call throws. */
  failure: Error | undefined;
  /** Interfaces on which it cannot answer. */
  readonly errors: InterfaceError[] = [];

  setInterfaces(links: readonly AnsweringLink[]): InterfaceError[] {
    this.#called();
    this.links = links;
    return this.errors;
  }

  announce(ip: IpAddress, interfaces: InterfaceSet): void {
    this.#called();
    const text = formatAddress(ip);
    if (!this.announced.has(text) && this.announced.size >= this.room) {
      throw new MapFullError(`${text} is answered by user space only: the map is full`);
    }
    this.announced.set(text, interfaces);
  }

  withdraw(ip: IpAddress): void {
    this.#called();
    this.announced.delete(formatAddress(ip));
  }

  forgetAnswers(text: string): void {
    this.answered.delete(text);
  }

  answers(): ReadonlyMap<string, number> {
    this.#called();
    return new Map(this.answered);
  }

  drops(): ReturnType<KernelTable["drops"]> {
    this.#called();
    return { ...this.passed } as ReturnType<KernelTable["drops"]>;
  }

  beat(holdsMs = Number.NaN): void {
    this.#called();
    this.beats.push(holdsMs);
  }

  close(): void {
    this.isOpen = false;
  }

  #called(): void {
    if (!this.isOpen) throw new Error("the kernel was asked after it was closed");
    if (this.failure !== undefined) throw this.failure;
  }
}

/** An announcer, with everything that it opened, logged and joined. */
export class FakeNode {
  readonly sockets: FakeSocket[] = [];
  readonly lines: Record<string, string>[] = [];
  /** Changes of group memberships, as `join 2 ff02::1:ff00:1`. */
  readonly memberships: string[] = [];
  readonly announcer: Layer2Announcer;
  /** An error that opening a socket throws. */
  failure: Error | undefined;
  /** An error that joining a group throws. */
  groupFailure: Error | undefined;
  nowMs = 0;

  constructor(options: Partial<AnnouncerOptions> = {}) {
    this.announcer = new Layer2Announcer({
      logger: createLogger({
        form: "legacy",
        write: (line) => this.lines.push(JSON.parse(line) as Record<string, string>),
      }),
      openSocket: (socketOptions) => {
        if (this.failure !== undefined) throw this.failure;
        const socket = new FakeSocket(socketOptions);
        this.sockets.push(socket);
        return socket;
      },
      openMemberships: (index) => ({
        join: (group) => this.#member("join", index, group),
        leave: (group) => this.#member("leave", index, group),
        close: () => this.memberships.push(`close ${index}`),
      }),
      nowMs: () => this.nowMs,
      ...options,
    });
  }

  setInterfaces(interfaces: readonly NetworkInterface[], exclusion?: RegExp): void {
    this.announcer.setInterfaces(planInterfaces(interfaces, exclusion));
  }

  /** The sockets of one EtherType that were opened on an interface, in order. */
  opened(index: number, etherType: number): FakeSocket[] {
    return this.sockets.filter(
      ({ options }) => options.interfaceIndex === index && options.etherType === etherType,
    );
  }

  logged(msg: string): Record<string, string>[] {
    return this.lines.filter((line) => line["msg"]?.includes(msg));
  }

  #member(verb: "join" | "leave", index: number, group: IpAddress): void {
    if (verb === "join" && this.groupFailure !== undefined) throw this.groupFailure;
    this.memberships.push(`${verb} ${index} ${formatAddress(group)}`);
  }
}
