/** Copies the counts of the announcer and the kernel into the metrics at each scrape. */

import type { AddressCounters } from "../../protocols/layer2/index.ts";
import type { Layer2Metrics } from "./metrics.ts";
import type { Layer2Announcer } from "./layer2-announcer.ts";
import { gratuitousNotSent } from "./interface-responders.ts";

type Counting = Pick<Layer2Announcer, "addresses" | "counts" | "kernelCounts" | "responder">;

/**
 * Counts by address, for both protocols and both responders (L2-140, L2-141, L2-142). Drops are counted in the process
 * only: the kernel passes on all frames that it does not answer.
 */
export function showLayer2Counts(metrics: Layer2Metrics, announcer: Counting): void {
  const { requestsReceived, responsesSent, gratuitousSent, dropped, responders } = metrics;
  const { modeInUse, passedOn, kernelErrors } = metrics;
  const ofKernel = [modeInUse, passedOn, kernelErrors];
  for (const metric of [requestsReceived, responsesSent, gratuitousSent, dropped, ...ofKernel]) {
    metric.reset();
  }
  // The kernel's counts come first: reading them may fail and change the responder in use.
  const kernel = announcer.kernelCounts();
  const { mode, reason } = announcer.responder;
  modeInUse.set(1, { mode, way: mode, reason });
  for (const [ip, count] of countsByAddress(announcer.addresses.counters(), kernel?.answers)) {
    requestsReceived.inc(count.requestsReceived, { ip });
    responsesSent.inc(count.responsesSent, { ip });
    gratuitousSent.inc(count.gratuitousSent, { ip });
  }
  for (const { protocol, interfaces, drops } of announcer.counts()) {
    responders.set(interfaces.length, { protocol });
    metrics.gratuitousErrors.set(drops.get(gratuitousNotSent) ?? 0, { protocol });
    for (const [reason, frames] of drops) dropped.inc(frames, { protocol, reason });
  }
  if (kernel === undefined) return;
  for (const [reason, frames] of Object.entries(kernel.passedOn)) passedOn.inc(frames, { reason });
  for (const [kind, times] of kernel.errors) kernelErrors.inc(times, { kind });
}

/** Counts by canonical text of the address. A reply of the kernel counts as a request received and a response sent. */
export function* countsByAddress(
  ofUserSpace: ReadonlyMap<string, Readonly<AddressCounters>>,
  inKernel: ReadonlyMap<string, number> = new Map(),
): IterableIterator<[ip: string, counts: AddressCounters]> {
  for (const [ip, { requestsReceived, responsesSent, gratuitousSent }] of ofUserSpace) {
    const answers = inKernel.get(ip) ?? 0;
    yield [
      ip,
      {
        requestsReceived: requestsReceived + answers,
        responsesSent: responsesSent + answers,
        gratuitousSent,
      },
    ];
  }
}
