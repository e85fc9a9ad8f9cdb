/** The timers of the ring. At rest its heartbeat is the one regular wake-up of the speaker, which other work shares. */
import { monotonicMs, NamedTimers, SharedTimer } from "../../platform/process/index.ts";
import { heartbeatTimer, type Ring } from "../../protocols/ring/index.ts";
import type { ShortSocket } from "./ring-network.ts";

export class RingTimers {
  /** Undefined: this speaker has only full heartbeats. */
  socket: ShortSocket | undefined;
  readonly #ring: Ring;
  readonly #heartbeatMs: number;
  readonly #onTimer: (name: string) => void;
  readonly #onHeartbeat: Ring["hearShort"];
  readonly #timers = new NamedTimers((name) =>
    name === heartbeatTimer ? this.#beat() : this.#onTimer(name),
  );
  /** Replaces the heartbeat's timer at rest. */
  #interval: NodeJS.Timeout | undefined;

  constructor(ring: Ring, heartbeatMs: number, onTimer: (name: string) => void) {
    this.#ring = ring;
    this.#heartbeatMs = heartbeatMs;
    this.#onTimer = onTimer;
    this.#onHeartbeat = ring.hearShort.bind(ring);
  }

  set(name: string, ms: number): void {
    if (name === heartbeatTimer && this.#interval && this.#ring.isResting) return;
    this.cancel(name);
    this.#timers.set(name, ms);
  }

  cancel(name: string): void {
    this.#timers.cancel(name);
    if (name !== heartbeatTimer || this.#interval === undefined) return;
    clearInterval(this.#interval);
    this.#interval = undefined;
    SharedTimer.endSharing();
  }

  /** To be called before each step of the ring. */
  readHeartbeats(nowMs: number): void {
    this.socket?.read(nowMs, this.#onHeartbeat);
  }

  close(): void {
    this.cancel(heartbeatTimer);
    this.#timers.cancelAll();
    this.socket?.close();
  }

  #beat(): void {
    const nowMs = monotonicMs();
    this.readHeartbeats(nowMs);
    const heartbeat = this.#ring.beatAtRest(nowMs);
    if (heartbeat === undefined) this.#onTimer(heartbeatTimer);
    else {
      this.socket?.send(heartbeat);
      this.#interval ??= setInterval(() => this.#beat(), this.#heartbeatMs);
    }
    if (this.#interval) SharedTimer.share(nowMs + this.#heartbeatMs);
  }
}
