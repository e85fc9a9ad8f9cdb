/** Log lines and events about wire checks and address conflicts. */

import type { ObjectReference } from "../../model/kube/index.ts";
import type { EventRecorder } from "../../platform/kube/index.ts";
import { type Logger, monotonicMs } from "../../platform/process/index.ts";
import {
  type Conflict,
  type CheckResult,
  isFailure,
  resultText,
} from "../../announce/wire-checks/index.ts";
import {
  conflictOverEvent,
  conflictEvent,
  resultEvent,
  WireEvents,
  type WireEventText,
} from "../lan/wire-events.ts";

export interface WireReportsOptions {
  readonly nodeName: string;
  readonly logger: Logger;
  readonly ownEvents: Pick<EventRecorder, "record">;
  readonly ownersOf: (ip: string) => readonly string[];
  /** The Services that have the address. */
  readonly objectsOf: (ip: string) => readonly ObjectReference[];
}

export class WireReports {
  readonly #options: WireReportsOptions;
  readonly #events = new WireEvents();

  constructor(options: WireReportsOptions) {
    this.#options = options;
  }

  conflict(conflict: Conflict, node: string | undefined, fix: string): void {
    const { nodeName: self, logger, ownersOf } = this.#options;
    const { ip, mac, on, kind } = conflict;
    const event = conflictEvent(conflict, { owners: ownersOf(ip), node, self, fix });
    const fields = { ip, mac, ...(node !== undefined && { node }), kind, interface: on };
    logger.warn({ event: "addressConflict", ...fields, msg: event.message });
    this.#recordOf(ip, event);
  }

  conflictOver(conflict: Conflict): void {
    const { ip, mac } = conflict;
    const event = conflictOverEvent(conflict);
    this.#options.logger.info({ event: "addressConflictOver", ip, mac, msg: event.message });
    this.#recordOf(ip, event);
  }

  /** Reports a conflict that is known without a request on the network. */
  setupConflict(service: string, object: ObjectReference, message: string): void {
    this.#options.logger.warn({ event: "addressConflict", service, msg: message });
    this.#record({ reason: "AddressConflict", message }, [object]);
  }

  /** `fix` is for an owner outside of the subnet. `OutsideOwners` reports the end of that. */
  found(ip: string, result: CheckResult, before: CheckResult | undefined, fix?: string): void {
    const wasFailure = before !== undefined && isFailure(before) && before.why !== "outside";
    if (!wasFailure && !isFailure(result)) return;
    const { nodeName: self, logger, ownersOf } = this.#options;
    const { seen, answers, otherAnswers, why } = result;
    const owners = ownersOf(ip);
    const macs = [...answers, ...otherAnswers].map(({ mac }) => mac);
    const fields = { event: "wireCheck", ip, owners, seen, macs, ...(why && { why }) };
    const msg = "asked on the wire for an address that another node announces";
    logger[isFailure(result) ? "warn" : "info"]({ ...fields, msg });
    const message = `${resultText(ip, owners.join('", "'), result)} (asked from node "${self}"); ${fix}`;
    const event =
      fix === undefined
        ? resultEvent(ip, owners, result, self)
        : ({ reason: "AddressNotSeen", message } as const);
    if (event !== undefined) this.#recordOf(ip, event);
  }

  outsideOver(service: string, object: ObjectReference, event: WireEventText): void {
    this.#options.logger.info({ event: "wireCheck", service, msg: event.message });
    this.#record(event, [object]);
  }

  #recordOf(ip: string, event: WireEventText): void {
    this.#record(event, this.#options.objectsOf(ip));
  }

  #record(event: WireEventText, objects: readonly ObjectReference[]): void {
    const notes = this.#events.notes(event, objects, monotonicMs());
    for (const note of notes) this.#options.ownEvents.record(note);
  }
}
