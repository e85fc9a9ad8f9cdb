/** Decides which other control plane pods to join and how often, and notices those that are heard but never join (CP-10, CP-20). */
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import { parseReport, type PodMember } from "./pod-report.ts";

/** So often a pod sends its address to the link, and calls `search`. */
export const searchMs = 500;
const joinAgainMs = 2 * searchMs;
const forgetMs = 4 * searchMs;
/** A pod that is heard for so long and is no member is behind a firewall. */
const blockedMs = 10_000;

/** Until then a pod may be about to join. */
const strangerMs = 2000;
/** Anybody can send a beacon. */
const maxHeard = 32;

/** What a pod tells all hosts of the link, so that pods that cannot form a ring still know of each other. */
export interface PodBeacon {
  readonly report: string;
  /** `same-name` implies the same key. */
  readonly sender: "same-key" | "same-name" | "other-key";
}

interface HeardPod {
  readonly firstMs: number;
  readonly lastMs: number;
  /** The pod of an earlier release sends none. */
  readonly beacon: PodBeacon | undefined;
}

interface SearchOptions {
  /** The addresses to join whether or not they are heard. */
  readonly nodes: readonly string[];
  readonly gossipPort: number;
  /** Whether a living member has this address. */
  readonly isMember: (address: string) => boolean;
}

export class PodSearch {
  readonly #options: SearchOptions;
  /** By the address of a pod that was heard and is no member. */
  readonly #heard = new Map<string, HeardPod>();
  readonly #joinedMs = new Map<string, number>();

  constructor(options: SearchOptions) {
    this.#options = options;
  }

  get problems(): ControlPlaneProblem[] {
    return [...this.#heard].flatMap(([address, { firstMs, lastMs, beacon }]) => {
      const cause = beacon?.sender ?? "same-key";
      if (lastMs - firstMs <= (cause === "same-key" ? blockedMs : strangerMs)) return [];
      const [code, what, fix] = {
        "same-key": [
          "not-joined",
          "does not join",
          `open TCP and UDP port ${this.#options.gossipPort}, and give each node its own host name`,
        ],
        "same-name": [
          "same-host-name",
          "has this node's host name",
          "give each node its own, and restart its pod",
        ],
        "other-key": ["other-key", "has another key", "put the same key file on all these nodes"],
      }[cause] as [string, string, string];
      return { code, message: `the pod at ${address} ${what}`, fix };
    });
  }

  /** Named by their addresses. */
  get strangers(): PodMember[] {
    return [...this.#heard].flatMap(([name, { firstMs, lastMs, beacon }]) =>
      beacon && lastMs - firstMs >= strangerMs ? { ...parseReport(beacon.report), name } : [],
    );
  }

  /** Returns the addresses to join now. */
  search(nowMs: number): string[] {
    for (const [address, { lastMs }] of this.#heard)
      if (nowMs - lastMs > forgetMs) this.#heard.delete(address);
    return this.#options.nodes.flatMap((address) => this.#join(address, nowMs));
  }

  /** A pod has sent its signed address, or a beacon. Returns the addresses to join now. */
  heard(address: string, nowMs: number, beacon?: PodBeacon): string[] {
    const known = this.#heard.get(address);
    if (this.#options.isMember(address)) {
      this.#heard.delete(address);
      return [];
    }
    if (known || this.#heard.size < maxHeard)
      this.#heard.set(address, {
        firstMs: known?.firstMs ?? nowMs,
        lastMs: nowMs,
        beacon: beacon ?? known?.beacon,
      });
    return beacon ? [] : this.#join(address, nowMs);
  }

  #join(address: string, nowMs: number): string[] {
    const isEarly = nowMs - (this.#joinedMs.get(address) ?? -Infinity) < joinAgainMs;
    if (isEarly || this.#options.isMember(address)) return [];
    this.#joinedMs.set(address, nowMs);
    return [address];
  }
}
