/** Opens the connection with a peer. First it finds what depends on the node: the router on a link, the source address. */
import type { Socket } from "node:net";
import type { Peer } from "../../model/config/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { type Dial, type DialEvents, dialTcp, findRouter } from "../../platform/linux/index.ts";
import { holdSecondsOf } from "./peer-settings.ts";
import { chooseSource, type Interfaces, otherAddresses } from "./node-addresses.ts";

export interface PeerDialEvents {
  readonly onConnected: (socket: Socket, router: IpAddress) => void;
  /** `why` is a text for the user. */
  readonly onFailed: (failure: "silent" | "refused", why: string) => void;
}

/** Where the peer is. */
type Target = Required<Pick<Peer, "address">> & { readonly scope?: number };

/** About as long as Linux retransmits by default. It is for the hold timer to give a silent router up (BGP-123). */
const minProbeSeconds = 900;

export class PeerDial {
  readonly #peer: Peer;
  readonly #events: PeerDialEvents;
  readonly #interfaces: () => Interfaces;
  #running: { cancel(): void };
  #source: IpAddress | undefined;

  constructor(peer: Peer, interfaces: () => Interfaces, events: PeerDialEvents) {
    this.#interfaces = interfaces;
    this.#peer = peer;
    this.#events = events;
    const { address, interface: name = "" } = peer;
    this.#running =
      address === undefined
        ? findRouter(name, { onFound: (router) => this.#dial(router), onFailed: this.#onFailed })
        : this.#dial({ address });
  }

  /** The address that the attempt comes from; undefined: it failed before the kernel chose one. */
  get source(): IpAddress | undefined {
    return this.#source;
  }

  /** Afterwards nothing is called. */
  cancel(): void {
    this.#running.cancel();
  }

  /** Returns an addition to the reason of a failure: the settings that the router must match. */
  hint(failure: "silent" | "refused"): string {
    const { ttlSecurityHops } = this.#peer;
    if (this.#source === undefined) return "";
    const others = otherAddresses(this.#source, this.#interfaces());
    const source = `; this node connects from ${formatAddress(this.#source)}`;
    if (failure === "refused") return others && `${source} and also has ${others}`;
    const hops =
      ttlSecurityHops === undefined ? "" : "; ttl-security is set, which the router needs too";
    return `${source}${others && ` and also has ${others}`}${hops}`;
  }

  #dial({ address, scope }: Target): Dial {
    const { port, password, tcpAo, vrf: device, ttlSecurityHops: maxHops } = this.#peer;
    const source = this.#sourceFor(address);
    if (typeof source === "string") {
      const timer = setImmediate(() => this.#events.onFailed("silent", source));
      return { cancel: () => clearImmediate(timer), source: undefined };
    }
    const probeForSeconds = Math.max(minProbeSeconds, 2 * holdSecondsOf(this.#peer));
    const dial = dialTcp(
      { address, scope, port, source, password, tcpAo, device, maxHops, probeForSeconds },
      {
        onConnected: (socket) => this.#events.onConnected(socket, address),
        onFailed: this.#onFailed,
      },
    );
    this.#source = dial.source;
    this.#running = dial;
    return dial;
  }

  #sourceFor({ family }: IpAddress): IpAddress | string | undefined {
    const { source, sourceAddress } = this.#peer;
    return source === undefined ? sourceAddress : chooseSource(source, family, this.#interfaces());
  }

  readonly #onFailed: DialEvents["onFailed"] = (error) => {
    this.#events.onFailed(error.code === "ECONNREFUSED" ? "refused" : "silent", wordsOf(error));
  };
}

const words: Readonly<Record<string, string>> = {
  ECONNREFUSED: "nothing listens on its port",
  ECONNRESET: "reset",
  ETIMEDOUT: "no answer",
  EHOSTUNREACH: "no machine answers for its address",
  ENETUNREACH: "there is no route to it",
};

export function wordsOf({ code = "", message }: Error & { readonly code?: string }): string {
  return words[code] ?? message;
}
