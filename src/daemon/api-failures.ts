/** Failures of requests for one purpose. Each series is reported once, and during an outage all requests pause. */

import { backOffMs } from "../base/index.ts";
import { KubeApiError } from "../platform/kube/index.ts";
import { monotonicMs } from "../platform/process/index.ts";

const backOff = { firstMs: 500, maxMs: 30_000 };

export class ApiFailures {
  readonly #report: (error: unknown) => void;
  #isReported = false;
  #successivePauses = 0;
  /** Until this time requests wait, unless a watch shows earlier that the API server is back. Monotonic milliseconds. */
  pausedUntilMs = 0;

  /** `report` is called with the first failure, and after each success with the next one. */
  constructor(report: (error: unknown) => void) {
    this.#report = report;
  }

  failed(error: unknown): void {
    if (!this.#isReported) this.#report(error);
    this.#isReported = true;
    const nowMs = monotonicMs();
    // Requests that were sent at the same time fail at the same time, and cause one pause only.
    if (!isOutage(error) || nowMs < this.pausedUntilMs) return;
    this.pausedUntilMs = nowMs + backOffMs(backOff, this.#successivePauses++);
  }

  /** Must be called when a request succeeds. */
  succeeded(): void {
    this.#isReported = false;
    this.#successivePauses = 0;
    this.pausedUntilMs = 0;
  }
}

/** Whether the API server did not answer or was too busy. Such an error does not depend on the request. */
export function isOutage(error: unknown): boolean {
  return error instanceof KubeApiError && (error.status === 0 || error.isPutOff);
}
