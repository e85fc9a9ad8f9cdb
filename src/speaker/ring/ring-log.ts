/** Log lines about joins and about the results of the failure detector. */

import { type Logger, monotonicMs } from "../../platform/process/index.ts";
import type { DetectorNews, RingCommand } from "../../protocols/ring/index.ts";

const pauseLogIntervalMs = 60_000;
/** Joins are repeated after 1, 2, 4 and 8 seconds. Speakers that are installed together need some of them to start. */
const joinsOfAStart = 5;

export class RingLog {
  readonly #logger: Logger;
  readonly #pauses = new PauseLog();
  readonly #missed = new MissedSpeakers();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  found(news: DetectorNews): void {
    const line = news.kind === "paused" ? this.#pauseLogLine(news.ms) : detectorLogLine(news);
    if (line === undefined) return;
    this.#logger[line.level]({ op: "failureDetector", ...line.fields, msg: line.msg });
  }

  joined({ reached, failed }: Extract<RingCommand, { kind: "joined" }>): void {
    const logger = this.#logger;
    const level = this.#missed.levelOf(
      failed.map(({ to }) => to.address),
      reached,
    );
    if (failed.length === 0) {
      if (reached > 0) logger.info({ op: "memberDiscovery", joined: reached, msg: "joined" });
      return;
    }
    const errors = failed.map(({ to, error }) => `${to.address}: ${error}`).slice(0, 5);
    const msg = reached > 0 ? "joined some of the speakers" : "reached none of the speakers";
    const fields = { op: "memberDiscovery", joined: reached, failed: failed.length, errors };
    logger[level]({ ...fields, msg });
  }

  #pauseLogLine(ms: number): DetectorLogLine | undefined {
    const pauses = this.#pauses.take(ms, monotonicMs());
    const msg =
      "this speaker did not run for a while and reports no member as dead for that time; the machine is busy, or the pod's CPU limit is low";
    return pauses && { level: "warn", fields: pauses, msg };
  }
}

/** Counts pauses of this process: a busy machine or the pod's CPU limit may stop it many times a second. */
export class PauseLog {
  #loggedMs = Number.NEGATIVE_INFINITY;
  #times = 0;
  #longestMs = 0;

  /** All pauses since the last log line; undefined if that is less than a minute ago. */
  take(ms: number, nowMs: number): { times: number; longestMs: number } | undefined {
    this.#times++;
    this.#longestMs = Math.max(this.#longestMs, ms);
    if (nowMs - this.#loggedMs < pauseLogIntervalMs) return undefined;
    const pauses = { times: this.#times, longestMs: Math.round(this.#longestMs) };
    this.#loggedMs = nowMs;
    this.#times = 0;
    this.#longestMs = 0;
    return pauses;
  }
}

/** Chooses the log level for a join that did not reach all speakers. */
export class MissedSpeakers {
  #addresses = "";
  #joins = 0;

  /** `addresses`: the speakers that the last join did not reach; empty: it reached all. */
  levelOf(addresses: readonly string[], reached: number): "info" | "warn" | "debug" {
    const text = addresses.join();
    this.#joins = text === this.#addresses ? this.#joins + 1 : 1;
    this.#addresses = text;
    if (this.#joins === 1) return "info";
    return this.#joins === joinsOfAStart && reached === 0 ? "warn" : "debug";
  }
}

interface DetectorLogLine {
  readonly level: "info" | "warn";
  readonly fields: Readonly<Record<string, unknown>>;
  readonly msg: string;
}

function detectorLogLine(news: Exclude<DetectorNews, { kind: "paused" }>): DetectorLogLine {
  switch (news.kind) {
    case "decided": {
      const { about: member, result, tookMs, unreachableFrom, asked } = news;
      const fields = {
        member,
        verdict: result,
        asked,
        agree: unreachableFrom,
        tookMs: Math.round(tookMs),
      };
      if (result === "dead") {
        const msg =
          asked > 0 && unreachableFrom.length === 0
            ? "the member and its node are silent, and the gateway answers: this speaker is not cut off"
            : "the member is silent, and the other members that were asked cannot reach it either";
        return { level: "info", fields, msg };
      }
      const msg =
        "the member is silent, but the other members that were asked do not answer either: it is not reported as dead";
      return { level: "warn", fields, msg };
    }
    case "cleared": {
      const msg = "the member was silent for a while, but it can be reached: nothing changes";
      return { level: "info", fields: { member: news.about }, msg };
    }
    case "widened": {
      const { name: member, isWidened, silenceMs } = news;
      const fields = { member, silenceMs: Math.round(silenceMs) };
      const msg = isWidened
        ? "the network is slow or loses packets: longer silence limit for this member"
        : "the network is quick again: usual silence limit for this member";
      return { level: isWidened ? "warn" : "info", fields, msg };
    }
    default: {
      const msg = "a member that counted as dead is back: exchanging member tables";
      return { level: "info", fields: { member: news.name }, msg };
    }
  }
}
