/** Why the addresses of a Service moved from one node to another, for the event that this node writes. */
import type { NodeObjection, OwnerStanding, ServiceObjection } from "../election/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import type { PassCause } from "./protocol.ts";
import type { AddressMove } from "../../model/speaker-api/index.ts";

export type Objection = NodeObjection | ServiceObjection;

export interface Takeover {
  readonly service: string;
  readonly ips: readonly IpAddress[];
  readonly from: string;
  /** The new owner, which is this node. */
  readonly to: string;
  /** Why `from` may not announce them any more; undefined: it still may. */
  readonly objection: Objection | undefined;
  /** Why `to` is the owner if not by MetalLB's order. */
  readonly standing: OwnerStanding | undefined;
  readonly cause: PassCause;
}

/** Describes the move. The reason "dead" is replaced later by what the ring knows about the old owner. */
export function takeoverMove(takeover: Takeover): AddressMove {
  const { service, ips, from, to } = takeover;
  return { service, ips: ips.map(formatAddress), from, to, ...reasonOf(takeover) };
}

function reasonOf({
  objection,
  standing,
  cause,
  from,
  to,
}: Takeover): Pick<AddressMove, "because" | "detail"> {
  if (objection?.because === "ring") return { because: "dead" };
  if (objection !== undefined) {
    const { because, detail } = objection;
    if (because === "link") return { because, detail: `node "${from}" cannot answer: ${detail}` };
    return { because, detail: `node "${from}" may not announce it any more: ${detail}` };
  }
  if (standing === "spread") {
    const detail = `so that the nodes' shares of addresses are even, node "${to}" claimed it`;
    return { because: "spread", detail };
  }
  const isFirst = `node "${to}" is first in the order now`;
  switch (cause) {
    case "claims":
    case "order":
      return { because: "claims", detail: claimsChanged(to, standing) };
    case "configuration":
      return { because: cause, detail: `the configuration changed, and ${isFirst}` };
    case "service":
      return { because: cause, detail: `the Service changed, and ${isFirst}` };
    case "link":
      return { because: cause, detail: `node "${to}" can answer again, and comes first` };
    case "endpoints":
      return { because: cause, detail: `the endpoints changed, and ${isFirst}` };
    default:
      return {
        because: "node",
        detail: `node "${to}" may announce again, and is first in the order`,
      };
  }
}

/** The reason if no node changed: claims of addresses began or ceased to be valid. */
function claimsChanged(to: string, standing: OwnerStanding | undefined): string {
  return standing === "kept"
    ? `node "${to}" claims it (metallb-ts/preempt is false)`
    : `only the order counts now (see OwnershipByOrderOnly), and node "${to}" is first in it`;
}
