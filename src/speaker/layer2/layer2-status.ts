/** The part `layer2` of `/status`: what the speaker currently does on the LAN. */

import { countsByAddress } from "./layer2-counts.ts";
import type { Layer2Announcer } from "./layer2-announcer.ts";
import type { Layer2Status } from "../../model/speaker-api/index.ts";

type Announcing = Pick<
  Layer2Announcer,
  "addresses" | "counts" | "kernelCounts" | "kernelStatus" | "responder"
>;

export function layer2Status(announcer: Announcing): Layer2Status {
  const inKernel = announcer.kernelCounts();
  const kernel = announcer.kernelStatus();
  const protocols = announcer.counts().map(({ protocol, interfaces, drops }) => {
    const family = protocol === "arp" ? 4 : 6;
    const counted = [...countsByAddress(announcer.addresses.counters(), inKernel?.answers)];
    const answers = counted.filter(([ip]) => ip.includes(":") === (family === 6));
    return {
      protocol,
      interfaces,
      addresses: [...announcer.addresses.addresses(family)].length,
      answers: answers.reduce((sum, [, { responsesSent }]) => sum + responsesSent, 0),
      answersInKernel: answers.reduce((sum, [ip]) => sum + (inKernel?.answers.get(ip) ?? 0), 0),
      drops: Object.fromEntries([...drops].filter(([, frames]) => frames > 0)),
    };
  });
  const { mode, reason, explanation } = announcer.responder;
  return {
    mode,
    way: mode,
    reason,
    explanation,
    protocols,
    ...(kernel !== undefined && { kernel: { ...kernel, passedOn: inKernel?.passedOn ?? {} } }),
  };
}
