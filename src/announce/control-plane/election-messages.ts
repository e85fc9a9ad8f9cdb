/** What the election of the control plane's address learns, and what it wants done. */
import type { MacAddress } from "../../protocols/ip/index.ts";
import type { MoveOutcome } from "./handover.ts";
import type { PodMember, PodReport } from "./pod-report.ts";
import type { ServerCheck } from "./server-health.ts";
import type { ProbeCommand, ProbedPort } from "./vacancy.ts";

export type ElectionEvent =
  /** Arrives several times a second, and drives the timeouts. `connections`: those to the address, while this node keeps them. */
  | {
      readonly kind: "checked";
      readonly check: ServerCheck;
      readonly isReachable: boolean;
      readonly connections?: number | undefined;
    }
  /** `isForeign`: another program has put the address on this node. */
  | ({ readonly kind: "node"; readonly isForeign: boolean } & Pick<PodReport, "macs" | "addresses">)
  | { readonly kind: "key"; readonly digest: string }
  /** The reports of the other living members, by name. */
  | { readonly kind: "members"; readonly reports: ReadonlyMap<string, string> }
  /** The pods that are heard and are no members, named by their addresses. Anybody can send such a report. */
  | { readonly kind: "strangers"; readonly strangers: readonly PodMember[] }
  | { readonly kind: "probed"; readonly port: ProbedPort }
  /** Another machine has answered ARP or NDP for the address, or for this node's own. */
  | { readonly kind: "sighted"; readonly mac: MacAddress; readonly isForOwnAddress: boolean }
  | { readonly kind: "witnessed"; readonly owner: string; readonly isReached: boolean }
  | { readonly kind: "passing"; readonly to: string; readonly works: boolean }
  /** For the owner. `unreached`: the members whose API port it cannot connect to. `moved` or `not-moved` follows. */
  | {
      readonly kind: "move";
      readonly to: string | undefined;
      readonly unreached?: readonly string[];
    };

export type ElectionCommand =
  | { readonly kind: "publish"; readonly report: string }
  | { readonly kind: "hold"; readonly term: number; readonly why: string }
  /** Serve the open connections, and draw no new ones. */
  | { readonly kind: "keep"; readonly why: string }
  | { readonly kind: "release"; readonly why: string }
  /** Send gratuitous ARP. */
  | { readonly kind: "announce" }
  /** Ask by ARP and NDP who has the address, and with `ownToo` who has this node's own. */
  | { readonly kind: "ask"; readonly ownToo: boolean }
  /** Answer ARP and NDP with the MAC address of a node whose pod is away. Undefined ends that. */
  | { readonly kind: "answer-for"; readonly mac: MacAddress | undefined }
  /** Connect to the address as a client does, and answer with `witnessed`. A node that still has it sends to `via`. */
  | { readonly kind: "witness"; readonly owner: string; readonly via: MacAddress | undefined }
  /** Pass unknown segments on to this member, and answer with `passing`. Undefined ends that. */
  | { readonly kind: "pass-to"; readonly keeper: PodMember | undefined }
  | ProbeCommand
  | MoveOutcome;

export interface ElectionOptions {
  readonly self: string;
  /** An earlier pod has left the address on this node. */
  readonly isInherited: boolean;
  /** By BGP. */
  readonly isRouted: boolean;
  /** Its terms are above this one. */
  readonly firstTerm?: number;
  /** How long a silent member's kernel gets to answer. */
  readonly probeMs: number;
}
