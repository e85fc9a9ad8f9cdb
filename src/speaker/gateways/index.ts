/**
 * Gateways: answers leave by the network that their request came from. The code is loaded when an advertisement first names
 * a gateway, or if an earlier speaker has left rules.
 */
import type { NumberedPath } from "../../announce/gateways/index.ts";
import type { Config } from "../../model/config/index.ts";
import { gatewaysOf } from "../../model/features/index.ts";
import { hasNftTable } from "../../platform/linux/index.ts";
import type { NetworkInterface } from "../../protocols/layer2/index.ts";
import { defineFeature, type Offering } from "../core/feature.ts";
import { changedService } from "../core/service-changes.ts";
import { clusterServices, tableName } from "../core/speaker-view.ts";
import type { RingOffer } from "../ring/index.ts";
import type { GatewayKeeper } from "./gateway-keeper.ts";
import { gatewayMetrics } from "./metrics.ts";

export interface GatewayOffer {
  /** The listener gets the gateways that have their routes in the kernel, whenever they change. */
  onPaths(listener: (paths: readonly NumberedPath[]) => void): void;
}

export function gateways(needs: { readonly ring: Offering<RingOffer> }) {
  return defineFeature({
    metrics: gatewayMetrics,
    open(speaker) {
      const name = tableName(
        "gateways",
        clusterServices(speaker.flags["lb-class"], speaker.cluster),
      );
      const { restartGraceMs } = speaker.offerOf(needs.ring);
      const hasRules = ([4, 6] as const).some((family) => hasNftTable({ family, name }));
      let config: Config | undefined;
      let interfaces: readonly NetworkInterface[] | undefined;
      let keeper: GatewayKeeper | undefined;
      let onPaths: Parameters<GatewayOffer["onPaths"]>[0] | undefined;
      let isReady = false;
      let isClosed = false;
      const update = async (): Promise<void> => {
        if (keeper === undefined && !hasRules && !namesGateway(config)) return;
        const { GatewayKeeper } = await import("./gateway-keeper.ts");
        // Before all Services are known, a setting that balanced ones need would be set back.
        if (!isReady || isClosed || config === undefined || interfaces === undefined) return;
        keeper ??= new GatewayKeeper(speaker, { name, restartGraceMs }, (paths) =>
          onPaths?.(paths),
        );
        keeper.set(config, interfaces);
      };
      const offer: GatewayOffer = { onPaths: (listener) => void (onPaths = listener) };
      return {
        offer,
        status: () => keeper?.status() ?? {},
        on(change) {
          if (change.kind === "node") keeper?.nodesChanged();
          if (changedService(change) !== undefined || change.kind === "config-changed")
            keeper?.servicesChanged();
          if (change.kind === "config-accepted") config = change.config;
          else if (change.kind === "interfaces") interfaces = change.plan.all;
          else if (change.kind === "ready") isReady = true;
          else return;
          void update();
        },
        close() {
          isClosed = true;
          keeper?.close();
        },
      };
    },
  });
}

function namesGateway(config: Config | undefined): boolean {
  return config?.pools.values().some((pool) => gatewaysOf(pool).length > 0) ?? false;
}
