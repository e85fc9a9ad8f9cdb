/** Carries out on the network what a protocol in `announcing` decided. */
import type { Announcement } from "../../announce/announcing/index.ts";
import type { SpeakerObserver } from "./speaker-observer.ts";

export interface ProtocolEdge<Payload = unknown> extends SpeakerObserver {
  /** Also to be called for a Service that is announced already, to update clients again. */
  announce(service: string, announcement: Announcement<Payload>): void;
  withdraw(service: string): void;
  /** The Service is to leave this node, which serves it for a moment more. Returns for how long; default: 300 ms. */
  handOver?(service: string): number | undefined;
  /**
   * The speaker is about to stop. Resolves once clients had time to use other nodes, after `maxMs` at the latest.
   * `isNodeLeaving`: the node is cordoned or excluded, so this is no restart of the speaker alone.
   */
  leave?(isNodeLeaving: boolean, maxMs: number): Promise<void>;
}
