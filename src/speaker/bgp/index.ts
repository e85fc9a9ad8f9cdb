/** BGP: every node advertises routes. The sessions belong to the speaker itself, to an FRR in its pod, or to frr-k8s. */
import { BgpProtocol, type BgpRoutes } from "../../announce/announcing/index.ts";
import { serviceBgpStatuses } from "../../model/status/index.ts";
import { defineFeature, type OpenFeature, type SpeakerContext } from "../core/feature.ts";
import type { ProtocolEdge } from "../core/protocol-edge.ts";
import { Reporter } from "../core/reporter.ts";
import { bgpFlags, findBadBgpFlag } from "./flags.ts";
import { behindKubeProxy } from "./kube-proxy-gate.ts";
import { bgpMetrics } from "./metrics.ts";

export interface BgpOffer {
  /** Absent if this speaker has no sessions itself. */
  readonly peersDown?: () => readonly string[];
}

export function bgp() {
  return defineFeature({
    flags: bgpFlags,
    modernFlags: bgpFlags,
    metrics: bgpMetrics,
    checkFlags: findBadBgpFlag,
    async open(speaker) {
      const { nodeName: self, ignoresExcludeLabel, bgpType, cluster } = speaker;
      const { edge, ...sessions } = await openSessions(speaker);
      const healthPortOf = (service: string) =>
        cluster.serviceOf(service)?.view.healthCheckNodePort;
      return {
        offer: {},
        endpoints: { "/bgp": () => ({ self, off: "FRR has the sessions" }) },
        announces: {
          protocol: new BgpProtocol({ nodeName: self, ignoresExcludeLabel, bgpType }),
          edge: behindKubeProxy(edge, { nodeName: self, healthPortOf }),
          statusKind: serviceBgpStatuses,
        },
        ...sessions,
      };
    },
  });
}

interface Sessions extends OpenFeature {
  readonly edge: ProtocolEdge<BgpRoutes>;
  readonly offer?: BgpOffer;
}

/** Loads only the implementation in use. */
async function openSessions(
  speaker: SpeakerContext<typeof bgpFlags, typeof bgpMetrics>,
): Promise<Sessions> {
  const { flags, nodeName, logger, namespace, bgpType } = speaker;
  if (bgpType === "frr-k8s") {
    const { FrrK8sEdge } = await import("./frr-k8s/frr-k8s-edge.ts");
    const frrNamespace = flags["frrk8s-namespace"] || namespace;
    const readsSecrets = frrNamespace === namespace || flags["frrk8s-secret-passthrough"];
    const edge = new FrrK8sEdge({
      ...speaker,
      namespace: frrNamespace,
      secretsIn: readsSecrets ? namespace : undefined,
      pauseMs: flags["bgp-debounce-timeout"],
    });
    return { edge, status: () => ({ frrK8s: edge.status() }) };
  }
  const frr = bgpType === "frr" && (await import("./frr/open-frr.ts")).openFrr(speaker);
  if (frr) return { edge: frr, status: () => ({ frr: frr.status() }) };
  const { BgpEdge } = await import("./native/bgp-edge.ts");
  const reporter = new Reporter(speaker);
  const edge = new BgpEdge({ nodeName, logger, reporter, metrics: speaker.addMetrics() });
  return {
    edge,
    offer: { peersDown: () => edge.peersDown() },
    endpoints: { "/bgp": () => ({ self: nodeName, sessions: edge.sessions() }) },
    status: () => ({ bgp: edge.status() }),
    beforeScrape: () => edge.showMetrics(),
  };
}
