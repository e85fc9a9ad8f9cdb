/** Events on the Node about one BGP session: each reason why it is down once, and its return (BGP-90). */
import { TokenBucket } from "../../base/index.ts";
import { type EventNote, nodeReference } from "../../model/kube/index.ts";
import { sessionMessage } from "../../model/speaker-api/index.ts";

/** A session that flaps causes five warnings at once, then one in ten minutes. */
const warningsAtOnce = 5;
const refillMs = 600_000;

export class SessionEvents {
  readonly #node: string;
  readonly #budget = new TokenBucket(warningsAtOnce, refillMs);
  /** The reason in the last warning; undefined: there was none since the session was last up. */
  #reported: string | undefined;

  constructor(node: string) {
    this.#node = node;
  }

  /** Takes the reason why the session is down, or undefined, and returns the event for it if one is due. */
  noteFor(peer: string, lastError: string | undefined, nowMs: number): EventNote | undefined {
    if (lastError === this.#reported) return undefined;
    if (lastError !== undefined && !this.#budget.spend(nowMs)) return undefined;
    this.#reported = lastError;
    const object = nodeReference(this.#node);
    const message = sessionMessage(peer, lastError ?? "the session is up again");
    return lastError === undefined
      ? { object, type: "Normal", reason: "BGPSessionUp", message }
      : { object, type: "Warning", reason: "BGPSessionDown", message };
  }
}
