/** `/wire` of a speaker: the results of its wire checks. `/status` has them too. */

export type WireResponse = { readonly off: string } | WireResults;

export interface WireResults {
  readonly node: string;
  /** The number of addresses by result. */
  readonly seen: Readonly<Record<AddressCheckStatus["seen"], number>>;
  /** Addresses with problems come first. */
  readonly checks: readonly AddressCheckStatus[];
  /** The addresses that this speaker announces, and the speakers that check them. */
  readonly askedByOthers: readonly { readonly ip: string; readonly asker: string }[];
  readonly conflicts: readonly WireConflict[];
  /** Those that follow from the node's own addresses and interfaces. Absent in older speakers. */
  readonly setupConflicts?: readonly {
    readonly service: string;
    readonly reason: "NodeAddress" | "TwoInterfaces";
    readonly message: string;
  }[];
}

export interface HeardMac {
  readonly mac: string;
  /** The interface of this node that received the frame. */
  readonly on: string;
}

export interface AddressCheckStatus {
  readonly ip: string;
  readonly owners: readonly string[];
  readonly seen: "yes" | "nobody" | "wrong" | "two" | "unknown";
  /** Why the result is unknown; or `outside` with `nobody`: the owner has no address in the subnet. */
  readonly why?:
    | "alone"
    | "apart"
    | "silent"
    | "stranger"
    | "elsewhere"
    | "unsent"
    | "outside"
    | undefined;
  /** The subnet of the address. With `yes` the owner was heard in it. Absent if no node is in it, and in older speakers. */
  readonly subnet?: string | undefined;
  /** With `outside`: what to do. */
  readonly fix?: string | undefined;
  /** Answers of the owner; all answers if its MAC address is not known. */
  readonly answers: readonly HeardMac[];
  /** Answers of other machines. Absent in older speakers, which have only `strangers`. */
  readonly otherAnswers?: readonly HeardMac[];
  readonly strangers: readonly HeardMac[];
  /** The Services with the address, if it has a problem. Absent in older speakers. */
  readonly services?: readonly string[] | undefined;
}

export interface WireConflict extends HeardMac {
  readonly ip: string;
  readonly kind: "answers" | "claims" | "instead" | "probes" | "uses";
  /** The cause and the fix; absent if not known. */
  readonly cause?: string | undefined;
  /** Absent in older speakers. */
  readonly services?: readonly string[];
}
