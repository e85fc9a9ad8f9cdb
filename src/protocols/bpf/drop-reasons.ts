/**
 * The reasons why the program did not answer a frame. It passes such a frame on, and the responder in the process
 * decides.
 */

/**
 * In the order of the counters. Reasons without a comment are also used by the responder in the process, which does not
 * answer such a frame either. If a frame has two reasons, it may report the other one. With the commented reasons it
 * may still answer.
 */
export const kernelDropReasons = [
  "error",
  "own-frame",
  "not-a-request",
  "ethernet-destination",
  "other-vlan",
  "not-announced",
  "interface-not-matched",
  "hop-limit",
  "checksum",
  /** A frame with a priority tag (VLAN ID 0). The answer of the program would have the tag too, and must have none. */
  "priority-tagged",
  /** Another option or none, another destination, or a probe from `::`. */
  "unusual-solicitation",
  /** An ARP request of a machine that wants to use the address: a probe, or gratuitous ARP. */
  "claim",
  /**
   * An ARP request whose sender has another MAC address than in its last one. Linux has to update its neighbour table.
   */
  "sender-moved",
  /** The last heartbeat of the speaker is too old. */
  "no-heartbeat",
  /** The kernel had no memory for the answer. */
  "no-memory",
] as const;

export type KernelDropReason = (typeof kernelDropReasons)[number];
