/** Joins and leaves IPv6 multicast groups on one interface (ipv6(7)). The kernel reports the memberships by MLD. */

import { addressBytes, formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { libc, SystemCallError } from "./libc.ts";

const AF_INET6 = 10;
const SOCK_DGRAM_CLOEXEC = 2 | 0x80000;
const IPPROTO_IPV6 = 41;
const IPV6_JOIN_GROUP = 20;
const IPV6_LEAVE_GROUP = 21;
/** The kernel limits the memory for memberships by net.core.optmem_max. 20 KiB are enough for about 300. */
const full = new Set(["ENOMEM", "ENOBUFS"]);
/** When a socket is closed, the kernel leaves all its groups in one call, one after the other. */
const maxGroups = 256;

interface MemberSocket {
  readonly fd: number;
  readonly groups: Set<string>;
  isFull: boolean;
}

/** The memberships end with the process. */
export class MulticastMemberships {
  readonly #interfaceIndex: number;
  /** The sockets, as many as the memberships need. */
  readonly #sockets: MemberSocket[] = [];

  constructor(interfaceIndex: number) {
    this.#interfaceIndex = interfaceIndex;
  }

  /** Joins a group that is not joined yet. Throws `SystemCallError`. */
  join(group: IpAddress): void {
    for (const socket of this.#sockets) {
      if (!socket.isFull && this.#joinOn(socket, group)) return;
    }
    const socket = openMemberSocket();
    this.#sockets.push(socket);
    if (this.#joinOn(socket, group)) return;
    this.#closeIfEmpty(socket);
    throw new SystemCallError("setsockopt IPV6_JOIN_GROUP", "ENOMEM");
  }

  /** Leaves a group. Nothing happens if it is not joined. */
  leave(group: IpAddress): void {
    const text = formatAddress(group);
    const socket = this.#sockets.find(({ groups }) => groups.has(text));
    if (socket === undefined) return;
    // This fails only if the interface was removed, which ended its memberships.
    this.#set(socket, IPV6_LEAVE_GROUP, group);
    socket.groups.delete(text);
    socket.isFull = false;
    this.#closeIfEmpty(socket);
  }

  /** Leaves all groups. The groups of each socket are left in a separate turn of the event loop. */
  close(): void {
    const socket = this.#sockets.pop();
    if (socket === undefined) return;
    libc().close(socket.fd);
    setImmediate(() => this.close());
  }

  /** False: the socket has no room for another group. */
  #joinOn(socket: MemberSocket, group: IpAddress): boolean {
    if (this.#set(socket, IPV6_JOIN_GROUP, group) === 0) {
      socket.groups.add(formatAddress(group));
      socket.isFull = socket.groups.size >= maxGroups;
      return true;
    }
    const code = libc().errorCode();
    if (!full.has(code)) {
      this.#closeIfEmpty(socket);
      throw new SystemCallError("setsockopt IPV6_JOIN_GROUP", code);
    }
    socket.isFull = true;
    return false;
  }

  /** `struct ipv6_mreq` has the group and the index of the interface. */
  #set(socket: MemberSocket, option: number, group: IpAddress): number {
    const request = Buffer.alloc(20);
    request.set(addressBytes(group));
    request.writeUInt32LE(this.#interfaceIndex, 16);
    return libc().setsockopt(socket.fd, IPPROTO_IPV6, option, request, request.length);
  }

  #closeIfEmpty(socket: MemberSocket): void {
    if (socket.groups.size > 0) return;
    this.#sockets.splice(this.#sockets.indexOf(socket), 1);
    libc().close(socket.fd);
  }
}

function openMemberSocket(): MemberSocket {
  const fd = libc().socket(AF_INET6, SOCK_DGRAM_CLOEXEC, 0);
  if (fd < 0) throw new SystemCallError("socket", libc().errorCode());
  return { fd, groups: new Set(), isFull: false };
}
