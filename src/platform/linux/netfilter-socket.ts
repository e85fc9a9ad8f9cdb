/** A netlink socket to the kernel's netfilter, and what its errors mean to a user. */
import { close, read, write } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { getSystemErrorName, promisify } from "node:util";
import { generationRequest } from "../../protocols/netfilter/index.ts";
import type { ProblemWithFix } from "../../base/index.ts";
import { monotonicMs } from "../process/index.ts";
import { libc, SystemCallError } from "./libc.ts";
import { parseAttributes, parseNetlink } from "./netlink-messages.ts";
import { checked, openRawSocket } from "./readable-descriptor.ts";

const AF_NETLINK = 16;
const NETLINK_NETFILTER = 12;
const MSG_DONTWAIT = 0x40;
const NLMSG_ERROR = 2;
const SOL_SOCKET = 1;
const SO_SNDBUF = 7;
const SO_SNDBUFFORCE = 32;
/** NFT_MSG_NEWGEN */
const generationAnswer = 15;
const askGeneration = generationRequest();
/** The kernel writes datagrams of at most 32 KiB. */
export const datagramBytes = 32_768;

/** The event loop can wait for so long. */
const quickMs = 4;

/** No system call accepts this descriptor. */
const closed = -1;

let lastInLine: Promise<unknown> = Promise.resolve();

/**
 * A transaction, and also the closing of a socket, waits for a lock that the transactions of all programs share. Older
 * kernels hold it for long, while they validate the whole ruleset. So both run in Node's thread pool, where they delay no
 * heartbeat (FWD-11). They run one at a time, in the order of their calls.
 */
function inLine<T>(work: () => Promise<T>): Promise<T> {
  const result = lastInLine.then(work);
  lastInLine = result.catch(() => undefined);
  return result;
}

function failed(call: string): (error: NodeJS.ErrnoException) => never {
  return ({ code = "" }) => {
    throw new SystemCallError(call, code);
  };
}

/** Constructor and methods throw `SystemCallError`. */
export class NetfilterSocket {
  readonly #datagram = Buffer.alloc(datagramBytes);
  #fd = openRawSocket(AF_NETLINK, NETLINK_NETFILTER);
  #isClosing = false;

  /** For requests that are no transaction, and so do not wait for its lock. */
  send(request: Uint8Array): void {
    checked("send", libc().send(this.#fd, request, request.length, 0));
  }

  /**
   * As `send`, in Node's thread pool. A call that lists tracked connections returns when it has a datagram of them, for which
   * the kernel may go through all. The socket must stay open meanwhile.
   */
  async sendAside(requests: Uint8Array): Promise<void> {
    await promisify(write)(this.#fd, requests).catch(failed("send"));
  }

  /**
   * The datagrams of such a list, each valid until the next. Its entries are spread evenly, so a quick call is followed by
   * quick ones. Those are made here, which saves the way to the pool and back.
   */
  async *receiveList(): AsyncGenerator<Buffer> {
    let [isQuick, turnMs] = [false, 0];
    for (;;) {
      const startMs = monotonicMs();
      const length: number = isQuick ? this.#read() : await this.#readAside();
      if (!isQuick) turnMs = monotonicMs();
      isQuick = monotonicMs() - startMs < quickMs;
      if (length === 0) return;
      const answer = this.#datagram.subarray(0, length);
      // A list is refused by its first message.
      if (answer.readUInt16LE(4) === NLMSG_ERROR)
        throw new SystemCallError("netfilter", getSystemErrorName(answer.readInt32LE(16)));
      yield answer;
      if (monotonicMs() - turnMs < quickMs) continue;
      await nextTurn();
      turnMs = monotonicMs();
    }
  }

  /** Returns the length, and 0 if nothing waits. */
  #read(): number {
    const length = Number(libc().recv(this.#fd, this.#datagram, datagramBytes, MSG_DONTWAIT));
    if (length < 0 && libc().errorCode() === "EAGAIN") return 0;
    checked("recv", length);
    return length;
  }

  #readAside(): Promise<number> {
    return new Promise<number>((resolve, reject) => {
      read(this.#fd, this.#datagram, 0, datagramBytes, null, (error, bytes) => {
        if (error === null || error.code === "EAGAIN") resolve(error ? 0 : bytes);
        else reject(error);
      });
    }).catch(failed("recv"));
  }

  /** The number that each transaction raises. NaN: the kernel gives none. */
  generation(): number {
    libc().send(this.#fd, askGeneration, askGeneration.length, 0);
    const length = libc().recv(this.#fd, this.#datagram, datagramBytes, MSG_DONTWAIT);
    // NFTA_GEN_ID is the first attribute.
    return length > 0 && this.#datagram[4] === generationAnswer
      ? this.#datagram.readUInt32BE(24)
      : Number.NaN;
  }

  /** The kernel answers only if it refuses the transaction. Nothing else may use the socket meanwhile. */
  transact(messages: Uint8Array): Promise<void> {
    return inLine(async () => {
      if (messages.length > datagramBytes) this.#makeRoom(messages.length);
      await this.sendAside(messages);
      const errors = [...this.#takeErrors()];
      // ENOBUFS says that the errors of further messages had no room.
      if (errors.length > 0) throw errors.find(({ code }) => code !== "ENOBUFS") ?? errors[0]!;
    });
  }

  /** Transactions that were begun before are still made. */
  close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    void inLine(async () => {
      const fd = this.#fd;
      this.#fd = closed;
      await promisify(close)(fd);
    });
  }

  *#takeErrors(): Generator<SystemCallError> {
    for (;;) {
      try {
        if (this.receive() === undefined) return;
      } catch (error) {
        const failure = error as SystemCallError;
        yield failure;
        if (failure.code !== "ENOBUFS" && failure.call === "recv") return;
      }
    }
  }

  /** A transaction is one datagram. In a user namespace only the first option works, up to the kernel's limit. */
  #makeRoom(bytes: number): void {
    const size = Buffer.alloc(4);
    size.writeInt32LE(bytes);
    for (const name of [SO_SNDBUF, SO_SNDBUFFORCE])
      libc().setsockopt(this.#fd, SOL_SOCKET, name, size, size.length);
  }

  /** The kernel writes each answer within the previous call. Undefined: there is none. The bytes are valid until the next call. */
  receive(): Buffer | undefined {
    const length = this.#read();
    if (length === 0) return undefined;
    const answer = this.#datagram.subarray(0, length);
    const refusal = parseNetlink(answer).find((message) => message.kind === "error");
    if (refusal === undefined) return answer;
    throw new SystemCallError("netfilter", getSystemErrorName(-refusal.errno));
  }
}

/** The attributes of a message, behind the headers of netlink and of netfilter. */
export const bodyOf = (message: Buffer): Buffer => message.subarray(20);

/** The value of an attribute that is nested in others, by their types from the outside in. */
export function attributeIn(bytes: Buffer | undefined, ...types: number[]): Buffer | undefined {
  return types.reduce((outer, type) => outer && parseAttributes(outer).get(type), bytes);
}

export function netfilterProblem(error: unknown): ProblemWithFix {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "EPERM" || code === "EACCES") {
    return {
      problem: "the speaker lacks the capability NET_ADMIN",
      fix: "kubectl patch daemonset speaker -n metallb-system --type=json --patch-file=manifests/net-admin/speaker.yaml (in the chart: speaker.netAdmin=true)",
    };
  }
  return {
    problem: `the kernel refuses the speaker's rules (${message})`,
    fix: "use Linux 5.12 or later, with nftables and connection tracking",
  };
}

/** For a transaction. Even reading needs NET_ADMIN, so a process that may read was refused for another reason. */
export function transactionProblem(error: unknown): ProblemWithFix {
  if ((error as NodeJS.ErrnoException).code !== "EPERM") return netfilterProblem(error);
  return (
    checkNetfilter() ?? {
      problem: "the kernel does not permit the speaker's rules, although it has NET_ADMIN",
      fix: "do not run the node in a user namespace, such as an unprivileged container, and run only one speaker of a class on it",
    }
  );
}

/** Why this process cannot use nftables. It changes nothing, so a kernel may still refuse a rule later. */
export function checkNetfilter(): ProblemWithFix | undefined {
  let socket: NetfilterSocket | undefined;
  try {
    socket = new NetfilterSocket();
    socket.send(askGeneration);
    socket.receive();
    return undefined;
  } catch (error) {
    return netfilterProblem(error);
  } finally {
    socket?.close();
  }
}
