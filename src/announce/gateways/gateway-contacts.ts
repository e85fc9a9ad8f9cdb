/** Decides from the answers of gateways which ones are used, which are reported as silent, and when they are asked again (GW-6). */
import type { GatewayStatus } from "../../model/speaker-api/index.ts";
import { formatAddress } from "../../protocols/ip/index.ts";
import { maxGatewayNumber } from "../../protocols/netfilter/index.ts";
import type { GatewayPath } from "./gateway-plan.ts";

/** No event says that a gateway is silent, that `src_valid_mark` has changed, or that routes have gone with their link. */
export const gatewayCheckMs = 2000;
/** The first answer of a gateway is awaited in shorter steps. */
const firstCheckMs = 25;

interface Contact {
  /** When the gateway last had a MAC address, or was first asked for it. */
  readonly sinceMs: number;
  readonly hasAnswered: boolean;
  /** A request could not be made, so its silence begins with the next one. */
  readonly isInterrupted?: true;
}

export class GatewayContacts {
  readonly #failureMs: number;
  /** By the key of the path. */
  readonly #contacts = new Map<string, Contact>();

  constructor(failureMs: number) {
    this.#failureMs = failureMs;
  }

  keepOnly(paths: readonly GatewayPath[]): void {
    for (const key of this.#contacts.keys())
      if (!paths.some((path) => path.key === key)) this.#contacts.delete(key);
  }

  /** Notes that the gateway is asked. If it has a route already, it has answered an earlier speaker. */
  asked({ key }: GatewayPath, nowMs: number, hasRoute: () => boolean): void {
    const known = this.#contacts.get(key);
    if (known === undefined || known.isInterrupted)
      this.#contacts.set(key, { sinceMs: nowMs, hasAnswered: known?.hasAnswered ?? hasRoute() });
  }

  /** The kernel has refused the request. */
  notAsked({ key }: GatewayPath): void {
    const known = this.#contacts.get(key);
    if (known !== undefined) this.#contacts.set(key, { ...known, isInterrupted: true });
  }

  answered({ key }: GatewayPath, nowMs: number): void {
    this.#contacts.set(key, { sinceMs: nowMs, hasAnswered: true });
  }

  /** A mistyped gateway must not swallow answers that had a way before. One that has answered once is no typo. */
  isUsed({ key }: GatewayPath): boolean {
    return this.#contacts.get(key)?.hasAnswered === true;
  }

  statusOf(path: GatewayPath, nowMs: number): GatewayStatus {
    const contact = this.#contacts.get(path.key);
    if (contact === undefined) {
      const problem = `the node has more than ${maxGatewayNumber} gateways of one family`;
      return gatewayStatus(path, false, { problem, fix: "name fewer" });
    }
    const silent = {
      problem: `it does not answer ${path.gateway.family === 4 ? "ARP" : "NDP"} on ${path.link.name}`,
      fix: "correct the annotation metallb-ts/gateway, or look at the cable and the VLAN of that interface",
    };
    const isSilent = nowMs - contact.sinceMs >= this.#failureMs;
    return gatewayStatus(path, contact.hasAnswered, isSilent ? silent : undefined);
  }

  /** The time until the next check. */
  waitMs(nowMs: number): number {
    const waits = this.#contacts
      .values()
      .flatMap(({ hasAnswered, sinceMs }) => (hasAnswered ? [] : [nowMs - sinceMs]));
    return Math.max(firstCheckMs, Math.min(gatewayCheckMs, ...waits));
  }
}

export function gatewayStatus(
  path: GatewayPath,
  isUsed: boolean,
  problem?: GatewayStatus["problem"],
): GatewayStatus {
  return {
    address: formatAddress(path.gateway),
    interface: path.link.name,
    pools: path.pools.map(({ name }) => name),
    isUsed,
    ...(problem && { problem }),
  };
}
