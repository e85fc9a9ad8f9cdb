/**
 * Decides what a node does with the address: on which interface it is, for how long, and who learns of it (CP-14, CP-15). The
 * kubelet, kubeadm and pod networks take the first address of the node's interface for the node's own, so it is never that.
 */
import type { ControlPlaneProblem } from "../../model/speaker-api/index.ts";
import type { Route } from "../../protocols/bgp/index.ts";
import { formatAddress, type IpAddress, prefixAround } from "../../protocols/ip/index.ts";
import {
  arp,
  hasCarrier,
  ndp,
  type NetworkInterface,
  planInterfaces,
} from "../../protocols/layer2/index.ts";
import { lifetimesMs } from "./other-holders.ts";
import { isForeignOn, isOursOn, neighborOf, type Placement } from "./placement.ts";

/** Set the address, and call `refused` if that fails. The lifetime 0 removes it. */
export interface AddressWrite {
  readonly kind: "write";
  readonly ip: IpAddress;
  readonly link: NetworkInterface;
  readonly lifetimeMs: number;
}

export type AddressCommand =
  | AddressWrite
  /** Call `renew` after this time, and not earlier. */
  | { readonly kind: "renew-after"; readonly ms: number }
  | { readonly kind: "advertise"; readonly routes: readonly Route[] }
  | { readonly kind: "send"; readonly link: NetworkInterface; readonly frames: Uint8Array[] };

interface RouterSession {
  readonly isEstablished: boolean;
  status(): { readonly lastError?: string | undefined };
}

const renewalMs = 10_000;
/** Without its pod the kernel of a former owner would answer ARP again. */
const keeping = { lifetimeMs: 5000, renewalMs: 1000 } as const;
/** Each term lowers the MED, so routers prefer a new owner long before the session of a dead one ends. */
const firstMed = 1_000_000_000;

/** 2026-01-01 */
const firstTermMs = 1_767_225_600_000;

/** The seconds since 2026. After a restart of all pods the routers may still have the route of a dead owner, with its MED. */
export const termAt = (wallMs: number): number =>
  Math.min(Math.max(0, Math.floor((wallMs - firstTermMs) / 1000)), 0.9 * firstMed);

export class NodeAddress {
  readonly #addresses: readonly IpAddress[];
  readonly #isRouted: boolean;
  #interfaces: readonly NetworkInterface[] = [];
  #placement: Placement | undefined;
  /** Where each address was written last. The interfaces may not show that yet. */
  readonly #written = new Map<IpAddress, number>();
  #role: "owner" | "keeper" | undefined;
  #failure: string | undefined;

  constructor(addresses: readonly IpAddress[], isRouted: boolean) {
    this.#addresses = addresses;
    this.#isRouted = isRouted;
  }

  get isOnNode(): boolean {
    return this.#addresses.some((ip) => this.#interfaces.some((link) => isOursOn(link, ip)));
  }

  get #link(): NetworkInterface | undefined {
    return this.#placement?.link;
  }

  /** Why clients would not reach the address on this node. */
  problem(sessions: readonly RouterSession[]): ControlPlaneProblem | undefined {
    if (this.#failure !== undefined)
      return {
        code: "cannot-set-address",
        message: this.#failure,
        fix: "give the pod NET_ADMIN, and enable the address's family there",
      };
    const [first] = sessions;
    if (first === undefined && this.#link && hasCarrier(this.#link)) return undefined;
    if (first === undefined)
      return {
        code: "link-down",
        message: "the interface is down",
        fix: "check its cable and its switch",
      };
    if (sessions.some(({ isEstablished }) => isEstablished)) return undefined;
    const message = `no BGP session is up: ${first.status().lastError ?? "connecting"}`;
    return { code: "no-bgp-session", message, fix: "compare the router's settings with the flags" };
  }

  /** A network manager removes addresses that it does not know. Without `placement` the address would be the node's only one. */
  setInterfaces(
    interfaces: readonly NetworkInterface[],
    placement: Placement | undefined,
  ): AddressCommand[] {
    [this.#interfaces, this.#placement] = [interfaces, placement];
    if (this.#role === undefined) return [];
    const isRight = (ip: IpAddress): boolean =>
      this.#interfaces.every(
        (link) => isOursOn(link, ip) === (link.index === this.#homeOf(ip)?.index),
      );
    return this.#addresses.every(isRight) ? [] : this.renew();
  }

  /** Undefined gives the address up. */
  setTerm(term: number | undefined): AddressCommand[] {
    this.#role = term === undefined ? undefined : "owner";
    const routes = (term === undefined ? [] : this.#addresses).map((ip) => ({
      prefix: prefixAround(ip, ip.family === 4 ? 32 : 128),
      localPref: 100,
      communities: [],
      largeCommunities: [],
      med: firstMed - (term ?? 0),
    }));
    return [...this.renew(), { kind: "advertise", routes }];
  }

  /** The node keeps the address for its open connections. */
  keep(): AddressCommand[] {
    this.#role = "keeper";
    return [...this.renew(), { kind: "advertise", routes: [] }];
  }

  /** A former owner goes on removing the address, as that may have failed. Then the node is a candidate again. */
  renew(): AddressCommand[] {
    const isKeeper = this.#role === "keeper";
    const lifetimeMs = isKeeper ? keeping.lifetimeMs : lifetimesMs.usual;
    this.#failure = undefined;
    return [
      { kind: "renew-after", ms: isKeeper ? keeping.renewalMs : renewalMs },
      ...this.#addresses.flatMap((ip) => this.#put(ip, this.#homeOf(ip), lifetimeMs)),
    ];
  }

  refused({ ip, link }: AddressWrite, error: { code?: string | undefined; message: string }): void {
    // The kernel refuses to remove an address that it does not have.
    if (error.code !== "EADDRNOTAVAIL")
      this.#failure = `cannot set ${formatAddress(ip)} on ${link.name}: ${error.message}`;
  }

  announce(): AddressCommand[] {
    if (this.#link === undefined || this.#isRouted) return [];
    const on = planInterfaces([this.#link]);
    const frames = this.#addresses.flatMap((ip) =>
      ip.family === 4
        ? on.arp.flatMap((link) => arp.gratuitousFrames(link, ip))
        : on.ndp.flatMap((link) => ndp.gratuitousFrames(link, ip)),
    );
    return [{ kind: "send", link: this.#link, frames }];
  }

  /**
   * The owner's node keeps the address for so long, where it needs no pod to stay behind the node's own. But without another pod
   * only the kernel can answer NDP. That is safe beside an address of IPv4, as the kubelet then looks for none of IPv6.
   */
  stop(lifetimeMs: number): AddressCommand[] {
    const isDual = !this.#isRouted && this.#addresses.length > 1;
    const needsKernel = isDual && lifetimeMs === lifetimesMs.withoutSuccessor;
    return this.#addresses.flatMap((ip) => {
      const isLeft = this.#role === "owner" && this.#homeOf(ip) !== undefined;
      const place = needsKernel && ip.family === 6 ? this.#link : this.#loopback;
      return this.#put(ip, isLeft ? place : undefined, lifetimeMs);
    });
  }

  get #loopback(): NetworkInterface | undefined {
    return this.#interfaces.find(({ name }) => name === "lo");
  }

  /**
   * Linux lists a new IPv6 address first, and a new IPv4 address last. So one of IPv4 that has become the first goes to `lo`, and
   * comes back from there. A write would give another program's address our lifetime.
   */
  #homeOf(ip: IpAddress): NetworkInterface | undefined {
    if (this.#role === undefined || this.#placement === undefined) return undefined;
    if (this.#interfaces.some((link) => isForeignOn(link, ip))) return undefined;
    const { link, neighbors } = this.#placement;
    const own = neighbors.find(({ family }) => family === 4);
    if (this.#isRouted || ip.family === 6 || own === undefined) return this.#loopback;
    // The node would answer ARP there, and send its replies by the dead interface.
    const isBeside = (other: NetworkInterface): boolean =>
      hasCarrier(other) && neighborOf(ip, other) !== undefined;
    if (!hasCarrier(link) && this.#interfaces.some(isBeside)) return undefined;
    const isBeforeOwn = link.addresses
      .slice(0, link.addresses.indexOf(formatAddress(own)))
      .includes(formatAddress(ip));
    return isBeforeOwn ? this.#loopback : link;
  }

  /** It is at its new place before it leaves the old one, so no packet is lost. */
  #put(ip: IpAddress, home: NetworkInterface | undefined, lifetimeMs: number): AddressWrite[] {
    const mayHave = (link: NetworkInterface): boolean =>
      isOursOn(link, ip) || (link.index === this.#written.get(ip) && !isForeignOn(link, ip));
    const removals = this.#interfaces
      .filter((link) => link.index !== home?.index && mayHave(link))
      .map((link) => ({ kind: "write", ip, link, lifetimeMs: 0 }) as const);
    if (home) this.#written.set(ip, home.index);
    else this.#written.delete(ip);
    return home ? [{ kind: "write", ip, link: home, lifetimeMs }, ...removals] : removals;
  }
}
