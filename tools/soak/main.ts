/**
 * Runs whole speakers and a controller for a long time, through churn, packet loss, load and faults. CONTRIBUTING.md
 * describes it.
 *
 * npm run -s soak -- [--minutes 120] [--members 9] [--loss 2] [--no-load] [--busy] [--memberlist]
 * npm run -s soak -- --cluster [--minutes 15] [--seeds 1,2] [--faults reboot,drain]
 */
import { parseArgs } from "node:util";
import { soakClusters } from "./cluster/soak-clusters.ts";
import { busyLoops } from "./faults.ts";
import { soakMemberlist } from "./memberlist-ring.ts";
import { printLine } from "./output.ts";
import { soakSpeakers } from "./whole-speakers.ts";

const { values } = parseArgs({
  allowNegative: true,
  options: {
    minutes: { type: "string" },
    members: { type: "string", default: "9" },
    loss: { type: "string", default: "2" },
    load: { type: "boolean", default: true },
    busy: { type: "boolean", default: false },
    memberlist: { type: "boolean", default: false },
    cluster: { type: "boolean", default: false },
    seeds: { type: "string", default: "1" },
    faults: { type: "string" },
  },
});
const { busy } = values;
const minutes = Number(values.minutes ?? (values.cluster ? 15 : 120));
const members = Number(values.members);
const lossPercent = Number(values.loss);
if (
  !(minutes > 1) ||
  !(members >= 3 && members <= 200) ||
  !(lossPercent >= 0 && lossPercent < 100)
) {
  throw new Error("--minutes is more than 1, --members is 3 to 200, --loss is in per cent");
}

if (values.cluster) {
  if (!/^\d+(,\d+)*$/.test(values.seeds))
    throw new Error(`--seeds ${values.seeds}: use numbers, such as 1,2,3`);
  const seeds = values.seeds.split(",").map(Number);
  const failures = await soakClusters({ seeds, minutes, faults: values.faults?.split(",") });
  printLine({ experiment: "soak", seeds, minutes, failures });
  process.exit(failures.length === 0 ? 0 : 1);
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
