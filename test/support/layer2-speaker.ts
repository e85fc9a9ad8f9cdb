/** The speaker's state machine with layer 2 as its only protocol. */
import {
  Layer2Protocol,
  Speaker,
  type SpeakerOptions,
} from "../../src/announce/announcing/index.ts";

export function layer2Speaker(options: Omit<SpeakerOptions, "protocols">): Speaker {
  const protocols = [new Layer2Protocol({ ...options, hasGossip: options.awaitsMembers })];
  return new Speaker({ ...options, protocols });
}
