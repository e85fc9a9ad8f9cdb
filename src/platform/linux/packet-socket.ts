/** Sends and receives raw Ethernet frames of one interface and one EtherType, through AF_PACKET (packet(7)). */

import { close } from "node:fs";
import { isMainThread } from "node:worker_threads";
import type { ReceivedFrame } from "../../protocols/layer2/index.ts";
import { libc, SystemCallError } from "./libc.ts";
import { checked, openRawSocket, ReadableDescriptor } from "./readable-descriptor.ts";

export const AF_PACKET = 17;
const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
const programBytes = 16;
const SOL_PACKET = 263;
const PACKET_STATISTICS = 6;
const PACKET_IGNORE_OUTGOING = 23;
const MSG_DONTWAIT = 0x40;
/** EINTR and EAGAIN. Every wake-up ends with one of them, so their names are not looked up. */
const interrupted = 4;
const drained = 11;
const sockaddrLlBytes = 20;
const packetTypeOffset = 10;
/** Longer frames are cut. ARP needs 42 bytes and two tags (L2-206), NDP needs 86 bytes and a few options. */
const frameBytes = 2048;
/**
 * The number of frames that are read in one turn, so that timers are not delayed. The descriptor stays readable, so the
 * rest follows in the next turn.
 */
const framesPerWakeUp = 256;
/**
 * A full receive buffer has more frames than this. After fewer, the kernel is not asked for lost frames unless the
 * caller needs their number.
 */
const framesWithoutLoss = 16;
/**
 * `struct tpacket_stats`: the number of frames that passed the filter, and how many of them were dropped because the
 * buffer was full.
 */
const statisticsBytes = 8;

/** One classic BPF instruction: code, jump if true, jump if false, operand. */
export type FilterInstruction = readonly [code: number, jt: number, jf: number, k: number];

/**
 * Accepts ARP requests only (L2-208), and frames that are too short to show their type, which are counted (L2-91). The
 * kernel has already removed VLAN tags from the bytes.
 */
export const arpRequestFilter: readonly FilterInstruction[] = [
  [0x28, 0, 0, 12],
  [0x15, 0, 5, 0x0806],
  [0x80, 0, 0, 0],
  [0x35, 0, 2, 22],
  [0x28, 0, 0, 20],
  [0x15, 0, 1, 1],
  [0x06, 0, 0, 0xffff],
  [0x06, 0, 0, 0],
];

/**
 * Accepts neighbour solicitations with any hop limit, and ICMPv6 packets that are too short to show their type. Invalid
 * ones are counted (L2-113, L2-119). The filter keeps all other IPv6 traffic of the interface in the kernel.
 */
export const neighborSolicitationFilter: readonly FilterInstruction[] = [
  [0x28, 0, 0, 12],
  [0x15, 0, 9, 0x86dd],
  [0x80, 0, 0, 0],
  [0x35, 0, 6, 21],
  [0x30, 0, 0, 20],
  [0x15, 0, 5, 58],
  [0x80, 0, 0, 0],
  [0x35, 0, 2, 55],
  [0x30, 0, 0, 54],
  [0x15, 0, 1, 135],
  [0x06, 0, 0, 0xffff],
  [0x06, 0, 0, 0],
];

/** A range of IPv4 addresses as numbers. Both ends belong to it. */
export interface SenderRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Accepts ARP replies, and those requests that show the use of an address: gratuitous ones (sender and target are
 * equal), probes (no sender), and all with a sender in one of the ranges (RFC 5227 sections 1.1 and 2.4). The many
 * ordinary requests of a LAN stay in the kernel.
 */
export function arpSightingFilter(ranges: readonly SenderRange[]): readonly FilterInstruction[] {
  const take: FilterInstruction = [0x06, 0, 0, 0xffff];
  const drop: FilterInstruction = [0x06, 0, 0, 0];
  const watched = ranges.flatMap(({ first, last }): FilterInstruction[] => [
    [0x35, 0, 2, first],
    [0x25, 1, 0, last],
    take,
  ]);
  return [
    [0x28, 0, 0, 12],
    [0x15, 1, 0, 0x0806],
    drop,
    [0x28, 0, 0, 20],
    [0x15, 0, 1, 2],
    take,
    [0x15, 1, 0, 1],
    drop,
    [0x20, 0, 0, 28],
    [0x15, 0, 1, 0],
    take,
    ...watched,
    [0x07, 0, 0, 0],
    [0x20, 0, 0, 38],
    [0x1d, 0, 1, 0],
    take,
    drop,
  ];
}

/**
 * Accepts neighbour advertisements, and solicitations without a source, which are probes of duplicate address detection
 * (RFC 4862).
 */
export const neighborSightingFilter: readonly FilterInstruction[] = [
  [0x28, 0, 0, 12],
  [0x15, 0, 14, 0x86dd],
  [0x30, 0, 0, 20],
  [0x15, 0, 12, 58],
  [0x30, 0, 0, 54],
  [0x15, 9, 0, 136],
  [0x15, 0, 9, 135],
  [0x20, 0, 0, 22],
  [0x15, 0, 7, 0],
  [0x20, 0, 0, 26],
  [0x15, 0, 5, 0],
  [0x20, 0, 0, 30],
  [0x15, 0, 3, 0],
  [0x20, 0, 0, 34],
  [0x15, 0, 1, 0],
  [0x06, 0, 0, 0xffff],
  [0x06, 0, 0, 0],
];

export interface PacketSocketOptions {
  readonly interfaceIndex: number;
  readonly etherType: number;
  readonly filter: readonly FilterInstruction[];
  /** The bytes are only valid during the call. */
  readonly onFrame: (frame: ReceivedFrame) => void;
  /** The socket failed, and is closed (L2-205). Not called after `close()`. */
  readonly onFailure: (error: SystemCallError) => void;
  /** The kernel refused a frame. Called with the symbolic errno for each such frame. */
  readonly onNotSent?: (code: string) => void;
  /** This number of frames was dropped because the receive buffer was full. */
  readonly onLost?: (frames: number) => void;
}

/**
 * Small frames are sent from here. V8 keeps up to 64 bytes in its heap, and for a native call would move them to memory
 * that it must allocate and sweep.
 */
const smallFrame = new Uint8Array(64);

export class PacketSocket {
  readonly #descriptor: ReadableDescriptor;
  // Not Buffers, whose methods are JavaScript that is slow until V8 has optimised it.
  readonly #frame = new Uint8Array(frameBytes);
  readonly #sender = new Uint8Array(sockaddrLlBytes);
  readonly #senderLength = new Uint8Array(4);
  readonly #options: PacketSocketOptions;

  /**
   * Opens and binds the socket. From its first frame on, it delivers only frames that pass the filter. Throws
   * `SystemCallError`.
   */
  constructor(options: PacketSocketOptions) {
    this.#options = options;
    // Protocol 0 receives nothing, so no unfiltered frame can arrive before the bind (L2-200).
    const fd = openRawSocket(AF_PACKET, 0);
    try {
      attachFilter(fd, options.filter);
      ignoreOutgoing(fd);
      const address = linkAddress(options.interfaceIndex, options.etherType);
      checked("bind", libc().bind(fd, address, address.length));
      this.#descriptor = new ReadableDescriptor(fd, () => this.#drain());
    } catch (error) {
      libc().close(fd);
      throw error;
    }
  }

  /** Sends a whole frame. Returns false if the kernel refused it. */
  send(frame: Uint8Array): boolean {
    if (!this.#descriptor.isOpen) return false;
    const isSmall = frame.length <= smallFrame.length;
    if (isSmall) smallFrame.set(frame);
    const bytes = isSmall ? smallFrame : frame;
    const sent = libc().send(this.#descriptor.fd, bytes, frame.length, MSG_DONTWAIT);
    if (sent < 0) this.#options.onNotSent?.(libc().errorCode());
    return sent === frame.length;
  }

  /** Reports frames that were lost until now. To be called before silence counts as an answer. */
  reportLost(): void {
    if (this.#options.onLost === undefined || !this.#descriptor.isOpen) return;
    const statistics = Buffer.alloc(statisticsBytes);
    const length = Buffer.from([statisticsBytes, 0, 0, 0]);
    // Reading resets the counters to zero.
    const { fd } = this.#descriptor;
    const result = libc().getsockopt(fd, SOL_PACKET, PACKET_STATISTICS, statistics, length);
    const frames = result < 0 ? 0 : statistics.readUInt32LE(4);
    if (frames > 0) this.#options.onLost(frames);
  }

  close(): void {
    this.reportLost();
    this.#descriptor.close(isMainThread ? closeInBackground : undefined);
  }

  #drain(): void {
    let frames = 0;
    for (; frames < framesPerWakeUp && this.#descriptor.isOpen; frames++) {
      const length = this.#receive();
      if (length < 0) {
        this.#stopUnlessDrained(libc().errorNumber());
        break;
      }
      const packetType = this.#sender[packetTypeOffset] ?? 0;
      this.#options.onFrame({ bytes: this.#frame.subarray(0, length), packetType });
    }
    if (frames >= framesWithoutLoss) this.reportLost();
  }

  #receive(): number {
    // The kernel overwrites the length.
    this.#senderLength[0] = sockaddrLlBytes;
    return libc().recvfrom(
      this.#descriptor.fd,
      this.#frame,
      frameBytes,
      MSG_DONTWAIT,
      this.#sender,
      this.#senderLength,
    );
  }

  #stopUnlessDrained(errno: number): void {
    if (errno === drained || errno === interrupted) return;
    this.close();
    this.#options.onFailure(new SystemCallError("recvfrom", libc().errorName(errno)));
  }
}

let closing = Promise.resolve();

/**
 * Closing a packet socket blocks for a grace period of the kernel, some ten milliseconds, and hundreds may go at once (L2-260).
 * They take one thread of the pool, so that files and name lookups keep the others.
 */
function closeInBackground(fd: number): void {
  closing = closing.then(() => new Promise((closed) => close(fd, () => closed())));
}

/**
 * `struct sock_fprog` followed by its instructions in one buffer, because an address alone does not protect a second
 * buffer from garbage collection.
 */
export function attachFilter(
  fd: number,
  filter: readonly FilterInstruction[],
  option = SO_ATTACH_FILTER,
): void {
  const program = Buffer.alloc(programBytes + filter.length * 8);
  for (const [index, [code, jt, jf, k]] of filter.entries()) {
    const at = programBytes + index * 8;
    program.writeUInt16LE(code, at);
    program.writeUInt8(jt, at + 2);
    program.writeUInt8(jf, at + 3);
    program.writeUInt32LE(k, at + 4);
  }
  program.writeUInt16LE(filter.length, 0);
  program.writeBigUInt64LE(libc().address(program) + BigInt(programBytes), 8);
  const result = libc().setsockopt(fd, SOL_SOCKET, option, program, programBytes);
  checked("setsockopt SO_ATTACH_FILTER", result);
}

/**
 * Excludes frames that this host sends. Linux before 4.20 refuses this option. It delivers such frames only to sockets
 * for all EtherTypes (L2-201).
 */
function ignoreOutgoing(fd: number): void {
  const on = Buffer.from([1, 0, 0, 0]);
  libc().setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, on, on.length);
}

/** `struct sockaddr_ll` for binding. The protocol has network byte order (L2-200), and 0 receives nothing. */
export function linkAddress(interfaceIndex: number, etherType: number): Buffer {
  const address = Buffer.alloc(sockaddrLlBytes);
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16BE(etherType, 2);
  address.writeInt32LE(interfaceIndex, 4);
  return address;
}
