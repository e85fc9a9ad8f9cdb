/**
 * Events about wire checks and conflicts, on each Service that has the address. Their number is limited, as anyone can
 * forge frames.
 */

import { TokenBucket } from "../../base/index.ts";
import type { EventNote, ObjectReference } from "../../model/kube/index.ts";
import {
  type Conflict,
  type CheckResult,
  resultText,
  isAnsweredByOthers,
  namedMac,
} from "../../announce/wire-checks/index.ts";

/** Events at once; then one every `refillMs`. Forged frames can cause at most 360 an hour. */
const eventsAtOnce = 50;
const refillMs = 10_000;

export interface WireEventText {
  readonly reason:
    | "AddressConflict"
    | "AddressConflictOver"
    | "AddressNotSeen"
    | "AddressSeen"
    | "PortNotReached"
    | "PortReached"
    | "PortRestricted";
  readonly message: string;
}

export class WireEvents {
  readonly #budget = new TokenBucket(eventsAtOnce, refillMs);
  #omitted = 0;

  /** The events for these Services; those above the limit are only counted. */
  notes({ reason, message }: WireEventText, objects: Iterable<ObjectReference>, nowMs: number) {
    const notes: EventNote[] = [];
    for (const object of objects) {
      if (!this.#budget.spend(nowMs)) {
        this.#omitted++;
        continue;
      }
      const more = this.#omitted > 0 ? ` (${this.#omitted} events before were not written)` : "";
      this.#omitted = 0;
      const isBad = ["AddressConflict", "AddressNotSeen", "PortNotReached"].includes(reason);
      const type = isBad ? "Warning" : "Normal";
      notes.push({ object, type, reason, message: `${message}${more}` });
    }
    return notes;
  }
}

const claims = {
  answers: "answers for it too",
  instead: "answers for it, and the owner does not",
  claims: "claims it for itself",
  uses: "uses it as its own address",
  probes: "asks whether it may use it (duplicate address detection)",
} as const;

export interface AboutConflict {
  readonly owners: readonly string[];
  /** The node with the MAC address, if it is known. */
  readonly node: string | undefined;
  /** The node that received the frame. */
  readonly self: string;
  /** The cause, if it is known, and what to do. */
  readonly fix: string;
}

export function conflictEvent(
  { ip, mac, on, kind }: Conflict,
  { owners, node, self, fix }: AboutConflict,
): WireEventText {
  const who = namedMac(mac, node);
  const message =
    `${ip} is announced by node ${quoted(owners)}, but ${who} ${claims[kind]} ` +
    `(heard on ${on} of node "${self}"); ${fix}`;
  return { reason: "AddressConflict", message };
}

export function conflictOverEvent({ ip, mac }: Conflict): WireEventText {
  const message = `${mac} was not heard with ${ip} for three minutes or longer`;
  return { reason: "AddressConflictOver", message };
}

/**
 * The event about a result of the wire check. Undefined if none is needed: machines with a known MAC address have
 * events of their own.
 */
export function resultEvent(
  ip: string,
  owners: readonly string[],
  result: CheckResult,
  self: string,
): WireEventText | undefined {
  const text = resultText(ip, owners.join('", "'), result);
  if (result.seen === "yes") return { reason: "AddressSeen", message: text };
  if (isAnsweredByOthers(result) && result.otherAnswers.length === 0) {
    return { reason: "AddressConflict", message: `${text} (asked from node "${self}")` };
  }
  if (result.seen !== "nobody") return undefined;
  const fix = `asked from node "${self}"; clients cannot reach it: look at the speaker of the node and the switch ports`;
  return { reason: "AddressNotSeen", message: `${text} (${fix})` };
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(", ");
}
