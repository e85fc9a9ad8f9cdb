/** Address probes: before the controller assigns an address, it has a speaker ask whether another machine uses it. */
import { probePath } from "../../daemon/index.ts";
import { defineFeature, type Offering } from "../core/feature.ts";
import type { Layer2Offer } from "../layer2/index.ts";
import type { RingOffer } from "../ring/index.ts";
import { probeMetrics } from "./metrics.ts";

interface Needs {
  readonly ring: Offering<RingOffer>;
  readonly responder: Offering<Layer2Offer>;
}

export function addressProbes({ ring, responder }: Needs) {
  return defineFeature({
    metrics: probeMetrics,
    async open(speaker) {
      const { nodeName, logger, isModern } = speaker;
      if (!isModern) return {};
      const { LanProber } = await import("./lan-prober.ts");
      const { probeEndpoint } = await import("./probe-endpoint.ts");
      const [{ secrets }, { announcer }] = [speaker.offerOf(ring), speaker.offerOf(responder)];
      const probes = new LanProber({
        ...speaker.addMetrics(),
        nodeName,
        logger,
        isAnnounced: (ip) => announcer.addresses.userCount(ip) > 0,
      });
      const respond = probeEndpoint({
        nodeName,
        probes,
        secrets: () => secrets.accepted,
        nowMs: Date.now,
      });
      return {
        postEndpoints: { [probePath]: respond },
        on(change) {
          if (change.kind === "config-accepted") probes.setConfig(change.config);
          if (change.kind === "interfaces") probes.setInterfaces(change.plan);
          if (change.kind === "members") probes.setMemberMacs(change.macs);
        },
        close: () => probes.close(),
      };
    },
  });
}
