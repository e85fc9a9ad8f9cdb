/** The holds of this process: the defaults, unless a test changes them by `METALLB_TEST_HOLDS`. */
import { defaultHolds, type Holds } from "../../base/index.ts";
import type { Logger } from "./logger.ts";

/** Set once, before a program opens its parts. */
export let holds: Holds = defaultHolds;

const maxHolds: Holds = { ...defaultHolds, probeSlackMs: 60_000 };

/** Takes a list such as `linkReturnMs=3000,firstClaimMs=2000`. Throws if an entry is wrong. */
export function setTestHolds(list: string, logger: Logger): void {
  for (const entry of list.split(",")) {
    const [, name = "", ms] = /^(\w+)=([1-9]\d*)$/.exec(entry) ?? [];
    if (!(Number(ms) <= maxHolds[name as keyof Holds])) {
      const limits = Object.entries(maxHolds).map((pair) => pair.join("="));
      const fix = `write NAME=MILLISECONDS, from 1 up to ${limits.join(", ")}`;
      throw new Error(`METALLB_TEST_HOLDS has the entry ${JSON.stringify(entry)}: ${fix}`);
    }
    holds = { ...holds, [name]: Number(ms) };
  }
  const msg = "METALLB_TEST_HOLDS is for tests only: it causes false alarms and needless moves";
  logger.warn({ op: "startup", holds: list, msg });
}
