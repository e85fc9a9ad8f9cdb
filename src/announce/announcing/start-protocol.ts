/** Runs a protocol outside of a speaker, to learn what the speaker of a node decides. */
import type { Config } from "../../model/config/index.ts";
import type { Node } from "../../model/kube/index.ts";
import type { AnnounceableService } from "./known-service.ts";
import type { Occasion, Protocol } from "./protocol.ts";
import type { SpeakerEvent } from "./speaker-messages.ts";

/** What a speaker has read when it makes its first decision. */
export interface ProtocolInput {
  readonly config: Config;
  readonly nodes: Iterable<readonly [string, Node]>;
  /** Members and claims of the ring. */
  readonly ring?: readonly SpeakerEvent[];
  /** All Services, for decisions that depend on each other. */
  readonly services: () => Iterable<AnnounceableService>;
}

/** Gives the protocol the events of a speaker's start, and returns it. */
export function startProtocol<P extends Protocol>(protocol: P, input: ProtocolInput): P {
  const { config, nodes, ring = [], services } = input;
  protocol.take?.({ kind: "config", outcome: { kind: "accepted", config, warnings: [] } }, config);
  for (const [name, node] of nodes) protocol.take?.({ kind: "node", name, node }, config);
  for (const event of [...ring, { kind: "synced" } as const]) protocol.take?.(event, config);
  protocol.compare?.(services);
  return protocol;
}

/** The occasion of the first decision after a start. */
export const atStart: Occasion = { cause: "configuration", announced: undefined, isChanged: false };
