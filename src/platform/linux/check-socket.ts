/**
 * Sockets of port checks. A packet socket sends and receives IP packets below routing and netfilter, so kube-proxy of this
 * node does not see them. It works on all interfaces, and the kernel adds and removes the headers of the link.
 */
import { close } from "node:fs";
import { type Family, type IpAddress, type MacAddress } from "../../protocols/ip/index.ts";
import { limitHops } from "./dial-tcp.ts";
import { libc } from "./libc.ts";
import { AF_PACKET, attachFilter, type FilterInstruction, linkAddress } from "./packet-socket.ts";
import { checked, ReadableDescriptor } from "./readable-descriptor.ts";
import { AF_INET, AF_INET6, socketAddress } from "./socket-address.ts";

const [SOCK_STREAM, SOCK_DGRAM] = [1, 2];
const nonblockCloexec = 0x800 | 0x80000;
const PACKET_OUTGOING = 4;
/** Only a socket for all protocols receives the packets that leave the machine. */
const etherTypes = { 4: 0x0800, 6: 0x86dd, all: 0x0003 } as const;
/** This is enough for all headers. The data of a server is not read. */
const packetBytes = 128;
const packetsPerTurn = 64;
const drop: FilterInstruction = [0x06, 0, 0, 0];

export interface CapturedPacket {
  /** The bytes are only valid during the call. */
  readonly bytes: Uint8Array;
  readonly interfaceIndex: number;
  readonly isOutgoing: boolean;
}

export class CheckSocket {
  readonly #descriptor: ReadableDescriptor;
  readonly #etherType: number;

  /** It receives nothing before `setChecks`. Throws `SystemCallError`. */
  constructor(family: Family | "all", onPacket: (packet: CapturedPacket) => void) {
    this.#etherType = etherTypes[family];
    const fd = openSocket(AF_PACKET, SOCK_DGRAM, (made) => {
      const everywhere = linkAddress(0, this.#etherType);
      attachFilter(made, [drop]);
      checked("bind", libc().bind(made, everywhere, everywhere.length));
    });
    const [buffer, sender, size] = [Buffer.alloc(packetBytes), linkAddress(0, 0), Buffer.alloc(4)];
    this.#descriptor = new ReadableDescriptor(fd, () => {
      for (let count = 0; count < packetsPerTurn && this.#descriptor.isOpen; count++) {
        size.writeUInt32LE(sender.length);
        const length = libc().recvfrom(fd, buffer, packetBytes, 0, sender, size);
        if (length < 0) return;
        const [interfaceIndex, isOutgoing] = [
          sender.readInt32LE(4),
          sender[10] === PACKET_OUTGOING,
        ];
        onPacket({ bytes: buffer.subarray(0, length), interfaceIndex, isOutgoing });
      }
    });
  }

  /** Only packets of the checks with these ids leave the kernel. Throws `SystemCallError`. */
  setChecks(ids: Iterable<number>): void {
    attachFilter(this.#descriptor.fd, checkFilter([...ids]));
  }

  /** Throws `SystemCallError`. */
  send(packet: Uint8Array, interfaceIndex: number, mac: MacAddress): void {
    const to = linkAddress(interfaceIndex, this.#etherType);
    to[11] = to.write(mac.replaceAll(":", ""), 12, "hex");
    checked("sendto", libc().sendto(this.#descriptor.fd, packet, packet.length, 0, to, to.length));
  }

  /** The kernel takes tens of milliseconds to close a packet socket, so another thread waits for that. */
  close(): void {
    this.#descriptor.close((fd) => close(fd, () => undefined));
  }
}

/** Computes the id of a packet as `checkIdOf` does. X is the offset of the header that follows that of IP. */
function checkFilter(ids: readonly number[]): readonly FilterInstruction[] {
  return [
    [0x30, 0, 0, 0], // the version
    [0x45, 3, 0, 0x20],
    [0xb1, 0, 0, 0], // IPv4: X and the protocol
    [0x30, 0, 0, 9],
    [0x05, 0, 0, 2],
    [0x01, 0, 0, 40], // IPv6: X and the protocol
    [0x30, 0, 0, 6],
    [0x15, 0, 2, 1], // ICMP: the quoted sequence number
    [0x40, 0, 0, 32],
    [0x05, 0, 0, 10],
    [0x15, 0, 2, 58], // ICMPv6: the same
    [0x40, 0, 0, 52],
    [0x05, 0, 0, 7],
    [0x15, 1, 0, 6], // TCP: the acknowledgement number if there is one, else the sequence number
    drop,
    [0x50, 0, 0, 13],
    [0x45, 0, 2, 0x10],
    [0x40, 0, 0, 8],
    [0x05, 0, 0, 1],
    [0x40, 0, 0, 4],
    [0x54, 0, 0, 0xffff_fffc],
    ...ids.map((id, index): FilterInstruction => [0x15, ids.length - index, 0, id]),
    drop,
    [0x06, 0, 0, packetBytes],
  ];
}

/**
 * Takes a free TCP port of an own address. The kernel would reset a connection that it does not know, so the port gets a
 * listener that silently drops all packets with a TTL below 255. A socket filter would do the same, but on a TCP socket
 * newer kernels demand NET_ADMIN for it. Throws `SystemCallError`.
 */
export function reserveTcpPort(address: IpAddress): { readonly port: number; release(): void } {
  const local = socketAddress(address);
  const fd = openSocket(address.family === 4 ? AF_INET : AF_INET6, SOCK_STREAM, (made) => {
    limitHops(made, { address, maxHops: 1 });
    checked("bind", libc().bind(made, local, local.length));
    checked("listen", libc().listen(made, 0));
    checked("getsockname", libc().getsockname(made, local, Buffer.from([local.length, 0, 0, 0])));
  });
  return { port: local.readUInt16BE(2), release: () => void libc().close(fd) };
}

/** Closes the socket again if `prepare` throws. */
function openSocket(domain: number, type: number, prepare: (fd: number) => void): number {
  const fd = libc().socket(domain, type | nonblockCloexec, 0);
  checked("socket", fd);
  try {
    prepare(fd);
    return fd;
  } catch (error) {
    libc().close(fd);
    throw error;
  }
}
