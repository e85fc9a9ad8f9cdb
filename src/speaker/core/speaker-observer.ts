/** The changes in the cluster and on this node that the parts of the speaker follow. */
import type {
  ProtocolCommand,
  SpeakerCommand,
  SpeakerEvent,
} from "../../announce/announcing/index.ts";
import type { Config } from "../../model/config/index.ts";
import type { IpAddress, MacAddress } from "../../protocols/ip/index.ts";
import type { InterfacePlan } from "../../protocols/layer2/index.ts";
import type { ClusterEvent } from "./cluster-watch.ts";

/** The nodes that may announce, after each change (L2-57): those of members, and those of absent speakers (L2-230). */
export interface RingMembers extends Required<Extract<SpeakerEvent, { kind: "members" }>> {
  /** The members of `alive` that are metallb-ts speakers. */
  readonly speakers: ReadonlySet<string>;
  /** MAC address -> node, for members that publish theirs. */
  readonly macs: ReadonlyMap<MacAddress, string>;
}

export type SpeakerChange =
  /** An object was created, changed or deleted, or all were listed. The speaker has acted on it. */
  | ClusterEvent
  /** The speaker is about to act on this configuration. */
  | { readonly kind: "config-accepted"; readonly config: Config }
  /** An object of the configuration has changed, though perhaps only for other nodes. */
  | { readonly kind: "config-changed" }
  /** The machine's interfaces, at the start and after each change. */
  | { readonly kind: "interfaces"; readonly plan: InterfacePlan }
  /** All objects were read and a first configuration is in force, so this speaker can serve. It comes once. */
  | { readonly kind: "ready" }
  /** What this node announces for a Service by a protocol. No addresses: it has stopped, after any handover. */
  | {
      readonly kind: "announced";
      readonly service: string;
      readonly protocol: string;
      readonly ips: readonly IpAddress[];
    }
  | RingMembers
  | Extract<SpeakerCommand, { kind: "moved" | "passed-all" }>
  | ProtocolCommand;

export interface SpeakerObserver {
  on?(change: SpeakerChange): void;
  close?(): void;
}
