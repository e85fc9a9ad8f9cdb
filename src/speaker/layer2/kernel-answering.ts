/**
 * Keeps the responder in the kernel equal to what the process announces. The process has sockets for all that the
 * kernel cannot answer.
 */

import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { AnnouncedAddresses, InterfacePlan } from "../../protocols/layer2/index.ts";
import { defaultHeartbeatLimitMs, MapFullError } from "../../platform/bpf/index.ts";
import { type Logger, SharedTimer } from "../../platform/process/index.ts";
import type { KernelTable } from "./layer2-responder.ts";
import type { KernelStatus } from "../../model/speaker-api/index.ts";

/** Part of a heartbeat's validity after which a timer wakes the process, unless it ran before. */
const wakeAt = 1 / 2;
/** No new heartbeat is written before this part has passed, however often the process runs. */
const renewableAt = 1 / 4;

export interface KernelAnsweringOptions {
  readonly kernel: KernelTable;
  /** The announced addresses, which the kernel gets too. */
  readonly addresses: AnnouncedAddresses;
  readonly logger: Logger;
  readonly nowMs: () => number;
  /** How long this speaker may be silent before others take over; undefined, the default: no speaker would do so soon. */
  readonly silenceLimitMs?: (() => number | undefined) | undefined;
  /** The kernel refused a call, and answers no more requests. */
  readonly onGivenUp: (why: string) => void;
}

/** Problems of the responder in the kernel, as labels of a metric. The process goes on to answer. */
export type KernelErrorKind = "no-room" | "interface" | "gave-up";

export interface KernelCounts {
  /** Requests that the kernel answered, by canonical text of the address, also for addresses withdrawn since (L2-144). */
  readonly answers: ReadonlyMap<string, number>;
  /** Requests passed on to the process, by reason. */
  readonly passedOn: Readonly<Record<string, number>>;
  readonly errors: ReadonlyMap<KernelErrorKind, number>;
}

/**
 * No method throws: the process answers what the kernel cannot. After an unexpected error the responder in the kernel
 * is closed, and this is logged once.
 */
export class KernelAnswering {
  readonly #options: KernelAnsweringOptions;
  /** Undefined after an error or `close`. */
  #kernel: KernelTable | undefined;
  readonly #timer = new SharedTimer(() => this.#writeHeartbeat());
  readonly #errors = new Map<KernelErrorKind, number>([
    ["no-room", 0],
    ["interface", 0],
    ["gave-up", 0],
  ]);
  /** By canonical text of the address. */
  readonly #withoutRoom = new Map<string, IpAddress>();
  #isLackOfRoomLogged = false;
  #interfaces: readonly string[] = [];
  #leftToUserSpace: KernelStatus["leftToUserSpace"] = [];
  #counts: Omit<KernelCounts, "errors"> = { answers: new Map(), passedOn: {} };
  #validMs = defaultHeartbeatLimitMs;
  #heartbeatAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: KernelAnsweringOptions) {
    this.#options = options;
    this.#kernel = options.kernel;
  }

  /**
   * Passes the interfaces on to the kernel; the first call starts the heartbeat. To be called before the process
   * announces a new MAC address, as this may bring requests.
   */
  setInterfaces({ arp, ndp }: InterfacePlan): void {
    this.#writeHeartbeat();
    const linkLocals = new Map(ndp.map(({ index, linkLocal }) => [index, linkLocal]));
    const links = arp.map(({ index, name, mac }) => {
      return { index, name, mac, linkLocal: linkLocals.get(index) };
    });
    const errors = this.#attempt((kernel) => kernel.setInterfaces(links)) ?? [];
    const known = new Set(this.#leftToUserSpace.map(({ name }) => name));
    this.#leftToUserSpace = errors.map(({ name, error }) => ({ name, error: error.message }));
    const left = new Set(errors.map(({ name }) => name));
    this.#interfaces = arp.flatMap(({ name }) => (left.has(name) ? [] : name));
    for (const { name, error } of this.#leftToUserSpace) {
      if (!known.has(name)) this.#logLeftInterface(name, error);
    }
  }

  /** The address is announced, on other interfaces than before, or withdrawn. Does the same in the kernel. */
  follow(ip: IpAddress): void {
    const hadNoRoom = this.#withoutRoom.size > 0 && this.#withoutRoom.delete(formatAddress(ip));
    if (this.#options.addresses.userCount(ip) > 0) return this.#announceInKernel(ip);
    this.#attempt((kernel) => kernel.withdraw(ip));
    if (!hadNoRoom) this.#fillRoom(ip);
    if (this.#withoutRoom.size === 0) this.#isLackOfRoomLogged = false;
  }

  /** For an address that is not announced, by its canonical text. */
  forgetAnswers(text: string): void {
    this.#kernel?.forgetAnswers(text);
  }

  /** Counts since the start. They remain after the kernel's responder was closed. */
  counts(): KernelCounts {
    this.#read();
    return { ...this.#counts, errors: this.#errors };
  }

  /** Undefined once the kernel does not answer any more. */
  status(): KernelStatus | undefined {
    if (this.#kernel === undefined) return undefined;
    const beatMsAgo = Math.round(this.#options.nowMs() - this.#heartbeatAtMs);
    return {
      interfaces: this.#interfaces,
      leftToUserSpace: this.#leftToUserSpace,
      withoutRoom: this.#withoutRoom.size,
      heartbeat: { holdsMs: this.#validMs, beatMsAgo },
    };
  }

  /**
   * To be called when another event, such as gossip, woke the process. A heartbeat that is nearly due is written now,
   * which saves a wake-up.
   */
  onWake(): void {
    const hasBegun = this.#heartbeatAtMs > Number.NEGATIVE_INFINITY;
    const dueMs = this.#heartbeatAtMs + renewableAt * this.#validMs;
    if (hasBegun && this.#options.nowMs() >= dueMs) this.#writeHeartbeat();
  }

  /** Ends answering in the kernel; the counts remain. */
  close(): void {
    this.#read();
    this.#timer.cancel();
    const kernel = this.#kernel;
    this.#kernel = undefined;
    kernel?.close();
  }

  /** Logged once while it lasts. */
  #logLeftInterface(name: string, error: string): void {
    this.#count("interface");
    const msg = "the kernel does not answer on this interface, user space does";
    this.#options.logger.warn({ op: "layer2Responder", interface: name, error, msg });
  }

  #announceInKernel(ip: IpAddress): void {
    const interfaces = this.#options.addresses.interfacesOf(ip);
    if (interfaces === undefined) return;
    this.#attempt((kernel) => {
      try {
        kernel.announce(ip, interfaces);
      } catch (error) {
        if (!(error instanceof MapFullError)) throw error;
        this.#onNoRoom(ip, error);
      }
    });
  }

  #onNoRoom(ip: IpAddress, { message }: MapFullError): void {
    this.#count("no-room");
    this.#withoutRoom.set(formatAddress(ip), ip);
    if (this.#isLackOfRoomLogged) return;
    this.#isLackOfRoomLogged = true;
    const msg =
      "the kernel has no room for this address, nor for those that follow; user space answers for them";
    this.#options.logger.warn({
      op: "layer2Responder",
      ip: formatAddress(ip),
      error: message,
      msg,
    });
  }

  /** Uses the free entry for an address of the same family that did not fit before. */
  #fillRoom({ family }: IpAddress): void {
    for (const [text, ip] of this.#withoutRoom) {
      if (ip.family !== family) continue;
      this.#withoutRoom.delete(text);
      this.#announceInKernel(ip);
      return;
    }
  }

  /**
   * A heartbeat is valid until another speaker may take over. So if this process hangs, the kernel stops answering by
   * then. Without other speakers the kernel also answers during long pauses of the process.
   */
  #writeHeartbeat(): void {
    const { silenceLimitMs, nowMs } = this.#options;
    this.#validMs = Math.min(
      silenceLimitMs?.() ?? defaultHeartbeatLimitMs,
      defaultHeartbeatLimitMs,
    );
    this.#attempt((kernel) => {
      kernel.beat(this.#validMs);
      this.#heartbeatAtMs = nowMs();
      this.#timer.set(wakeAt * this.#validMs);
    });
  }

  #read(): void {
    this.#attempt((kernel) => {
      this.#counts = { answers: kernel.answers(), passedOn: kernel.drops() };
    });
  }

  #attempt<T>(work: (kernel: KernelTable) => T): T | undefined {
    const kernel = this.#kernel;
    if (kernel === undefined) return undefined;
    try {
      return work(kernel);
    } catch (error) {
      this.#giveUp(kernel, error as Error);
      return undefined;
    }
  }

  #giveUp(kernel: KernelTable, { message }: Error): void {
    this.#kernel = undefined;
    this.#timer.cancel();
    try {
      this.#counts = { answers: kernel.answers(), passedOn: kernel.drops() };
    } catch {
      // The counters keep their last values.
    }
    kernel.close();
    this.#count("gave-up");
    this.#options.onGivenUp(message);
    const msg =
      "the kernel refused; from now on user space alone answers ARP and NDP, until a restart";
    this.#options.logger.error({ op: "layer2Responder", error: message, msg });
  }

  #count(error: KernelErrorKind): void {
    this.#errors.set(error, (this.#errors.get(error) ?? 0) + 1);
  }
}
