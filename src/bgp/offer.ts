/** Builds the OPEN message for one peer, and leaves out what this peer has refused (BGP-35, BGP-51). */
import zlib from "node:zlib";
import { type Family, formatAddress, type IpAddress } from "../ip/index.ts";
import {
  type Capabilities,
  capabilityCodes,
  type GracefulRestart,
  refusedFamily,
  type Role,
} from "./capabilities.ts";
import { capabilityName, refusedCodes } from "./capability-words.ts";
import type { Notice } from "./message.ts";
import { encodeOpen } from "./open-message.ts";

interface OfferOptions {
  readonly peer: string;
  readonly localAsn: number;
  readonly peerAsn: number | "internal" | "external";
  readonly holdSeconds: number;
  readonly routerId?: IpAddress;
  readonly nodeName: string;
  readonly restartSeconds?: number;
  readonly role?: Role;
}

const families: readonly Family[] = [4, 6];

interface End {
  readonly address: IpAddress;
  readonly others: readonly IpAddress[];
}

export class Offer {
  readonly #options: OfferOptions;
  readonly #refused = new Set<number>();
  #isPlain = false;
  /** A hashed router ID may be 224.0.0.0 or above. It is lowered after a router has refused it. */
  #isIdCut = false;
  #isHashed = false;
  /** The first OPEN since the speaker started. */
  #isFirst = true;
  #routerId: IpAddress | undefined;
  #offered: Capabilities = { families, asn: undefined };

  /** Roles apply only to eBGP. */
  readonly #isInternal: boolean;

  constructor(options: OfferOptions) {
    this.#options = options;
    const { localAsn, peerAsn } = options;
    this.#isInternal = peerAsn === localAsn || peerAsn === "internal";
  }

  get routerIdText(): string {
    return this.#routerId === undefined ? "0.0.0.0" : formatAddress(this.#routerId);
  }

  encode(local: End): Uint8Array {
    const { localAsn: asn, holdSeconds, role } = this.#options;
    this.#routerId = this.#idFor(local);
    const gracefulRestart = this.#restart();
    const capabilities = {
      families,
      asn,
      routeRefresh: true,
      enhancedRefresh: true,
      ...(local.address.family === 6 && { extendedNextHop: true }),
      ...(gracefulRestart && { gracefulRestart }),
      ...(role && !this.#isInternal && { role }),
    };
    this.#offered = capabilities;
    const open = { asn, holdSeconds, routerId: this.#routerId, capabilities };
    return encodeOpen(open, { refused: this.#refused, isPlain: this.#isPlain });
  }

  /** Returns the capabilities that both sides have in their OPEN. */
  agreed(theirs: Capabilities): Capabilities {
    const isOurs = (code: number): boolean => !this.#isPlain && !this.#refused.has(code);
    // A peer that lists no family supports IPv4.
    const read: readonly Family[] = theirs.families.length === 0 ? [4] : theirs.families;
    const isSent = (family: Family): boolean =>
      this.#isPlain
        ? family === 4
        : isOurs(refusedFamily(family)) && isOurs(capabilityCodes.multiprotocol);
    return {
      families: read.filter(isSent),
      asn: isOurs(capabilityCodes.fourOctetAsn) ? theirs.asn : undefined,
      extendedNextHop:
        theirs.extendedNextHop === true &&
        this.#offered.extendedNextHop === true &&
        isOurs(capabilityCodes.extendedNextHop),
      enhancedRefresh: theirs.enhancedRefresh === true && isOurs(capabilityCodes.enhancedRefresh),
    };
  }

  #restart(): GracefulRestart | undefined {
    const { restartSeconds: seconds } = this.#options;
    if (seconds === undefined) return undefined;
    const isRestarted = this.#isFirst;
    this.#isFirst = false;
    return { isRestarted, isKeptAfterNotification: false, seconds, families };
  }

  #idFor({ address, others }: End): IpAddress {
    const { routerId, nodeName } = this.#options;
    // A ConfigMap may name an IPv6 address, for which an OPEN has no room, and no router takes 0.0.0.0.
    if (routerId?.family === 4 && routerId.value !== 0n) return routerId;
    const ipv4 = [address, ...others].find(({ family }) => family === 4);
    if (ipv4 !== undefined) return ipv4;
    this.#isHashed = true;
    const hash = zlib.crc32(nodeName);
    // The four bytes of the number, the lowest first.
    const bytes = [0, 8, 16, 24].map((shift) => (hash >>> shift) & 0xff);
    const value = bytes.reduce((sum, byte) => sum * 256 + byte, 0);
    return { family: 4, value: BigInt(this.#isIdCut ? value % 2 ** 29 : value) };
  }

  /** Removes what a NOTIFICATION refuses, and returns a text for the log. Undefined: there is nothing to remove. */
  withdraw({ code, subcode, data }: Notice): string | undefined {
    const { peer } = this.#options;
    if (code !== 2) return undefined;
    if (subcode === 4 && !this.#isPlain) {
      this.#isPlain = true;
      return `${peer} refuses optional parameters: trying again without them`;
    }
    if (subcode === 3 && !this.#isIdCut && this.#isHashed) {
      this.#isIdCut = true;
      return `${peer} refuses the router ID ${this.routerIdText}: trying again with a lower one`;
    }
    if (subcode !== 7 || this.#isPlain) return undefined;
    const refused = refusedCodes(data).filter((one) => !this.#refused.has(one));
    for (const one of refused) this.#refused.add(one);
    if (refused.length === 0) {
      // The NOTIFICATION names no capability, or one that is already left out.
      this.#isPlain = true;
      return `${peer} refuses a capability and does not say which: trying again without any`;
    }
    return `${peer} refuses a capability: trying again without ${refused.map(capabilityName).join(", ")}`;
  }
}
