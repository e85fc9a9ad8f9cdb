/** Sends requests about addresses, and receives what other machines send about theirs, on each interface. */

import { TokenBucket, isSameJson } from "../../base/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import {
  type AskingInterface,
  canAsk,
  ethertypeArp,
  ethertypeIpv6,
  probeFrames,
  requestFrame,
  type ReceivedFrame,
  sightArp,
  type Sighting,
  sightNdp,
} from "../../protocols/layer2/index.ts";
import {
  arpSightingFilter,
  neighborSightingFilter,
  PacketSocket,
  type PacketSocketOptions,
  type SenderRange,
} from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";

/** Sends and receives raw frames on one interface. */
export interface FrameSocket {
  send(frame: Uint8Array): boolean;
  /** Calls `onLost` if frames were lost since the last call. */
  reportLost(): void;
  close(): void;
}

export interface WireSocketsOptions {
  readonly logger: Logger;
  readonly onSighting: (sighting: Sighting, on: AskingInterface) => void;
  /** Frames that were not inspected: a flood, or too little CPU time. */
  readonly onFlood: (on: AskingInterface, frames: number) => void;
  /** The request of `ask` did not leave by these interfaces, which have no socket or refused it. */
  readonly onUnsent?: (ip: IpAddress, names: readonly string[]) => void;
  /** Default: a packet socket of the kernel. */
  readonly openSocket?: (options: PacketSocketOptions) => FrameSocket;
}

const protocols = [
  { family: 4, etherType: ethertypeArp, sight: sightArp },
  { family: 6, etherType: ethertypeIpv6, sight: sightNdp },
] as const;

type Protocol = (typeof protocols)[number];

/**
 * Inspected frames on each interface: a thousand at once, then 2,000 a second, a hundred times as many as a full
 * network has.
 */
const framesAtOnce = 1000;
const msPerFrame = 0.5;
const reopenMs = 1000;

interface Place {
  on: AskingInterface;
  readonly protocol: Protocol;
}

interface Open extends Place {
  readonly socket: FrameSocket;
  readonly budget: TokenBucket;
}

export class WireSockets {
  readonly #options: WireSocketsOptions;
  /** By index of the interface and family. */
  readonly #open = new Map<string, Open>();
  readonly #timers = new NamedTimers<"reopen">(() => this.#openAll());
  #wanted: readonly AskingInterface[] = [];
  #ranges: readonly SenderRange[] = [];
  #isErrorLogged = false;

  constructor(options: WireSocketsOptions) {
    this.#options = options;
  }

  /** Opens and closes sockets so that exactly these interfaces have one. */
  setInterfaces(wanted: readonly AskingInterface[]): void {
    this.#wanted = wanted;
    const places = new Map(placesOf(wanted));
    for (const [key, open] of this.#open) {
      const place = places.get(key);
      if (place !== undefined) open.on = place.on;
      else this.#close(key, open);
    }
    this.#openAll();
  }

  /** Only ordinary ARP requests from a sender in these ranges are received; before the first call none are. */
  setRanges(ranges: readonly SenderRange[]): void {
    if (isSameJson(ranges, this.#ranges)) return;
    this.#ranges = ranges;
    for (const [key, open] of this.#open) if (open.protocol.family === 4) this.#close(key, open);
    this.#openAll();
  }

  /** Sends a request for the address on every interface that can, and returns their number. */
  ask(ip: IpAddress): number {
    const names = this.#send(ip, (on) => {
      const frame = requestFrame(on, ip);
      return frame === undefined ? [] : [frame];
    });
    const unsent = this.#wanted.flatMap((on) =>
      canAsk(on, ip.family) && !names.includes(on.name) ? on.name : [],
    );
    if (unsent.length > 0) this.#options.onUnsent?.(ip, unsent);
    return names.length;
  }

  /** Sends a probe for the address on these interfaces, and returns those on which it was sent. */
  probe(ip: IpAddress, names: ReadonlySet<string>): readonly string[] {
    return this.#send(ip, (on) => (names.has(on.name) ? probeFrames(on, ip) : []));
  }

  /**
   * Calls `onFlood` for frames that were lost before they could be inspected. To be called before silence counts as an
   * answer.
   */
  reportLost(): void {
    for (const { socket } of this.#open.values()) socket.reportLost();
  }

  #send(ip: IpAddress, framesOn: (on: AskingInterface) => readonly Uint8Array[]): string[] {
    const names: string[] = [];
    for (const { on, protocol, socket } of this.#open.values()) {
      const frames = protocol.family === ip.family ? framesOn(on) : [];
      const sent = frames.filter((frame) => socket.send(frame));
      if (sent.length > 0) names.push(on.name);
    }
    return names;
  }

  /** Closes all sockets; `setInterfaces` opens them again. */
  close(): void {
    this.#timers.cancelAll();
    this.#wanted = [];
    for (const [key, open] of this.#open) this.#close(key, open);
  }

  #close(key: string, { socket }: Open): void {
    this.#open.delete(key);
    socket.close();
  }

  #openAll(): void {
    let hasFailed = false;
    for (const [key, { on, protocol }] of placesOf(this.#wanted)) {
      if (this.#open.has(key)) continue;
      try {
        this.#open.set(key, this.#opened(key, on, protocol));
      } catch (error) {
        hasFailed = true;
        this.#logError(on, error as Error);
        this.#timers.set("reopen", 10 * reopenMs);
      }
    }
    // Logged once while it lasts, even if other interfaces change meanwhile.
    this.#isErrorLogged = hasFailed;
  }

  #opened(key: string, on: AskingInterface, protocol: Protocol): Open {
    const { openSocket = (options: PacketSocketOptions) => new PacketSocket(options) } =
      this.#options;
    const { etherType, family } = protocol;
    const socket = openSocket({
      interfaceIndex: on.index,
      etherType,
      filter: family === 4 ? arpSightingFilter(this.#ranges) : neighborSightingFilter,
      onFrame: (frame) => this.#take(key, frame),
      onFailure: () => {
        this.#open.delete(key);
        this.#timers.set("reopen", reopenMs);
      },
      onLost: (frames) => this.#options.onFlood(this.#open.get(key)?.on ?? on, frames),
    });
    return { on, protocol, socket, budget: new TokenBucket(framesAtOnce, msPerFrame) };
  }

  #take(key: string, frame: ReceivedFrame): void {
    const open = this.#open.get(key);
    if (open === undefined) return;
    if (!open.budget.spend(monotonicMs())) return this.#options.onFlood(open.on, 1);
    const sighting = open.protocol.sight(frame, open.on);
    if (sighting !== undefined) this.#options.onSighting(sighting, open.on);
  }

  #logError({ name }: AskingInterface, error: Error): void {
    if (this.#isErrorLogged) return;
    this.#isErrorLogged = true;
    const msg = "cannot watch the network on this interface, trying again; announcing goes on";
    this.#options.logger.warn({ op: "watchWire", interface: name, error: error.message, msg });
  }
}

/** By index of the interface and family. */
function placesOf(interfaces: readonly AskingInterface[]): [key: string, Place][] {
  return interfaces.flatMap((on) =>
    protocols
      .filter(({ family }) => canAsk(on, family))
      .map((protocol): [string, Place] => [`${on.index} ${protocol.family}`, { on, protocol }]),
  );
}
