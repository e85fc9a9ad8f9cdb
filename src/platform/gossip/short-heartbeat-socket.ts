/**
 * A second socket on the gossip port, to which the kernel steers short heartbeats. The event loop does not watch it, so
 * they wake nobody. They are read later, with the time of their arrival.
 */
import { parseAddress } from "../../protocols/ip/index.ts";
import type { SocketAddress } from "../../protocols/memberlist/index.ts";
import { type ShortHeartbeat, shortMagic, shortWords } from "../../protocols/ring/index.ts";
import {
  attachFilter,
  checked,
  type FilterInstruction,
  libc,
  OwnedDescriptor,
  socketAddress,
} from "../linux/index.ts";

const SOCK_DGRAM_NONBLOCK_CLOEXEC = 2 | 0x800 | 0x80000;
const [SOL_SOCKET, SO_REUSEPORT, SO_TIMESTAMP, SO_ATTACH_REUSEPORT_CBPF] = [1, 15, 29, 51];
const batchSize = 32;
/** As many as the socket's buffer holds, so a flood cannot keep the process here. */
const maxBatches = 10;

/** It returns the index of the socket: 1 for a packet that begins with the magic bytes. */
const steering: readonly FilterInstruction[] = [
  [0x20, 0, 0, 0],
  [0x15, 0, 1, Buffer.from(Uint32Array.of(shortMagic).buffer).readUInt32BE()],
  [0x06, 0, 0, 1],
  [0x06, 0, 0, 0],
];

/** The offsets of a message's parts: `struct iovec`, packet, address, and `struct cmsghdr` with a `struct timeval`. */
const part = { vector: 0, packet: 16, name: 32, control: 64, bytes: 96 };
const headBytes = 64;

/** An array of `struct mmsghdr` with all that they point to, in memory that does not move. */
class Messages {
  readonly address: number;
  readonly parts: readonly { readonly packet: Uint32Array; readonly time: Uint32Array }[];

  /** A message with an address is for sending, and one without for receiving. */
  constructor(names: readonly (Uint8Array | undefined)[]) {
    const memory = new ArrayBuffer(names.length * (headBytes + part.bytes));
    this.address = Number(libc().address(new Uint8Array(memory)));
    const write = (offset: number, ...fields: number[]): void =>
      new BigUint64Array(memory, offset).set(fields.map(BigInt));
    this.parts = names.map((name, index) => {
      const offset = names.length * headBytes + index * part.bytes;
      const at = this.address + offset;
      write(offset + part.vector, at + part.packet, 4 * shortWords);
      if (name === undefined) write(index * headBytes, 0, 0, at, 1, at + part.control, 32);
      else write(index * headBytes, at + part.name, name.length, at, 1);
      new Uint8Array(memory, offset + part.name).set(name ?? []);
      return {
        packet: new Uint32Array(memory, offset + part.packet, shortWords),
        time: new Uint32Array(memory, offset + part.control + 16, 4),
      };
    });
  }
}

export class ShortHeartbeatSocket {
  readonly #libc = libc();
  readonly #socket: OwnedDescriptor;
  readonly #incoming = new Messages(Array.from({ length: batchSize }));
  #outgoing = this.#incoming;
  #to: ShortHeartbeat["to"] | undefined;
  #readMs = 0;

  /** The gossip socket must be bound, with `reusePort`. Throws `SystemCallError`. */
  constructor(own: SocketAddress) {
    const name = nameOf(own);
    const fd = this.#libc.socket(name.readUInt16LE(), SOCK_DGRAM_NONBLOCK_CLOEXEC, 0);
    checked("socket", fd);
    this.#socket = new OwnedDescriptor(fd);
    try {
      for (const option of [SO_REUSEPORT, SO_TIMESTAMP])
        checked(
          "setsockopt",
          this.#libc.setsockopt(fd, SOL_SOCKET, option, Buffer.of(1, 0, 0, 0), 4),
        );
      checked("bind", this.#libc.bind(fd, name, name.length));
      attachFilter(fd, steering, SO_ATTACH_REUSEPORT_CBPF);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** A packet that cannot be sent is lost, as on the network. */
  send({ words, to }: ShortHeartbeat): void {
    if (to !== this.#to) this.#outgoing = new Messages(to.map(nameOf));
    this.#to = to;
    const { address, parts } = this.#outgoing;
    for (let at = 0; at < parts.length; at++) parts[at]!.packet.set(words);
    for (let at = 0; at < parts.length; at++) {
      const sent = this.#libc.sendmmsg(
        this.#socket.fd,
        address + at * headBytes,
        parts.length - at,
        0,
      );
      if (sent > 0) at += sent;
    }
  }

  /** Passes on what has arrived. The words are valid during the call. */
  read(nowMs: number, onHeartbeat: (words: Uint32Array, arrivedMs: number) => void): void {
    const { address, parts } = this.#incoming;
    const wallMs = Date.now();
    for (let batch = 0, count = batchSize; count === batchSize && batch < maxBatches; batch++) {
      count = this.#libc.recvmmsg(this.#socket.fd, address, batchSize, 0, 0);
      for (let at = 0; at < count; at++) {
        const { packet, time } = parts[at]!;
        const arrivedMs = nowMs - (wallMs - time[0]! * 1000 - time[2]! / 1000);
        // The kernel uses the wall clock, which may have been set since.
        onHeartbeat(packet, Math.max(this.#readMs, Math.min(nowMs, arrivedMs)));
      }
    }
    this.#readMs = nowMs;
  }

  close(): void {
    this.#socket.close();
  }
}

function nameOf({ address, port }: SocketAddress): Buffer {
  return socketAddress(parseAddress(address)!, port);
}
