/** Addresses in `spec.externalIPs` of Services. kube-proxy serves them, although no pool gave them (IPAM-80). */
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { Refusal } from "./refusal.ts";

export interface ExternalUse {
  readonly addresses: readonly IpAddress[];
  /** Such as `TCP/80`. */
  readonly ports: readonly string[];
  /** Equal for Services that select the same pods; empty without a selector. */
  readonly pods: string;
}

/** Stands for the static pods that hold the address of the control plane, with all its ports. No Service has this key (CP-16). */
export const controlPlaneUser = "control plane";

export class ExternalAddresses {
  readonly #byService = new Map<string, ExternalUse>();
  /** By the text of the address, then by Service. */
  readonly #byAddress = new Map<string, Map<string, ExternalUse>>();

  /** Replaces what the Service uses, and returns what it used before. */
  set(service: string, use: ExternalUse | undefined): readonly IpAddress[] {
    const before = this.of(service);
    for (const text of before.map(formatAddress)) {
      const users = this.#byAddress.get(text);
      users?.delete(service);
      if (users?.size === 0) this.#byAddress.delete(text);
    }
    if (use === undefined) this.#byService.delete(service);
    else this.#byService.set(service, use);
    for (const text of use?.addresses.map(formatAddress) ?? []) {
      this.#byAddress.set(text, (this.#byAddress.get(text) ?? new Map()).set(service, use));
    }
    return before;
  }

  of(service: string): readonly IpAddress[] {
    return this.#byService.get(service)?.addresses ?? [];
  }

  has(address: IpAddress): boolean {
    return this.#byAddress.has(formatAddress(address));
  }

  *all(): Iterable<IpAddress> {
    for (const { addresses } of this.#byService.values()) yield* addresses;
  }

  /** Refuses a Service that would take a port of the address away from other pods. */
  refuse(
    asker: { readonly service: string; readonly ports: readonly string[]; readonly pods?: string },
    address: IpAddress,
  ): Refusal | undefined {
    if (this.#byAddress.size === 0) return undefined;
    const text = formatAddress(address);
    if (this.#byAddress.get(text)?.has(controlPlaneUser)) {
      const problem = `"${text}" is the address of the control plane`;
      return { reason: "address-external", problem, fix: "ask for another address" };
    }
    for (const [service, { ports, pods }] of this.#byAddress.get(text) ?? []) {
      if (service === asker.service || (pods !== "" && pods === asker.pods)) continue;
      const port = ports.find((port) => asker.ports.includes(port));
      if (port === undefined) continue;
      const problem = `"${text}" is in spec.externalIPs of Service ${service}, which uses port ${port} too`;
      const fix = "remove it there, or ask for another address";
      return { reason: "address-external", problem, fix };
    }
    return undefined;
  }
}
