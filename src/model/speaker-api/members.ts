/** `/members` of a speaker: the ring as it sees it. It holds no key. */
import type { AddressMove } from "./address-move.ts";

export interface MembersResponse extends Partial<RingStatus> {
  /** The reason why gossip is off. Then all other fields are absent. */
  readonly off?: string;
}

export interface RingStatus {
  readonly self?: string | undefined;
  readonly encryption: string;
  readonly fastFailover: boolean;
  readonly beatMs: number;
  readonly watchedBy: readonly string[];
  readonly awareness: number;
  /** Absent if there are none. */
  readonly claimedAddresses?: number;
  readonly members: readonly MemberStatus[];
  /** The latest first. */
  readonly changes: readonly ({ readonly at: string } & RingChange)[];
  /** Nodes that keep their addresses while their speaker is away (L2-230). Absent in older speakers. */
  readonly absent?: readonly { readonly name: string; readonly leftSeconds: number }[];
  /** Addresses that moved to or from this speaker's node, the latest first. */
  readonly moves: readonly AddressMove[];
}

export interface MemberStatus {
  readonly name: string;
  readonly address: string;
  readonly state: "alive" | "suspect" | "dead" | "left";
  readonly incarnation: number;
  readonly sinceSeconds: number;
  /** It is a speaker of metallb-ts. */
  readonly isOurs: boolean;
  /** The metadata that the member sends; `l2` has the interfaces on which it can answer, and their subnets. */
  readonly says?: Readonly<Record<string, string>>;
  readonly ackMs?: number;
  /** Present if this speaker watches its heartbeats. */
  readonly detector?: {
    readonly heardMsAgo: number;
    readonly silenceMs: number;
    readonly shortestMs: number;
    readonly lossPercent: number;
    readonly jitterMs: number;
  };
}

export type RingChange =
  | ({
      readonly what: "join" | "leave" | "update";
      readonly member: string;
      readonly why: string;
    } & Pick<MemberStatus, "address" | "state" | "incarnation">)
  | {
      readonly what: "decided";
      readonly about: string;
      readonly result: "dead" | "isolated";
      readonly tookMs: number;
      readonly unreachableFrom: readonly string[];
      readonly asked: number;
      readonly verdict: "dead" | "isolated";
      readonly deaf: readonly string[];
    }
  | { readonly what: "cleared"; readonly about: string }
  | {
      readonly what: "widened";
      readonly name: string;
      readonly isWidened: boolean;
      readonly silenceMs: number;
    }
  | { readonly what: "paused"; readonly ms: number }
  | { readonly what: "returned"; readonly name: string };
