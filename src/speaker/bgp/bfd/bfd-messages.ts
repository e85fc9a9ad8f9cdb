/** The messages between the speaker and its BFD thread. */
import type { BfdSettings, BfdState } from "../../../protocols/bfd/index.ts";

/** One session (BFD-7). */
export interface BfdTask {
  /** The identity of the session. A task with the same id continues it, also with changed settings. */
  readonly id: string;
  /** A link-local address has its interface: `fe80::1%eth1`. */
  readonly address: string;
  readonly source: string | undefined;
  /** The index tells a VRF from a deleted one of the same name, whose sockets are useless. */
  readonly vrf?: { readonly name: string; readonly index: number };
  /** Routers may be in between (RFC 5883). */
  readonly isMultihop: boolean;
  readonly minimumTtl: number;
  readonly settings: BfdSettings;
  /** The link on which echo packets are sent. */
  readonly echoLink: EchoLink | undefined;
}

export interface EchoLink {
  readonly interfaceIndex: number;
  readonly interfaceName: string;
  readonly mac: string;
  /** The node's address there. */
  readonly address: string;
}

/** The complete list of sessions, or the order to stop. */
export type BfdOrder = { readonly tasks: readonly BfdTask[] } | { readonly stop: true };

/** `id` is that of the task. */
export type BfdNews =
  /** A session begins; its counts are in this memory, in the order of `bfdCounts`. */
  | { readonly id: string; readonly counts: SharedArrayBuffer }
  | {
      readonly id: string;
      readonly state: BfdState;
      readonly diagnostic: number;
      readonly isFailure: boolean;
      /** The detection time that was last agreed. */
      readonly detectionMs: number;
    }
  /** The session goes on without echo packets. */
  | { readonly id: string; readonly echoError: string }
  /** A socket failed, for example because another program has the port. */
  | { readonly error: string }
  | { readonly stopped: true };

/** The counters of one session. */
export const bfdCounts = [
  "controlReceived",
  "controlSent",
  "echoesReceived",
  "echoesSent",
  "ups",
  "downs",
] as const;
export type BfdCount = (typeof bfdCounts)[number];
export type BfdCounts = Readonly<Record<BfdCount, number>>;

/** Counters in shared memory, so that a scrape does not wait for the thread. */
export class SharedCounts {
  readonly memory: SharedArrayBuffer;
  readonly #numbers: Float64Array;

  constructor(memory = new SharedArrayBuffer(8 * bfdCounts.length)) {
    this.memory = memory;
    this.#numbers = new Float64Array(memory);
  }

  add(name: BfdCount): void {
    const at = bfdCounts.indexOf(name);
    this.#numbers[at] = (this.#numbers[at] ?? 0) + 1;
  }

  read(): BfdCounts {
    const entries = bfdCounts.map((name, at) => [name, this.#numbers[at] ?? 0] as const);
    return Object.fromEntries(entries) as Record<BfdCount, number>;
  }
}
