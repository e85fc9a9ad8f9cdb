/** Passes changes of the nodes and of this machine's interfaces to the ring, which publishes its links and MAC addresses. */
import type { Logger } from "../../platform/process/index.ts";
import { waitField } from "../../protocols/ring/index.ts";
import { durationOf, type SpeakerFlags } from "../core/flags.ts";
import type { SpeakerObserver } from "../core/speaker-observer.ts";
import { LinkReport } from "./link-report.ts";
import { abilityField } from "./member-abilities.ts";
import { macField } from "./member-macs.ts";
import type { RingMembership } from "./ring-membership.ts";

export function ringObserver(
  { flags, logger }: { readonly flags: SpeakerFlags; readonly logger: Logger },
  ring: RingMembership,
): SpeakerObserver {
  const links = new LinkReport({
    reportsLinks: flags["layer2-link-handover"],
    blinkMs: durationOf(flags, "failover-time"),
    logger,
    onAbility: (text) => ring.setMetaFields({ [abilityField]: text }),
    onMacs: (macs, interfaces) =>
      ring.setMetaFields({
        ...(macs !== "" && { [macField]: macs }),
        ...(ring.waitsForSpeakers && { [waitField]: interfaces }),
      }),
  });
  return {
    setNode: (name, node) => ring.setNode(name, node),
    setInterfaces: (plan) => {
      links.setInterfaces(plan);
      ring.setInterfaces(plan);
    },
    close: () => links.close(),
  };
}
