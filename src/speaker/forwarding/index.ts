/** Forwarding: segments of an open connection go on to the node where it began, when its address has moved. */
import { clusterServices } from "../core/speaker-view.ts";
import { defineFeature } from "../core/feature.ts";
import { ConnectionForwarder } from "./connection-forwarder.ts";

export function forwarding() {
  return defineFeature({
    open({ flags, nodeName, logger, cluster }) {
      const services = clusterServices(flags["lb-class"], cluster);
      const forwarder = new ConnectionForwarder({ nodeName, logger, services });
      return {
        endpoints: { "/draining": () => forwarder.show() },
        on(change) {
          if (change.kind === "service") forwarder.serviceChanged(change.key);
          if (change.kind === "node") forwarder.setNode(change.name, change.node);
          if (change.kind === "interfaces") forwarder.setInterfaces(change.plan);
          if (change.kind === "members") forwarder.setAlive(change.alive, change.speakers);
          if (change.kind === "moved") forwarder.moved(change.move);
        },
        close: () => forwarder.close(),
      };
    },
  });
}
