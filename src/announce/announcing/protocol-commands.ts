/** The commands that only one protocol has. A new protocol with commands of its own adds them to `ProtocolCommand`. */
import type { BfdProfile, Peer } from "../../model/config/index.ts";
import type { ObjectReference } from "../../model/kube/index.ts";
import type { ClaimedAddressUse } from "../../protocols/ring/index.ts";
import type { OwnedService } from "../wire-checks/index.ts";

export type ProtocolCommand = Layer2Command | BgpCommand;

export type Layer2Command =
  /** The Service has another owner, other addresses or other interfaces; `owned` is absent without an owner. */
  | {
      readonly kind: "owner-changed";
      readonly service: string;
      readonly object?: ObjectReference;
      readonly owned?: OwnedService;
    }
  /** This node's use of an address with a claimed owner has changed. */
  | { readonly kind: "use"; readonly use: ClaimedAddressUse };

/** The peers with which this node is to have a session have changed. */
export interface BgpCommand {
  readonly kind: "peers";
  readonly peers: readonly Peer[];
  readonly bfdProfiles: ReadonlyMap<string, BfdProfile>;
  /** Free text for FRR. */
  readonly bgpExtras: string;
}
