/** Closed ports: the node that announces an address refuses connections to ports that no Service has. */
import { defineFeature } from "../core/feature.ts";

export function closedPorts() {
  return defineFeature({
    flags: {
      "refuse-closed-ports": {
        kind: "bool",
        default: false,
        usage:
          "refuse connections to ports of announced addresses that no Service has; needs NET_ADMIN",
        env: "METALLB_REFUSE_CLOSED_PORTS",
      },
    },
    async open(speaker) {
      if (!speaker.flags["refuse-closed-ports"]) return {};
      const { openClosedPorts } = await import("./open-closed-ports.ts");
      return openClosedPorts(speaker);
    },
  });
}
