/**
 * A kernel in place of the C library, of `/proc/sys` and of TCP connections. The product's own classes for sockets and
 * tables run on it without root, and no call or packet reaches the real one.
 */
import { EventEmitter } from "node:events";
import fs from "node:fs";
import net from "node:net";
import { constants } from "node:os";
import { type FilterInstruction, libc } from "../../src/platform/linux/index.ts";
import { machineNumber } from "../../src/protocols/netfilter/index.ts";
import { passesFilter } from "./rig-filter.ts";
import { netlinkMessage, KernelRefusal, RigNetfilter } from "./rig-netfilter.ts";
import type { StandIns } from "./stand-ins.ts";

const errnos: Readonly<Record<string, number>> = constants.errno;
/** Far above those of the process. */
const firstDescriptor = 1_000_000;
const conntrackSubsystem = 1;

export interface RigSocket {
  readonly kind: "netfilter" | "rtnetlink" | "packet" | "tcp";
  /** Of a packet socket: what it is bound to. Interface 0 is all, and so is EtherType 3. */
  interfaceIndex: number;
  etherType: number;
  filter: readonly FilterInstruction[];
  /** Of a TCP socket. */
  readonly port: number;
  readonly waiting: { readonly bytes: Uint8Array; readonly sender?: Buffer }[];
  onReadable?: (() => void) | undefined;
}

export interface SentPacket {
  /** With the header of Ethernet if `mac` is empty. */
  readonly bytes: Buffer;
  readonly interfaceIndex: number;
  readonly mac: string;
}

export interface Arrival {
  readonly interfaceIndex?: number;
  readonly isOutgoing?: boolean;
  readonly mac?: string;
}

type RigCall = RigSocket["kind"] | "filter" | "send";

export class RigKernel {
  readonly netfilter = new RigNetfilter();
  /** The files below `/proc/sys/`. */
  readonly sysctls = new Map<string, number>();
  /** The errno of opening a kind of socket, of attaching a filter, or of sending a packet. */
  readonly errors: Partial<Record<RigCall, string | undefined>> = {};
  readonly sent: SentPacket[] = [];
  /** Each TCP connection that was begun, as `host port`. */
  readonly connects: string[] = [];
  mtu = 1500;
  onSent: (packet: SentPacket) => void = () => {};
  /** The answers to a request. It may throw `Refusal`. */
  rtnetlink: (request: Buffer) => Uint8Array[] = () => [];
  tcpAnswer: (host: string, port: number) => "open" | "refused" | "silent" = () => "silent";
  /** Transactions of nftables wait for it. */
  lock: Promise<void> | undefined;
  /** Requests about tracked connections wait for it. */
  trackingLock: Promise<void> | undefined;
  /** Each transaction runs through it. After a rejection the process learns of an error. */
  transacting: (transact: () => void) => Promise<void> | void = (transact) => transact();
  readonly #sockets = new Map<number, RigSocket>();
  #opened = 0;
  #errorCode = "";

  constructor(standIns: StandIns) {
    standIns.put(libc(), { ...this.#socketCalls(), ...this.#transferCalls() });
    standIns.put(fs, this.#fileCalls({ ...fs }));
    standIns.put(net, { connect: this.#connect.bind(this) });
  }

  /** Those that are open. */
  sockets(kind?: RigSocket["kind"]): RigSocket[] {
    return [...this.#sockets.values()].filter((socket) => (kind ?? socket.kind) === socket.kind);
  }

  /** An IP packet passes an interface. Returns how many sockets have let it through their filters. */
  receive(packet: Uint8Array, arrival: Arrival = {}): number {
    const types = arrival.isOutgoing ? [3] : [3, packet[0]! >> 4 === 4 ? 0x0800 : 0x86dd];
    const sockets = this.sockets("packet").filter(
      ({ interfaceIndex, etherType, filter }) =>
        interfaceIndex === 0 && types.includes(etherType) && passesFilter(filter, packet),
    );
    for (const socket of sockets) this.deliver(socket, packet, arrival);
    return sockets.length;
  }

  /** Hands the bytes to a packet socket, whatever its filter says. */
  deliver(socket: RigSocket, bytes: Uint8Array, arrival: Arrival = {}): void {
    const { interfaceIndex = 2, isOutgoing = false, mac = "02:00:00:00:00:99" } = arrival;
    const sender = Buffer.alloc(20);
    sender.writeInt32LE(interfaceIndex, 4);
    sender[10] = isOutgoing ? 4 : 0;
    sender[11] = sender.write(mac.replaceAll(":", ""), 12, "hex");
    socket.waiting.push({ bytes, sender });
    socket.onReadable?.();
  }

  #socketCalls() {
    return {
      errorCode: () => this.#errorCode,
      errorNumber: () => errnos[this.#errorCode],
      socket: (domain: number, _type: number, protocol: number) => {
        const netlink = protocol === 12 ? "netfilter" : "rtnetlink";
        const kind = domain === 16 ? netlink : domain === 17 ? "packet" : "tcp";
        if (this.errors[kind]) return this.#fail(this.errors[kind]);
        const unbound = { interfaceIndex: 0, etherType: 0, filter: [] };
        const port = 40_000 + ++this.#opened;
        this.#sockets.set(firstDescriptor + this.#opened, { kind, ...unbound, port, waiting: [] });
        return firstDescriptor + this.#opened;
      },
      bind: this.#on((socket, address: Buffer) => {
        socket.etherType = address.readUInt16BE(2);
        socket.interfaceIndex = address.readInt32LE(4);
        return 0;
      }),
      listen: () => 0,
      getsockopt: () => 0,
      getsockname: this.#on(({ port }, address: Buffer) => address.writeUInt16BE(port, 2)),
      setsockopt: this.#on((socket, level: number, name: number, value: Buffer) => {
        if (level !== 1 || name !== 26) return 0;
        if (this.errors.filter) return this.#fail(this.errors.filter);
        socket.filter = Array.from({ length: value.readUInt16LE() }, (_, index) => {
          const bytes = value.subarray(16 + 8 * index);
          return [bytes.readUInt16LE(), bytes[2]!, bytes[3]!, bytes.readUInt32LE(4)];
        });
        return 0;
      }),
      close: (fd: number) => this.#close(fd),
      watchReadable: (fd: number, onReadable: () => void) => {
        const socket = Object.assign(this.#sockets.get(fd)!, { onReadable }) as RigSocket;
        return { close: () => (socket.onReadable = undefined) };
      },
    };
  }

  #transferCalls() {
    const receive = (socket: RigSocket, into: Uint8Array, sender?: Uint8Array): number => {
      const next = socket.waiting.shift();
      if (next === undefined) return this.#fail("EAGAIN");
      into.set(next.bytes.subarray(0, into.length));
      sender?.set(next.sender!);
      return Math.min(next.bytes.length, into.length);
    };
    return {
      recv: this.#on((socket, into: Uint8Array) => receive(socket, into)),
      recvfrom: this.#on((socket, ...[into, , , sender]: [Uint8Array, 0, 0, Uint8Array]) =>
        receive(socket, into, sender),
      ),
      send: this.#on((socket, given: Uint8Array, length: number) => {
        const bytes = Buffer.from(given.subarray(0, length));
        if (socket.kind === "packet")
          return this.#send({ bytes, interfaceIndex: socket.interfaceIndex, mac: "" });
        const isRouting = socket.kind === "rtnetlink";
        this.#answer(socket, () =>
          isRouting ? this.rtnetlink(bytes) : this.netfilter.request(bytes),
        );
        return length;
      }),
      sendto: this.#on((_socket, ...[bytes, , , to]: [Uint8Array, 0, 0, Buffer]) => {
        const mac = to.toString("hex", 12, 12 + to[11]!).replace(/..\B/g, "$&:");
        return this.#send({ bytes: Buffer.from(bytes), interfaceIndex: to.readInt32LE(4), mac });
      }),
    };
  }

  #fileCalls(real: typeof fs) {
    type Done = (error: Error | null) => void;
    type Read = (error: Error | null, length?: number) => void;
    return {
      readFileSync: (path: string, options: undefined) => {
        if (!String(path).startsWith("/proc/sys/")) return real.readFileSync(path, options);
        const value = this.sysctls.get(path.slice("/proc/sys/".length));
        if (value === undefined) throw new KernelRefusal("ENOENT");
        return `${value}\n`;
      },
      write: (fd: number, ...rest: [Buffer, Done]) => {
        if (fd < firstDescriptor) {
          Reflect.apply(real.write, real, [fd, ...rest]);
          return;
        }
        const socket = this.#sockets.get(fd)!;
        if (rest[0][5] === conntrackSubsystem) {
          this.#answer(socket, () => this.netfilter.request(Buffer.from(rest[0])));
          void (this.trackingLock ?? Promise.resolve()).then(() => rest[1](null));
          return;
        }
        const transact = () => this.#answer(socket, () => this.netfilter.transact(socket, rest[0]));
        void Promise.resolve(this.lock)
          .then(() => this.transacting(transact))
          .then(
            () => rest[1](null),
            // A fake table asserts what the kernel would refuse, which must fail the test.
            (error: Error) =>
              error.name === "AssertionError"
                ? Promise.reject(error)
                : rest[1](new KernelRefusal("EIO")),
          );
      },
      read: (fd: number, ...rest: [Buffer, number, number, null, Read]) => {
        if (fd < firstDescriptor) {
          Reflect.apply(real.read, real, [fd, ...rest]);
          return;
        }
        this.netfilter.onPooledRead();
        const { bytes } = this.#sockets.get(fd)!.waiting.shift() ?? {};
        rest[0].set(bytes ?? []);
        queueMicrotask(() => rest[4](bytes ? null : new KernelRefusal("EAGAIN"), bytes?.length));
      },
      close: (fd: number, done: Done) => {
        if (fd < firstDescriptor) return real.close(fd, done);
        this.#close(fd);
        done(null);
      },
    };
  }

  #connect(to: { host: string; port: number; timeout: number }, onOpen: () => void) {
    const events = new EventEmitter();
    let timer: NodeJS.Timeout | undefined;
    let isOpen = true;
    const socket = Object.assign(events, {
      setTimeout(ms: number) {
        clearTimeout(timer);
        timer = setTimeout(() => events.emit("timeout"), ms);
        return socket;
      },
      destroy() {
        clearTimeout(timer);
        if (isOpen) queueMicrotask(() => events.emit("close"));
        isOpen = false;
      },
    });
    this.connects.push(`${to.host} ${to.port}`);
    setImmediate(() => {
      const answer = isOpen ? this.tcpAnswer(to.host, to.port) : "silent";
      if (answer === "open") onOpen();
      if (answer !== "refused") return;
      events.emit("error", new KernelRefusal("ECONNREFUSED"));
      socket.destroy();
    });
    socket.setTimeout(to.timeout);
    return socket;
  }

  #on<Rest extends unknown[]>(call: (socket: RigSocket, ...rest: Rest) => number) {
    return (fd: number, ...rest: Rest): number => {
      const socket = this.#sockets.get(fd);
      return socket === undefined ? this.#fail("EBADF") : call(socket, ...rest);
    };
  }

  #answer(socket: RigSocket, work: () => Uint8Array[] | void): void {
    try {
      socket.waiting.push(...(work() ?? []).map((bytes) => ({ bytes })));
    } catch (error) {
      if (!(error instanceof KernelRefusal)) throw error;
      socket.waiting.push({ bytes: netlinkMessage(2, machineNumber(-errnos[error.code]! >>> 0)) });
    }
  }

  #send(packet: SentPacket): number {
    if (this.errors.send) return this.#fail(this.errors.send);
    if (packet.bytes.length > this.mtu) return this.#fail("EMSGSIZE");
    this.sent.push(packet);
    this.onSent(packet);
    return packet.bytes.length;
  }

  #close(fd: number): number {
    this.netfilter.closed(this.#sockets.get(fd)!);
    return this.#sockets.delete(fd) ? 0 : this.#fail("EBADF");
  }

  #fail(code: string): number {
    this.#errorCode = code;
    return -1;
  }
}
