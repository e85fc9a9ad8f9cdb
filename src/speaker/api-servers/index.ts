/** One address for the API servers. Its code is loaded when a Service asks for it. */
import { apiServerSetting } from "../../model/features/index.ts";
import { defineFeature, type Offering, type OpenFeature } from "../core/feature.ts";
import { bringsAnnotation, changedService } from "../core/service-changes.ts";
import type { RingOffer } from "../ring/index.ts";
import type { ApiServerFollower, FollowerInput } from "./api-server-follower.ts";

export function apiServers({ ring }: { readonly ring: Offering<RingOffer> }) {
  return defineFeature({
    // A selector keeps the annotation from having an effect.
    serviceFields: { annotations: [apiServerSetting.name], selectorWith: apiServerSetting.name },
    open(speaker): OpenFeature {
      const { membership } = speaker.offerOf(ring);
      const input: FollowerInput = {
        services: new Set(),
        isSynced: false,
        speakers: membership && new Set(),
        hasMetallbSpeakers: false,
        absent: new Map(),
        membership,
      };
      membership?.events.on("absent", (nodes) => (input.absent = nodes));
      let follower: ApiServerFollower | undefined;
      let loading: Promise<void> | undefined;
      let isClosed = false;
      const follow = (service: string): void => {
        input.services.add(service);
        loading ??= import("./api-server-follower.ts").then(({ ApiServerFollower }) => {
          if (!isClosed) follower = new ApiServerFollower(speaker, input);
        });
      };
      return {
        on(change) {
          if (change.kind === "synced") input.isSynced = true;
          if (change.kind === "members") {
            input.speakers = change.speakers;
            input.hasMetallbSpeakers = change.metallbSpeakers.size > 0;
          }
          const service = changedService(change);
          // The annotation may have been removed while no speaker ran.
          const hasServers =
            change.kind === "endpoints" && change.endpoints?.some(({ isApiServer }) => isApiServer);
          if (service && (hasServers || bringsAnnotation(change, [apiServerSetting.name])))
            follow(service);
          follower?.on(change);
        },
        reviseEndpoints: (service) => follower?.revisedEndpoints(service),
        status: () => follower?.status() ?? {},
        close() {
          isClosed = true;
          follower?.close();
        },
      };
    },
  });
}
