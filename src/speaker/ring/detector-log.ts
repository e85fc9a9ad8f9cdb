/** Log lines about the results of the failure detector. */

import type { DetectorNews } from "../../protocols/ring/index.ts";
import type { Pauses } from "./pause-log.ts";

export interface DetectorLogLine {
  readonly level: "info" | "warn";
  readonly fields: Readonly<Record<string, unknown>>;
  readonly msg: string;
}

export function detectorLogLine(news: Exclude<DetectorNews, { kind: "paused" }>): DetectorLogLine {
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

export function pauseLogLine({ times, longestMs }: Pauses): DetectorLogLine {
  const msg =
    "this speaker did not run for a while and reports no member as dead for that time; the machine is busy, or the pod's CPU limit is low";
  return { level: "warn", fields: { times, longestMs }, msg };
}
