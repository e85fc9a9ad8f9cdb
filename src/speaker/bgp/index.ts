/** BGP: every node advertises routes. The sessions belong to the speaker itself, to an FRR in its pod, or to frr-k8s. */
import { BgpProtocol, type BgpRoutes } from "../../announce/announcing/index.ts";
import { serviceBgpStatuses } from "../../model/status/index.ts";
import { defineFeature, type OpenFeature, type SpeakerContext } from "../core/feature.ts";
import type { ProtocolEdge } from "../core/protocol-edge.ts";
import { Reporter } from "../core/reporter.ts";
import { bgpFlags, bgpTypeOf, findBadBgpFlag } from "./flags.ts";
import { behindKubeProxy } from "./kube-proxy-gate.ts";
import { bgpMetrics } from "./metrics.ts";

export interface BgpOffer {
  readonly bgpType: string;
  /** Absent if this speaker has no sessions itself. */
  readonly peersDown?: () => readonly string[];
}

export function bgp() {
  return defineFeature({
    flags: bgpFlags,
    modernFlags: bgpFlags,
    metrics: bgpMetrics,
    checkFlags: findBadBgpFlag,
    configOptions: ({ env, flags }) => ({
      bgpType: bgpTypeOf(env),
      passesSecrets: flags["frrk8s-secret-passthrough"],
    }),
    async open(speaker) {
      const { nodeName: self, ignoresExcludeLabel, cluster } = speaker;
      const bgpType = bgpTypeOf(speaker.env);
      const { edge, peersDown, ...sessions } = await openSessions({ ...speaker, bgpType });
      // Without a ready pod kube-proxy would never answer, and the pods would wait for their egress.
      const healthPortOf = (service: string) =>
        cluster.announceable(service)?.isForEgressOnly
          ? undefined
          : cluster.serviceOf(service)?.view.healthCheckNodePort;
      return {
        endpoints: { "/bgp": () => ({ self, off: "FRR has the sessions" }) },
        announces: {
          protocol: new BgpProtocol({ nodeName: self, ignoresExcludeLabel, bgpType }),
          edge: behindKubeProxy(edge, { nodeName: self, healthPortOf }),
          statusKind: serviceBgpStatuses,
        },
        ...sessions,
        offer: { bgpType, ...(peersDown && { peersDown }) },
      };
    },
  });
}

interface Sessions extends OpenFeature, Pick<BgpOffer, "peersDown"> {
  readonly edge: ProtocolEdge<BgpRoutes>;
}

/** Loads only the implementation in use. */
async function openSessions(
  speaker: SpeakerContext<typeof bgpFlags, typeof bgpMetrics> & Pick<BgpOffer, "bgpType">,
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
    peersDown: () => edge.peersDown(),
    endpoints: { "/bgp": () => ({ self: nodeName, sessions: edge.sessions() }) },
    status: () => ({ bgp: edge.status() }),
    beforeScrape: () => edge.showMetrics(),
  };
}
