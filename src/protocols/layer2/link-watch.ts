/**
 * Decides what this speaker reports about its interfaces to other speakers: a failure after the failover time, a return
 * after a longer time.
 */

import { defaultHolds, type Holds } from "../../base/index.ts";
import {
  comparePrefixes,
  type Family,
  parsePrefix,
  type Prefix,
  isLinkLocal,
} from "../ip/index.ts";
import {
  type AnsweringAbility,
  type InterfaceAbility,
  formatAbility,
  type LinkFailure,
} from "./answering-ability.ts";
import type { InterfacePlan, NetworkInterface } from "./interface-plan.ts";

export interface LinkWatchOptions {
  /** False: failed links are not reported, so the node counts as able to answer, like one with a MetalLB speaker. */
  readonly reportsLinks: boolean;
  /** A failure that is over within this time is not reported, as a move would break open connections. Default: 0. */
  readonly blinkMs?: number;
  readonly holds?: Holds;
}

/** `text` is the new report, if there is one. After `againMs` the report may change without another event. */
export interface LinkStateReport {
  readonly text: string | undefined;
  readonly againMs: number | undefined;
}

/** A link that returns for less than this is not reported, so that a flapping link causes little gossip. */
const linkGlitchMs = 1000;
/** The minimum time between two reports, for a node whose interfaces change often. */
const reportIntervalMs = 200;
/** Memberlist has 512 bytes for all metadata of a member. */
const maxChars = 256;
/** More interfaces than a node usually has. Beyond that, the oldest deleted ones are forgotten. */
const maxInterfaces = 64;

/**
 * The host sides of container interfaces, and other interfaces for containers. They come and go with pods, and reach no
 * clients.
 */
const containerInterfaces =
  /^(?:lo$|veth|cali|lxc|cilium|cni|docker|br-[0-9a-f]{12}|dummy|flannel|kube-|nodelocaldns|tap|tunl|virbr|vnet|vxlan)/;

export function isContainerInterface(name: string): boolean {
  return containerInterfaces.test(name);
}

interface Known {
  readonly name: string;
  families: readonly Family[];
  subnets: readonly Prefix[];
  /** The reason of the last failure. */
  failure: LinkFailure;
  /** Undefined if the interface cannot answer now. Minus infinity if it never failed. */
  upSinceMs: number | undefined;
  /** The interface has just failed, and counts as before until then. */
  failsAtMs?: number | undefined;
}

export class LinkWatch {
  isKubeProxyDown = false;
  readonly #options: LinkWatchOptions;
  readonly #holdMs: number;
  readonly #known = new Map<string, Known>();
  #reported: string | undefined;
  #reportedMs = Number.NEGATIVE_INFINITY;

  constructor(options: LinkWatchOptions) {
    this.#options = options;
    this.#holdMs = (options.holds ?? defaultHolds).linkReturnMs;
  }

  /** `nowMs` is from a clock that never goes back. */
  setInterfaces(plan: InterfacePlan, nowMs: number): void {
    const namesOf = (list: readonly NetworkInterface[]): ReadonlySet<string> =>
      new Set(list.map(({ name }) => name));
    const local = new Set(plan.localNames);
    const arp = namesOf(plan.arp);
    const ndp = namesOf(plan.ndp);
    const present = new Map(
      plan.all.flatMap((nic) =>
        local.has(nic.name) && !containerInterfaces.test(nic.name) ? [[nic.name, nic]] : [],
      ),
    );
    for (const [name, nic] of present) {
      const families = ([4, 6] as const).filter((family) => (family === 4 ? arp : ndp).has(name));
      if (families.length > 0 && hasCarrier(nic)) this.#setAble(nic, families, nowMs);
      else this.#setFailed(nic, nowMs);
    }
    for (const known of this.#known.values()) {
      if (!present.has(known.name)) this.#fail(known, "gone", nowMs);
    }
    this.#forgetGone(nowMs);
  }

  /** The text is that of `formatAbility`. */
  report(nowMs: number): LinkStateReport {
    const text = formatAbility(this.ability(nowMs), maxChars);
    if (text === this.#reported) return { text: undefined, againMs: this.#changesInMs(nowMs) };
    const waitMs = this.#reportedMs + reportIntervalMs - nowMs;
    if (waitMs > 0) return { text: undefined, againMs: waitMs };
    this.#reported = text;
    this.#reportedMs = nowMs;
    return { text, againMs: this.#changesInMs(nowMs) };
  }

  ability(nowMs: number): AnsweringAbility {
    const interfaces = [...this.#known.values()].map((known): InterfaceAbility => {
      const { name, families, subnets } = known;
      const link = linkOf(known, nowMs, this.#holdMs);
      return {
        name,
        link: link === "up" && this.isKubeProxyDown ? "settling" : link,
        families,
        subnets,
      };
    });
    const { reportsLinks } = this.#options;
    return {
      reportsLinks,
      interfaces: new Map(interfaces.map((nic) => [nic.name, nic])),
      others: "none",
      ...(this.isKubeProxyDown && { isKubeProxyDown: true }),
    };
  }

  #setAble(nic: NetworkInterface, families: readonly Family[], nowMs: number): void {
    const { name } = nic;
    const known = this.#known.get(name);
    const subnets = subnetsOf(nic);
    if (known === undefined) {
      const upSinceMs = Number.NEGATIVE_INFINITY;
      this.#known.set(name, { name, families, subnets, failure: "gone", upSinceMs });
      return;
    }
    known.families = families;
    known.subnets = subnets;
    if (hasFailed(known, nowMs)) known.upSinceMs = nowMs;
    known.failsAtMs = undefined;
  }

  #fail(known: Known, failure: LinkFailure, nowMs: number): void {
    known.failure = failure;
    known.failsAtMs ??= nowMs + (this.#options.blinkMs ?? 0);
    if (hasFailed(known, nowMs)) known.upSinceMs = undefined;
  }

  /** An interface may lose its addresses together with its link, so its last subnets are kept. */
  #setFailed(nic: NetworkInterface, nowMs: number): void {
    const { name, isUp, hasNoArp, masterIndex, mac, canBroadcast } = nic;
    const isOne = mac !== undefined && canBroadcast && !hasNoArp && masterIndex === undefined;
    const failure = !isOne ? "gone" : isUp ? "carrier" : "down";
    const known = this.#known.get(name);
    const subnets = subnetsOf(nic);
    if (known === undefined) {
      if (!isOne) return;
      const families = [4, 6] as const;
      this.#known.set(name, { name, families, subnets, failure, upSinceMs: undefined });
      return;
    }
    this.#fail(known, failure, nowMs);
    if (subnets.length > 0) known.subnets = subnets;
  }

  #forgetGone(nowMs: number): void {
    for (const known of this.#known.values()) {
      if (this.#known.size <= maxInterfaces) return;
      if (hasFailed(known, nowMs) && known.failure === "gone") this.#known.delete(known.name);
    }
  }

  #changesInMs(nowMs: number): number | undefined {
    const waits = [...this.#known.values()].flatMap(({ upSinceMs, failsAtMs }) => {
      if (upSinceMs === undefined) return [];
      if (failsAtMs !== undefined) return failsAtMs > nowMs ? [failsAtMs - nowMs] : [];
      return [linkGlitchMs, this.#holdMs]
        .map((ms) => upSinceMs + ms - nowMs)
        .filter((ms) => ms > 0);
    });
    return waits.length === 0 ? undefined : Math.min(...waits);
  }
}

/** A driver that does not report the state has "unknown", and the kernel sends on such links (RFC 2863). */
export function hasCarrier({ operState }: NetworkInterface): boolean {
  return operState === "up" || operState === "unknown";
}

function hasFailed({ upSinceMs, failsAtMs }: Known, nowMs: number): boolean {
  return upSinceMs === undefined || (failsAtMs !== undefined && failsAtMs <= nowMs);
}

function linkOf(known: Known, nowMs: number, holdMs: number): InterfaceAbility["link"] {
  const { upSinceMs, failure } = known;
  if (upSinceMs === undefined || hasFailed(known, nowMs)) return failure;
  const upMs = nowMs - upSinceMs;
  if (upMs >= holdMs) return "up";
  return upMs >= linkGlitchMs ? "settling" : failure;
}

/** The subnets that other machines can be in. So link-local ones and those with a single address are left out. */
function subnetsOf({ subnets = [] }: NetworkInterface): readonly Prefix[] {
  return subnets
    .flatMap((text) => parsePrefix(text) ?? [])
    .filter(({ family, first, bits }) => {
      return !isLinkLocal({ family, value: first }) && bits < (family === 4 ? 32 : 128);
    })
    .sort(comparePrefixes);
}
