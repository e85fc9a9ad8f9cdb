/** How much gossip fits into a packet (ML-93). */
import { encryptionOverhead } from "./encryption.ts";
import { labelOverhead } from "./label.ts";

/** UDPBufferSize of MetalLB speakers (ML-4). */
const defaultPacketBytes = 1400;
/** The type and the number of parts. The length of each part is counted with the part. */
const compoundBytes = 2;
const partLengthBytes = 2;

export interface RoomSettings {
  /** UDPBufferSize; 1400 if absent (ML-4). */
  readonly packetBytes?: number;
  readonly label?: Uint8Array;
  readonly isEncrypted: boolean;
}

/** The room for gossip in a packet of its own. A message takes `messageCost` of it. */
export function gossipRoom(settings: RoomSettings): number {
  const { packetBytes = defaultPacketBytes, label, isEncrypted } = settings;
  const encryption = isEncrypted ? encryptionOverhead : 0;
  return packetBytes - compoundBytes - labelOverhead(label) - encryption;
}

/** The room for gossip beside a ping, indirect ping, ack or nack. The length of that message is in the compound too. */
export function piggybackRoom(settings: RoomSettings, message: Uint8Array): number {
  return gossipRoom(settings) - messageCost(message);
}

export function messageCost(message: Uint8Array): number {
  return message.length + partLengthBytes;
}
