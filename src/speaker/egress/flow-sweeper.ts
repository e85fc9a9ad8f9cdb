/**
 * Removes the UDP flows that have the source of earlier rules (EGR-6). For each search the kernel goes through all that it
 * tracks, so pods that come and go in a row share one.
 */
import { changedPods, hasChangedSource, staleFlows } from "../../announce/egress/index.ts";
import { forgetUdpFlows } from "../../platform/linux/index.ts";
import { type Logger, monotonicMs, NamedTimers } from "../../platform/process/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";
import type { EgressRules, EgressSource } from "../../protocols/netfilter/index.ts";

/** After a search, the next one for pods waits so many times as long as it took. */
const pauseFactor = 20;
const maxPauseMs = 5000;

export class FlowSweeper {
  readonly #logger: Logger;
  readonly #timers = new NamedTimers<"sweep">(() => void this.#sweepIfDue());
  /** Those whose flows have not been searched since their change. */
  #pods = new Map<string, IpAddress>();
  /** What they had before. */
  #earlier: EgressSource[] = [];
  #rules: EgressRules | undefined;
  #isWanted = false;
  #isUrgent = false;
  #pausedUntilMs = -Infinity;
  #underWay: Promise<void> | undefined;
  #isClosed = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The kernel has these rules now. `wasLost`: it had none for a while, so any flow may have begun without them. */
  changed(before: EgressRules | undefined, rules: EgressRules, wasLost: boolean): void {
    const pods = [...changedPods(before, rules), ...(wasLost ? changedPods(undefined, rules) : [])];
    this.#rules = rules;
    if (pods.length === 0) return;
    for (const [text, ip] of pods) this.#pods.set(text, ip);
    this.#earlier.push(...(before?.sources ?? []));
    this.#isWanted = true;
    this.#isUrgent ||= wasLost || hasChangedSource(before, rules);
    void this.#sweepIfDue();
  }

  /** The kernel has no rules any more. */
  async end(before: EgressRules): Promise<void> {
    this.changed(before, { ...before, sources: [] }, false);
    await this.finish();
  }

  /** Cuts a pause short, as the next speaker will not know the pods that went. */
  async finish(): Promise<void> {
    this.#isUrgent = true;
    await this.#sweepIfDue();
    await this.#underWay;
  }

  close(): void {
    this.#timers.cancelAll();
    this.#isClosed = true;
  }

  #sweepIfDue(): Promise<void> | undefined {
    if (this.#isClosed || !this.#isWanted || this.#underWay) return this.#underWay;
    const waitMs = this.#isUrgent ? 0 : this.#pausedUntilMs - monotonicMs();
    if (waitMs > 0) {
      this.#timers.set("sweep", Math.ceil(waitMs));
      return undefined;
    }
    this.#timers.cancelAll();
    this.#underWay = this.#sweep().then(() => {
      this.#underWay = undefined;
      void this.#sweepIfDue();
    });
    return this.#underWay;
  }

  async #sweep(): Promise<void> {
    const [pods, sources, startMs] = [this.#pods, this.#earlier, monotonicMs()];
    [this.#pods, this.#earlier] = [new Map(), []];
    this.#isWanted = this.#isUrgent = false;
    try {
      // The rules may change during the search.
      await forgetUdpFlows(pods.values(), (flow) => staleFlows({ sources }, this.#rules!)(flow));
    } catch (error) {
      const msg = "running UDP flows keep their source address";
      this.#logger.warn({ op: "egress", error, msg });
      // The next change tries again for those that still have a rule.
      for (const [text, ip] of changedPods(undefined, this.#rules!)) this.#pods.set(text, ip);
    }
    const nowMs = monotonicMs();
    this.#pausedUntilMs = nowMs + Math.min(pauseFactor * (nowMs - startMs), maxPauseMs);
  }
}
