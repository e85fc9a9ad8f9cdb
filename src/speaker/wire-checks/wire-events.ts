/** Reports about wire checks and conflicts. Their events are for each Service that has the address. */

import {
  type Conflict,
  type CheckResult,
  resultText,
  isAnsweredByOthers,
  namedMac,
} from "../../announce/wire-checks/index.ts";
import type { Report } from "../core/reporter.ts";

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
): Report {
  const who = namedMac(mac, node);
  const message =
    `${ip} is announced by node ${quoted(owners)}, but ${who} ${claims[kind]} ` +
    `(heard on ${on} of node "${self}"); ${fix}`;
  const sender = { mac, ...(node !== undefined && { node }) };
  const log = { event: "addressConflict", ip, ...sender, kind, interface: on };
  return { type: "Warning", reason: "AddressConflict", message, log };
}

export function conflictOverEvent({ ip, mac }: Conflict): Report {
  const message = `${mac} was not heard with ${ip} for three minutes or longer`;
  const log = { event: "addressConflictOver", ip, mac };
  return { type: "Normal", reason: "AddressConflictOver", message, log };
}

/**
 * The event about a result of the wire check. Undefined if none is needed: machines with a known MAC address have
 * events of their own. `outsideFix` is for an owner outside of the subnet.
 */
export function resultEvent(
  ip: string,
  owners: readonly string[],
  result: CheckResult & { readonly outsideFix?: string | undefined },
  self: string,
): Report | undefined {
  const text = resultText(ip, owners.join('", "'), result);
  const asked = `${text} (asked from node "${self}")`;
  if (result.outsideFix !== undefined) {
    return { type: "Warning", reason: "AddressNotSeen", message: `${asked}; ${result.outsideFix}` };
  }
  if (result.seen === "yes") return { type: "Normal", reason: "AddressSeen", message: text };
  if (isAnsweredByOthers(result) && result.otherAnswers.length === 0) {
    return { type: "Warning", reason: "AddressConflict", message: asked };
  }
  if (result.seen !== "nobody") return undefined;
  const fix = `asked from node "${self}"; clients cannot reach it: look at the speaker of the node and the switch ports`;
  return { type: "Warning", reason: "AddressNotSeen", message: `${text} (${fix})` };
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(", ");
}
