/**
 * The owner's part of a port check: on request it watches the packets of one connection, and reports how far they got.
 * Its socket costs the kernel some work for each packet of the node, so it is open only during traces.
 */
import type { IpAddress } from "../../protocols/ip/index.ts";
import {
  type CapturedPacket,
  CheckSocket,
  readRpFilter,
  routeTo,
} from "../../platform/linux/index.ts";
import {
  maxOpenChecks,
  type PortTrace,
  traceMs,
  traceWith,
} from "../../announce/port-checks/index.ts";
import { checkIdOf, decodeCheckPacket } from "../../protocols/tcp/index.ts";
import { setTimeout as delay } from "node:timers/promises";

interface RunningTrace {
  readonly ip: string;
  seen: PortTrace;
  /** The source of the SYN as it arrived. */
  client?: IpAddress;
}

/** Several speakers may ask one owner. A socket filter can jump over 255 comparisons at most. */
const maxTraces = 3 * maxOpenChecks;

export class PortTracer {
  readonly #interfaceName: (index: number) => string;
  /** By the id of the check. */
  readonly #running = new Map<number, RunningTrace>();
  #socket: CheckSocket | undefined;

  constructor(interfaceName: (index: number) => string) {
    this.#interfaceName = interfaceName;
  }

  /** Undefined: there are too many traces, or this one runs already. Rejects if the kernel refuses a call. */
  async trace(id: number, ip: string): Promise<PortTrace | undefined> {
    if (this.#running.size >= maxTraces || this.#running.has(id)) return undefined;
    const running: RunningTrace = { ip, seen: {} };
    this.#running.set(id, running);
    try {
      this.#socket ??= new CheckSocket("all", (packet) => this.#take(packet));
      this.#socket.setChecks(this.#running.keys());
      await delay(traceMs, undefined, { ref: false });
      return { ...running.seen, ...this.#wayBack(running) };
    } finally {
      this.#running.delete(id);
      if (this.#running.size === 0) this.close();
    }
  }

  close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }

  #take({ bytes, interfaceIndex, isOutgoing }: CapturedPacket): void {
    const segment = decodeCheckPacket(bytes);
    if (segment?.kind !== "segment") return;
    const running = this.#running.get(checkIdOf(segment));
    if (running === undefined) return;
    const on = this.#interfaceName(interfaceIndex);
    running.seen = traceWith(running.seen, running.ip, { segment, on, isOutgoing });
    if (running.seen.arrivedOn !== undefined) running.client ??= segment.source;
  }

  /** Linux has `rp_filter` for IPv4 only. */
  #wayBack({ client, seen: { arrivedOn } }: RunningTrace): PortTrace {
    if (client?.family !== 4 || arrivedOn === undefined) return {};
    const index = routeTo(client)?.interfaceIndex;
    const rpFilter = String(readRpFilter(arrivedOn));
    return index === undefined ? { rpFilter } : { rpFilter, routeBack: this.#interfaceName(index) };
  }
}
