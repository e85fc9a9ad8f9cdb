/**
 * The JSON that a speaker serves, and that the command line reads. Every field is a promise to users (PUB-1), so these types
 * use no type from elsewhere. The command line also reads older speakers, so a new field is optional.
 */
import type { AnnouncementsResponse } from "./announcements.ts";
import type { BgpResponse } from "./bgp.ts";
import type { DrainingResponse } from "./forwarding.ts";
import type { MembersResponse } from "./members.ts";
import type { NodeResponse } from "./node.ts";
import type { StatusResponse } from "./status.ts";
import type { WireResponse } from "./wire.ts";

export interface SpeakerResponses {
  readonly "/announcements": AnnouncementsResponse;
  readonly "/bgp": BgpResponse;
  readonly "/draining": DrainingResponse;
  readonly "/members": MembersResponse;
  readonly "/node": NodeResponse;
  readonly "/status": StatusResponse;
  readonly "/wire": WireResponse;
}

/** The functions that make the responses. */
export type SpeakerEndpoints = {
  readonly [Path in keyof SpeakerResponses]: () =>
    | SpeakerResponses[Path]
    | Promise<SpeakerResponses[Path]>;
};

export * from "./address-move.ts";
export type * from "./announcements.ts";
export type * from "./bgp.ts";
export * from "./control-plane.ts";
export * from "./speaker-texts.ts";
export type * from "./forwarding.ts";
export type * from "./gateways.ts";
export type * from "./members.ts";
export * from "./node.ts";
export type * from "./node-network.ts";
export * from "./status.ts";
export type * from "./wire.ts";
