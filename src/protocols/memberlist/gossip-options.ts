/** The settings of gossip, and the functions by which it asks the rest of the speaker. */

import type { SuspicionExtension } from "./gossip-messages.ts";
import type { PacketSenderOptions } from "./packet-sender.ts";

export interface GossipOptions extends PacketSenderOptions {
  /** The metadata of this speaker, at most 512 bytes. */
  readonly meta: Uint8Array;
  /** State for other metallb-ts speakers that is sent with the table of members; absent: none, as in MetalLB. */
  readonly userState?: () => Uint8Array;
  /** Called at the end of a suspicion and of each extension. The member is dead if the result is undefined. */
  readonly extendSuspicion?: (name: string, nowMs: number) => SuspicionExtension | undefined;
  /** Whether this speaker hears nobody. Then it passes no suspicion or death on (ML-181). Absent: as in MetalLB. */
  readonly isIsolated?: (nowMs: number) => boolean;
  /** Whether this speaker notices by other means when its table differs from others (ML-110). Absent: as in MetalLB. */
  readonly comparesTables?: () => boolean;
  /** Whether the member is known to be alive. Then a report of its death is only a suspicion (ML-182). */
  readonly isFresh?: (name: string, nowMs: number) => boolean;
}
