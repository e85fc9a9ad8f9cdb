/** While no member is the owner: finds out whether the address is free (CP-13). */
import type { MacAddress } from "../../protocols/ip/index.ts";
import { type FormerOwner, lifetimesMs, type OtherHolders } from "./other-holders.ts";

export type ProbedPort = "open" | "refused" | "silent" | "unsent";

/** Connect to the API port of the address, and answer with `probed`. */
export interface ProbeCommand {
  readonly kind: "probe";
  readonly waitMs: number;
  /** Send to this MAC address without asking for it. */
  readonly via?: MacAddress | undefined;
  /** Connect to this address instead, because this node still has the control plane's. */
  readonly host?: string | undefined;
}

/** Who has the address. Without either field it is known only that the API port answers. */
export interface OutsideHolder {
  readonly mac?: MacAddress | undefined;
  /** Its node has the address without a pod. */
  readonly former?: FormerOwner | undefined;
}

interface VacancyOptions {
  readonly isRouted: boolean;
  /** The wait for a member's kernel, which answers at once. */
  readonly probeMs: number;
}

/** An unknown machine must first be found by ARP. */
const firstProbeMs = 1200;
/** Three requests must go unanswered. */
const answerCountsMs = 1300;
/** The report of a member that has given the address up may overtake that of the next owner. */
const overtakenMs = 1000;
/** An API server counts each connection without a request as an error. */
const probeEveryMs = { best: 400, others: 2000 } as const;

export class Vacancy {
  /** Undefined unless a probe has found the address in use. */
  holder: OutsideHolder | undefined;
  /** A member has had the address, so what else answers for it is known. */
  hadOwner = false;
  readonly #options: VacancyOptions;
  readonly #holders: OtherHolders;
  #freeSinceMs: number | undefined;
  #probedMs = -Infinity;
  #givenUpMs = -Infinity;
  #probe: "wanted" | "outdated" | undefined;

  constructor(options: VacancyOptions, holders: OtherHolders) {
    this.#options = options;
    this.#holders = holders;
  }

  /** What was found so far no longer counts. */
  reset(): void {
    [this.holder, this.#freeSinceMs, this.#probedMs] = [undefined, undefined, -Infinity];
    if (this.#probe) this.#probe = "outdated";
  }

  /** A member that is still there has given the address up. */
  givenUp(nowMs: number): void {
    this.#givenUpMs = nowMs;
  }

  nextProbe(isBest: boolean, hasAddress: boolean, nowMs: number): ProbeCommand | undefined {
    if (nowMs - this.#givenUpMs < overtakenMs) return undefined;
    if (this.#probe || nowMs - this.#probedMs < probeEveryMs[isBest ? "best" : "others"])
      return undefined;
    [this.#probe, this.#probedMs] = ["wanted", nowMs];
    const former = this.#unknown(nowMs) ? undefined : this.#holders.lastOwner;
    const waitMs = this.hadOwner ? this.#options.probeMs : firstProbeMs;
    if (hasAddress) return { kind: "probe", waitMs, host: former?.addresses[0] };
    return { kind: "probe", waitMs, via: this.#options.isRouted ? undefined : former?.macs[0] };
  }

  /** For how long the address has been free. Undefined: it is not, or the probe proves nothing. */
  probed(port: ProbedPort, hasAddress: boolean, nowMs: number): number | undefined {
    const isWanted = this.#probe === "wanted";
    this.#probe = undefined;
    if (!isWanted || port === "unsent") return undefined;
    const mac = this.#unknown(nowMs);
    const former = mac ? undefined : this.#holders.lastOwner;
    const isFree = mac === undefined && this.#isFree(port, hasAddress, nowMs);
    this.holder = isFree ? undefined : { mac, former };
    this.#freeSinceMs = isFree ? (this.#freeSinceMs ?? nowMs) : undefined;
    return isFree ? nowMs - this.#freeSinceMs! : undefined;
  }

  #isFree(port: ProbedPort, hasAddress: boolean, nowMs: number): boolean {
    const former = this.#holders.lastOwner;
    // An open port at the former owner's own address does not show that it still has the control plane's.
    if (hasAddress && nowMs - (former?.leftMs ?? -Infinity) > lifetimesMs.usual) return true;
    // A router may refuse connections to an address that nobody has.
    if (port === "refused") return former !== undefined || this.#options.isRouted;
    return port === "silent";
  }

  #unknown(nowMs: number): MacAddress | undefined {
    return this.#holders.unknownAfter(nowMs - answerCountsMs)[0];
  }
}
