/** The result of an address probe. */
import type { MacAddress } from "../../protocols/ip/index.ts";

export type ProbeAnswer =
  | { readonly kind: "free"; readonly node: string }
  | UsedAddress
  /** A metallb-ts speaker still announces the address. */
  | { readonly kind: "ours"; readonly node: string }
  /** No speaker could probe the address; `why` says the reason. */
  | { readonly kind: "unasked"; readonly why: string };

export interface UsedAddress {
  readonly kind: "used";
  readonly mac: MacAddress;
  /** The node that received the answer, and its interface. */
  readonly node: string;
  readonly on: string;
  /** `has`: the machine uses the address; `probes`: it probes the address at the same time (RFC 5227 section 2.1.1). */
  readonly how: "has" | "probes";
  /** The node that has the MAC address, if it is known. */
  readonly whose?: string;
}
