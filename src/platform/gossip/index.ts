/** The sockets of gossip. */
export {
  checkGossipKey,
  checkGossipReach,
  type KeyAnswer,
  ofOtherSecrets,
  type ReachedSpeaker,
} from "./gossip-reach.ts";
export { GossipSockets, type GossipSocketOptions } from "./gossip-sockets.ts";
