/** A node of a simulated ring: its state machine, its timers, and whether it runs. */

import type { SocketAddress } from "../../src/protocols/memberlist/index.ts";
import type { Ring } from "../../src/protocols/ring/index.ts";

export const gossipPort = 7946;

interface Held {
  readonly kind: "timer" | "packet";
  readonly run: () => void;
}

export class SimulatedNode {
  readonly index: number;
  readonly name: string;
  ring: Ring;
  /** By name: when the timer is due, on the clock of the simulation. */
  readonly timers = new Map<string, number>();
  isUp = false;
  isLeaving = false;
  pausedUntilMs = 0;
  /** Until then the machine does not answer either. */
  machineBackMs = 0;
  /** Events that wait during a pause. Timers come first when the node continues, as in Node's event loop. */
  held: Held[] = [];
  /** Short heartbeats that wait in its socket, with the time of the simulation at their arrival. */
  unread: { readonly words: Uint32Array; readonly atMs: number }[] = [];
  /** Counts starts and ends, so that events for an earlier process are dropped. */
  life = 0;
  /** The difference between its clock and that of the simulation. */
  offsetMs: number;
  /** The same for its wall clock, which is read only at the start of a process. */
  wallOffsetMs = 0;
  /** The number of its address. At first it is the index of the node. */
  address: number;

  constructor(index: number, offsetMs: number, ring: Ring) {
    this.index = index;
    this.name = `node${index}`;
    this.offsetMs = offsetMs;
    this.ring = ring;
    this.address = index;
  }

  get socketAddress(): SocketAddress {
    return { address: [...addressOf(this.address)].join("."), port: gossipPort };
  }

  begin(ring: Ring): void {
    this.end();
    this.ring = ring;
    this.isUp = true;
    this.isLeaving = false;
    this.pausedUntilMs = 0;
    this.machineBackMs = 0;
  }

  end(): void {
    this.isUp = false;
    this.life++;
    this.timers.clear();
    this.held = [];
    this.unread = [];
  }
}

/** The address with this number, in 10.0.0.0/8. */
export function addressOf(index: number): Uint8Array {
  return Uint8Array.of(10, index >> 16, (index >> 8) & 255, index & 255);
}

export function addressOfText(address: string): number {
  const [, high = 0, middle = 0, low = 0] = address.split(".").map(Number);
  return (high << 16) | (middle << 8) | low;
}
