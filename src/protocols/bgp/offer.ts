/** Builds the OPEN message for one peer, and leaves out what this peer has refused (BGP-35, BGP-51). */
import zlib from "node:zlib";
import { type Family, formatAddress, type IpAddress } from "../ip/index.ts";
import {
  type Capabilities,
  capabilityCodes,
  codesIn,
  codesOf,
  type GracefulRestart,
  refusedFamily,
  capabilityName,
} from "./capabilities.ts";
import type { Notice } from "./message.ts";
import { encodeOpen } from "./open-message.ts";
import type { SessionSettings } from "./session-messages.ts";

const families: readonly Family[] = [4, 6];

interface End {
  readonly address: IpAddress;
  readonly others: readonly IpAddress[];
}

export class Offer {
  #options: SessionSettings;
  readonly #refused = new Set<number>();
  /** The peer refuses all optional parameters. */
  #isPlain = false;
  /** The peer got the full offer a second time, because its own OPEN had what it refused. */
  #isRechecked = false;
  /** A hashed router ID may be 224.0.0.0 or above. It is lowered after a router has refused it. */
  #isIdCut = false;
  #isHashed = false;
  /** There was no session since the speaker started. */
  #isFirst = true;
  #routerId: IpAddress | undefined;
  #offered: Capabilities = { families, asn: undefined };

  constructor(options: SessionSettings) {
    this.#options = options;
  }

  /** They apply to the next OPEN. */
  setOptions(options: SessionSettings): void {
    this.#options = options;
  }

  get routerIdText(): string {
    return this.#routerId === undefined ? "0.0.0.0" : formatAddress(this.#routerId);
  }

  encode(local: End): Uint8Array {
    const { localAsn: asn, peerAsn, holdSeconds, role } = this.#options;
    // Roles apply only to eBGP.
    const isInternal = peerAsn === asn || peerAsn === "internal";
    this.#routerId = this.#idFor(local);
    const gracefulRestart = this.#restart();
    const capabilities = {
      families,
      asn,
      routeRefresh: true,
      enhancedRefresh: true,
      ...(local.address.family === 6 && { extendedNextHop: true }),
      ...(gracefulRestart && { gracefulRestart }),
      ...(role && !isInternal && { role }),
    };
    this.#offered = capabilities;
    const open = { asn, holdSeconds, routerId: this.#routerId, capabilities };
    return encodeOpen(open, { refused: this.#refused, isPlain: this.#isPlain });
  }

  /** Returns the capabilities that both sides have in their OPEN. */
  agreed(theirs: Capabilities): Capabilities {
    const isOurs = (code: number): boolean => !this.#isLeftOut(code);
    // A side that lists no family supports IPv4.
    const read: readonly Family[] = listsFamilies(theirs) ? theirs.families : [4];
    const isSent = (family: Family): boolean =>
      this.#isPlain ? family === 4 : isOurs(refusedFamily(family));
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

  #isLeftOut(code: number): boolean {
    return this.#isPlain || this.#refused.has(code);
  }

  /** The session is Established. */
  accepted(): void {
    this.#isFirst = false;
  }

  /** The next OPEN has everything again, as the router may have been corrected or replaced. */
  restore(): void {
    this.#refused.clear();
    this.#isPlain = false;
    this.#isRechecked = false;
  }

  /**
   * Takes the capabilities of the router's OPEN. If it has one that was left out, its refusal may be out of date, and
   * the session would lack the capability for as long as it lives. True: the full offer is to be tried once more.
   */
  recheck(theirs: Capabilities): boolean {
    const ours = codesOf(this.#offered);
    const isMissed = codesOf(theirs).some((code) => ours.includes(code) && this.#isLeftOut(code));
    if (!isMissed || this.#isRechecked) return false;
    this.restore();
    this.#isRechecked = true;
    return true;
  }

  #restart(): GracefulRestart | undefined {
    const { restartSeconds: seconds } = this.#options;
    if (seconds === undefined) return undefined;
    return { isRestarted: this.#isFirst, isKeptAfterNotification: false, seconds, families };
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

  /**
   * Removes what a NOTIFICATION refuses, and returns a text for the log. Undefined: there is nothing to remove, and the
   * offer is complete again. `theirs`: from the router's OPEN, if that came first.
   */
  withdraw({ code, subcode, data }: Notice, theirs: Capabilities | undefined): string | undefined {
    const { peer } = this.#options;
    // A Cease says nothing about the OPEN.
    if (code !== 2) return undefined;
    if (subcode === 3 && !this.#isIdCut && this.#isHashed) {
      this.#isIdCut = true;
      return `${peer} refuses the router ID ${this.routerIdText}: trying again with a lower one`;
    }
    const refused = subcode === 7 ? this.#refusedBy(data, theirs) : [];
    for (const code of refused) this.#refused.add(code);
    if (refused.length > 0) {
      return `${peer} refuses a capability: trying again without ${refused.map(capabilityName).join(", ")}`;
    }
    if (!this.#isPlain && (subcode === 4 || (subcode === 7 && mayBeOld(data, theirs)))) {
      this.#isPlain = true;
      return `${peer} refuses optional parameters: trying again without them`;
    }
    this.restore();
    return undefined;
  }

  /** `data`: of a NOTIFICATION 2/7. Without any, what the router does not have itself is of no use anyway. */
  #refusedBy(data: Uint8Array, theirs: Capabilities | undefined): number[] {
    const ours = codesOf(this.#offered).filter((code) => !this.#isLeftOut(code));
    const known = theirs === undefined ? [] : codesOf(theirs);
    return removable(
      ours,
      data.length > 0 ? codesIn(data) : ours.filter((code) => !known.includes(code)),
    );
  }
}

function listsFamilies({ families: listed, hasOtherFamilies }: Capabilities): boolean {
  return listed.length > 0 || hasOtherFamilies === true;
}

/** Whether a router that sent 2/7 may know no families. Any other one would take an OPEN without them, and get no routes. */
function mayBeOld(data: Uint8Array, theirs: Capabilities | undefined): boolean {
  return theirs === undefined ? data.length === 0 : !listsFamilies(theirs);
}

/** A router also names capabilities that it misses (RFC 5492), and all our families if it has none of them. Leaving out helps in neither case. */
function removable(ours: readonly number[], named: readonly number[]): number[] {
  const familyCodes = new Set(families.map(refusedFamily));
  const isFamilyLeft = ours.some((code) => familyCodes.has(code) && !named.includes(code));
  return isFamilyLeft ? ours.filter((code) => named.includes(code)) : [];
}
