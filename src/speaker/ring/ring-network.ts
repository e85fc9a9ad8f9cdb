/** The calls by which the ring's membership reaches the network. */
import {
  checkGossipKey,
  checkGossipReach,
  GossipSockets,
  ShortHeartbeatSocket,
} from "../../platform/gossip/index.ts";
import { sendFrame } from "../../platform/linux/index.ts";
import type { SocketAddress } from "../../protocols/memberlist/index.ts";

export type ShortSocket = Pick<ShortHeartbeatSocket, keyof ShortHeartbeatSocket>;

export interface RingNetwork {
  readonly openSockets: (
    options: Parameters<typeof GossipSockets.open>[0],
  ) => Promise<Pick<GossipSockets, "send" | "dial" | "answer" | "close">>;
  readonly openShortSocket?: (own: SocketAddress) => ShortSocket;
  readonly sendFrame: typeof sendFrame;
  readonly checkGossipKey: typeof checkGossipKey;
  readonly checkGossipReach: typeof checkGossipReach;
}

export const machineNetwork: RingNetwork = {
  openSockets: (options) => GossipSockets.open(options),
  openShortSocket: (own) => new ShortHeartbeatSocket(own),
  sendFrame,
  checkGossipKey,
  checkGossipReach,
};
