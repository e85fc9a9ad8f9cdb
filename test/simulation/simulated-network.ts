/** The network between simulated nodes. It loses, repeats and delays packets, and its links can be cut. */

export interface SimulatedNetworkOptions {
  readonly nodes: number;
  readonly random: () => number;
  readonly delayMs: readonly [number, number];
}

/** TCP sends a lost segment again after this time (RFC 6298). */
const retransmissionMs = 200;
/** The longest delay of a packet that is overtaken by later ones. */
const latestMs = 400;

export class SimulatedNetwork {
  /** The shares of packets that are lost, repeated, or overtaken by later ones. */
  loss = 0;
  duplicates = 0;
  late = 0;
  readonly #nodes: number;
  readonly #random: () => number;
  readonly #delayMs: readonly [number, number];
  readonly #cut = new Set<number>();

  constructor({ nodes, random, delayMs }: SimulatedNetworkOptions) {
    this.#nodes = nodes;
    this.#random = random;
    this.#delayMs = delayMs;
  }

  /** Packets from the first node do not reach the second one. */
  cut(from: number, to: number): void {
    this.#cut.add(from * this.#nodes + to);
  }

  partition(group: readonly number[]): void {
    const inside = new Set(group);
    for (let outside = 0; outside < this.#nodes; outside++) {
      if (inside.has(outside)) continue;
      for (const member of group) {
        this.cut(outside, member);
        this.cut(member, outside);
      }
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  passes(from: number, to: number): boolean {
    return this.#cut.size === 0 || !this.#cut.has(from * this.#nodes + to);
  }

  /** The delay of each copy of a packet. Empty: it is lost. */
  arrivals(): number[] {
    const copies = this.#happens(this.duplicates) ? 2 : 1;
    const arrivals: number[] = [];
    for (let copy = 0; copy < copies; copy++) {
      if (this.#happens(this.loss)) continue;
      const lateMs = this.#happens(this.late) ? this.#random() * latestMs : 0;
      arrivals.push(this.#delay() + lateMs);
    }
    return arrivals;
  }

  /** Connections lose no data, but a lost segment is late. */
  streamDelay(): number {
    let ms = this.#delay();
    for (let wait = retransmissionMs; wait < 10_000 && this.#happens(this.loss); wait *= 2) {
      ms += wait;
    }
    return ms;
  }

  #delay(): number {
    const [min, max] = this.#delayMs;
    return min + this.#random() * (max - min);
  }

  #happens(share: number): boolean {
    return share > 0 && this.#random() < share;
  }
}
