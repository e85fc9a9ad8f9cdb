/** The sockets of gossip. */
export {
  checkGossipKey,
  checkGossipReach,
  type KeyAnswer,
  ofOtherSecrets,
} from "./gossip-reach.ts";
export { GossipSockets } from "./gossip-sockets.ts";
export { ShortHeartbeatSocket } from "./short-heartbeat-socket.ts";
