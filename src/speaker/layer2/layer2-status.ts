/** The page `/status` of a speaker: what it currently does on the LAN, for `metallb status`. */

import { countsByAddress } from "./layer2-counts.ts";
import type { Layer2Announcer } from "./layer2-announcer.ts";

type Announcing = Pick<
  Layer2Announcer,
  "addresses" | "counts" | "kernelCounts" | "kernelStatus" | "responder"
>;

/**
 * The page as plain data, with one part for each function of the speaker. `wire`: the results of wire checks; `advice`:
 * what to change on this node, if anything.
 */
export function speakerStatus(
  nodeName: string,
  announcer: Announcing,
  wire: object,
  advice?: string,
): object {
  const layer2 = layer2Status(announcer);
  return { self: nodeName, ...(advice !== undefined && { advice }), layer2, wire };
}

function layer2Status(announcer: Announcing): object {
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
  return {
    ...announcer.responder,
    protocols,
    ...(kernel !== undefined && { kernel: { ...kernel, passedOn: inKernel?.passedOn } }),
  };
}
