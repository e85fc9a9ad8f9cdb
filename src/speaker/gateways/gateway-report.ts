/** Says which gateways the node cannot use, and each change of `rp_filter`: in the log, events and a metric (GW-5, GW-6). */
import type { GatewayStatus } from "../../model/speaker-api/index.ts";
import type { SpeakerContext } from "../core/feature.ts";
import { Reporter } from "../core/reporter.ts";
import type { gatewayMetrics } from "./metrics.ts";

export type GatewaySpeaker = SpeakerContext<{}, typeof gatewayMetrics>;

const log = { op: "gateway" };

export class GatewayReport {
  readonly #reporter: Reporter;

  constructor(speaker: GatewaySpeaker) {
    this.#reporter = new Reporter(speaker, { gauge: speaker.addMetrics().problems });
  }

  show(gateways: readonly GatewayStatus[]): void {
    const messages = new Set(
      gateways.flatMap(({ address, pools, problem }) =>
        problem === undefined
          ? []
          : `answers for pool ${pools.join(", ")} cannot leave by the gateway ${address}: ${problem.problem}; ${problem.fix}`,
      ),
    );
    this.#reporter.set(
      "gateways",
      [...messages].map((message) => ({
        type: "Warning",
        reason: "GatewayUnusable",
        message,
        log,
      })),
    );
  }

  rpFilterChanged(link: string, from: number, to: number): void {
    const why =
      to === 2
        ? "as strict mode drops requests for a pool with a gateway; it is set back when no advertisement needs that"
        : "which it was before an advertisement named a gateway";
    const setting = `net/ipv4/conf/${link}/rp_filter`;
    const message = `${setting} is changed from ${from} to ${to}, ${why}`;
    this.#reporter.report({ type: "Normal", reason: "RpFilterChanged", message, log });
  }
}
