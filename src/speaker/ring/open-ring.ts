/** Connects the ring to the speaker, and publishes this machine's links and MAC addresses in it. */
import { isLoopback, parseAddress } from "../../protocols/ip/index.ts";
import { type AbsenceTimes, waitField } from "../../protocols/ring/index.ts";
import type { OpenFeature, SpeakerContext } from "../core/feature.ts";
import type { ringFlags } from "./flags.ts";
import type { GossipSecrets } from "./gossip-secrets.ts";
import type { GossipSettings } from "./gossip-settings.ts";
import { LinkReport } from "./link-report.ts";
import { abilityField } from "./election-members.ts";
import { macField } from "./member-macs.ts";
import type { ringMetrics } from "./metrics.ts";
import { RingMembership } from "./ring-membership.ts";

interface RingParts {
  readonly settings: GossipSettings;
  readonly times: AbsenceTimes & { readonly stallMs: number };
  readonly secrets: GossipSecrets;
}

export function openRing(
  speaker: SpeakerContext<typeof ringFlags, typeof ringMetrics>,
  { settings, times, secrets }: RingParts,
) {
  const { flags, logger, client, send } = speaker;
  // On loopback all speakers share one machine, whose answer would say nothing.
  const bound = parseAddress(settings.bindAddress);
  const isOneMachine = bound !== undefined && isLoopback(bound);
  const apiHost = new URL(client.connection.server).hostname;
  const ring = new RingMembership({
    ...speaker,
    settings,
    metrics: speaker.addMetrics(),
    absence: isOneMachine ? undefined : { ...times, apiHost },
    onMembers: send,
    onClaims: (claims) => send({ kind: "claims", claims }),
    onOtherKey: () => secrets.read(),
  });
  const links = new LinkReport({
    reportsLinks: flags["layer2-link-handover"],
    blinkMs: times.failoverMs,
    logger,
    onAbility: (text) => ring.setMetaFields({ [abilityField]: text }),
    onMacs: (macs, interfaces) =>
      ring.setMetaFields({
        ...(macs !== "" && { [macField]: macs }),
        ...(ring.waitsForSpeakers && { [waitField]: interfaces }),
      }),
  });
  return {
    offer: {
      secrets,
      membership: ring,
      restartGraceMs: times.graceMs,
      stallMs: times.stallMs,
      ...(flags["layer2-link-handover"] && {
        setKubeProxyDown: (isDown: boolean) => links.setKubeProxyDown(isDown),
      }),
    },
    sendsMembers: true,
    endpoints: { "/members": () => ring.members() },
    beforeScrape: () => ring.showMetrics(),
    listen: () => ring.listen(),
    on(change) {
      // A new member may be elected at once, so this speaker joins when it can serve.
      if (change.kind === "ready") ring.start();
      if (change.kind === "use") ring.use(change.use);
      if (change.kind === "node") ring.setNode(change.name, change.node);
      if (change.kind !== "interfaces") return;
      links.setInterfaces(change.plan);
      ring.setInterfaces(change.plan);
    },
    leave: () => ring.leave(),
    close() {
      links.close();
      secrets.stop();
      ring.close();
    },
  } satisfies OpenFeature;
}
