/** The keys of a pod's ring, which follow the key file (CP-21). */
import { createHmac } from "node:crypto";
import { KeyChange, type PodMember } from "../../announce/control-plane/index.ts";
import { listed } from "../../model/features/index.ts";
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import { monotonicMs } from "../../platform/process/index.ts";
import { Keyring } from "../../protocols/memberlist/index.ts";

const digestOf = (key: Uint8Array): string =>
  createHmac("sha256", key).update("digest").digest("hex").slice(0, 8);

export class PodKeys {
  readonly keyring: Keyring;
  /** The current one first. */
  keys: readonly Uint8Array[];
  readonly #change: KeyChange;
  readonly #read: () => Uint8Array | undefined;

  /** `read` returns undefined while the file is unusable. */
  constructor(key: Uint8Array, read: () => Uint8Array | undefined) {
    this.keys = [key];
    this.keyring = new Keyring([key]);
    this.#change = new KeyChange(digestOf(key));
    this.#read = read;
  }

  get digest(): string {
    return this.#change.digests[0]!;
  }

  get problems(): ControlPlaneProblem[] {
    const { laggards } = this.#change;
    if (laggards.length === 0) return [];
    const message = `the key differs on ${listed(laggards)}, so a restart would split the ring`;
    return [
      {
        code: "other-key",
        message,
        fix: "put the same key file on all these nodes, and upgrade older pods",
      },
    ];
  }

  /** Returns whether the keys have changed. */
  review(others: readonly PodMember[]): boolean {
    const known = [this.#read() ?? this.keys[0]!, ...this.keys];
    if (!this.#change.review(digestOf(known[0]!), others, monotonicMs())) return false;
    this.keys = this.#change.digests.map((digest) =>
      known.find((key) => digestOf(key) === digest)!,
    );
    this.keyring.set(this.keys.map((key) => [key]));
    return true;
  }
}
