/** The speaker's state machine with layer 2 as its only protocol. */
import {
  type Layer2Payload,
  Layer2Protocol,
  type ProtocolCommand,
  Speaker,
  type SpeakerOptions,
} from "../../src/announce/announcing/index.ts";

export type Layer2Speaker = Speaker<Layer2Payload, ProtocolCommand>;
export type Layer2SpeakerCommand = ReturnType<Layer2Speaker["step"]>[number];

export function layer2Speaker(options: Omit<SpeakerOptions, "protocols">): Layer2Speaker {
  const protocols = [new Layer2Protocol({ ...options, hasGossip: options.awaitsMembers })];
  return new Speaker<Layer2Payload, ProtocolCommand>({ ...options, protocols });
}
