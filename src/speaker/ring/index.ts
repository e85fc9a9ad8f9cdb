/** The ring: gossip between speakers, by which they know which of them are alive. */
import { defineFeature } from "../core/feature.ts";
import { durationOf, modernRingFlags, ringFlags } from "./flags.ts";
import { GossipSecrets } from "./gossip-secrets.ts";
import { gossipSettings } from "./gossip-settings.ts";
import { ringMetrics } from "./metrics.ts";
import type { RingMembership } from "./ring-membership.ts";
import { readTimingsFile } from "./timings-file.ts";

export type { DeadNodeFinding, GossipReach, NodeChecker } from "./ring-offer.ts";

export interface RingOffer {
  /** Address probes use them without gossip too. */
  readonly secrets: Pick<GossipSecrets, "current" | "accepted">;
  /** Absent if gossip is off. Elections then include every node that is ready in the API (ML-150, L2-22). */
  readonly membership?: Pick<
    RingMembership,
    | "events"
    | "port"
    | "silenceLimitMs"
    | "send"
    | "reach"
    | "checkReach"
    | "checkNodesWith"
    | "setMetaFields"
    | "metaFieldOf"
  >;
  /** Lets other nodes come first in every election. Absent without gossip, and with `--layer2-link-handover=false`. */
  readonly setKubeProxyDown?: (isDown: boolean) => void;
  /** `--restart-grace` */
  readonly restartGraceMs: number;
  /** `--stall-time` */
  readonly stallMs: number;
}

export function gossipRing() {
  return defineFeature({
    flags: ringFlags,
    modernFlags: modernRingFlags,
    metrics: ringMetrics,
    prepare: (setup) => ({
      times: {
        failoverMs: durationOf(setup.flags, "failover-time"),
        graceMs: durationOf(setup.flags, "restart-grace"),
        stallMs: durationOf(setup.flags, "stall-time"),
      },
      secrets: new GossipSecrets(setup),
      fileTimings: setup.isModern ? readTimingsFile() : undefined,
    }),
    async open(speaker, { times, secrets, fileTimings }) {
      const gossip = gossipSettings({ ...speaker, keys: secrets.keyring, fileTimings });
      secrets.follow(speaker.client, speaker.namespace, speaker.pod);
      if ("settings" in gossip) {
        const { openRing } = await import("./open-ring.ts");
        return openRing(speaker, { ...gossip, times, secrets });
      }
      const msg = `${gossip.off}: no gossip between speakers, a dead node is noticed through the API only`;
      speaker.logger.info({ op: "startup", msg });
      const offer: RingOffer = { secrets, restartGraceMs: times.graceMs, stallMs: times.stallMs };
      return { offer, endpoints: { "/members": () => gossip }, close: () => secrets.stop() };
    },
  });
}
