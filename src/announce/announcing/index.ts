/** The speaker's decisions: which addresses this node announces, by which protocol, and why not. */
export type { Announcement } from "./announcement-table.ts";
export { BgpNodes, type BgpNodesInput, type NodeRoutes } from "./bgp-nodes.ts";
export { BgpProtocol, type BgpRoutes } from "./bgp-protocol.ts";
export {
  announceable,
  type AnnounceableService,
  type AnnouncementVeto,
  type ClusterServices,
  type KnownService,
  knownService,
  sharerOf,
} from "./known-service.ts";
export { type Layer2Payload, Layer2Protocol } from "./layer2-protocol.ts";
export type { Protocol } from "./protocol.ts";
export type { ProtocolCommand } from "./protocol-commands.ts";
export { type AbsentNode, type ProxiedInterface, proxiedInterfaces } from "./proxy-plan.ts";
export { Speaker, type SpeakerOptions } from "./speaker.ts";
export type { SpeakerCommand, SpeakerEvent } from "./speaker-messages.ts";
export { atStart, startProtocol } from "./start-protocol.ts";
export {
  type AddressFault,
  judgeAddresses,
  addressFaultText,
  type LinkFamilies,
  type Layer2Owner,
  linksOf,
  whyNotServed,
  whyUnanswered,
} from "./address-faults.ts";
export { type Unannounced, whyUnannounced } from "./unannounced.ts";
export { UnannouncedServices } from "./unannounced-services.ts";
