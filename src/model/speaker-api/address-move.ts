/** The move of an address to another node, as `/members` and the annotation of an event show it. */

export const moveReasons = [
  /** The speaker of `from` is dead. */
  "dead",
  /** The speaker of `from` left the ring, because it was stopped. */
  "left",
  /** The speaker of `to` joined the ring (again), and comes before `from` in the order. */
  "joined",
  /** The Node object of `from` or `to` changed or was deleted: a label or a condition. */
  "node",
  "endpoints",
  "configuration",
  /** Interfaces of `from` failed or those of `to` are back, or their addresses changed. */
  "link",
  /** The Service object changed. */
  "service",
  /** The address moved so that the shares of the nodes are even. */
  "spread",
  /** A MetalLB speaker joined, which knows no claims, or the last one left. */
  "claims",
] as const;

/** The move of the addresses of one Service. Absent fields are unknown or do not apply. Times are in milliseconds. */
export interface AddressMove {
  /** When `to` announced it first, or `from` stopped: RFC 3339 with milliseconds. */
  readonly at?: string;
  /** `namespace/name` */
  readonly service: string;
  readonly ips: readonly string[];
  readonly from: string;
  readonly to: string;
  readonly because: (typeof moveReasons)[number];
  /** A sentence about the reason, unless it is about the ring. */
  readonly detail?: string;
  /** For `dead`: the node whose speaker found the other one dead. */
  readonly foundBy?: string;
  /**
   * The time from the last heartbeat to the inquiry ("noticed"), or to the death if another speaker made the inquiry.
   */
  readonly silentMs?: number;
  /** The time of the inquiry ("decided"). Absent if another speaker made it. */
  readonly inquiryMs?: number;
  /** The time from the death or the leave to the first announcement ("announced"). */
  readonly announcedMs?: number;
  /** For `joined`: how long the speaker was away. */
  readonly awayMs?: number;
}
