/**
 * Runs whole speakers and a controller for a long time, through churn, packet loss, load and faults. CONTRIBUTING.md
 * describes it.
 *
 * npm run -s soak -- [--minutes 120] [--members 9] [--loss 2] [--no-load] [--busy] [--memberlist]
 */
import { parseArgs } from "node:util";
import { busyLoops } from "./faults.ts";
import { soakMemberlist } from "./memberlist-ring.ts";
import { printLine } from "./output.ts";
import { soakSpeakers } from "./whole-speakers.ts";

const { values } = parseArgs({
  allowNegative: true,
  options: {
    minutes: { type: "string", default: "120" },
    members: { type: "string", default: "9" },
    loss: { type: "string", default: "2" },
    load: { type: "boolean", default: true },
    busy: { type: "boolean", default: false },
    memberlist: { type: "boolean", default: false },
  },
});
const { busy } = values;
const [minutes, members] = [Number(values.minutes), Number(values.members)];
const lossPercent = Number(values.loss);
if (
  !(minutes > 1) ||
  !(members >= 3 && members <= 200) ||
  !(lossPercent >= 0 && lossPercent < 100)
) {
  throw new Error("--minutes is more than 1, --members is 3 to 200, --loss is in per cent");
}

const plan = { minutes, members, lossPercent, busy };
const loops = busy ? busyLoops() : [];
try {
  const { failures, ...found } = values.memberlist
    ? await soakMemberlist(plan)
    : await soakSpeakers({ ...plan, hasLoadPhases: values.load && !busy });
  printLine({ experiment: "soak", ...plan, ...found, failures });
  process.exitCode = failures.length === 0 ? 0 : 1;
} finally {
  for (const loop of loops) await loop.stop("SIGKILL");
}
process.exit();
