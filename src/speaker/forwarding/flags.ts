/** The flags of forwarding. */
import type { FlagSpecs } from "../../platform/process/index.ts";

export const forwardingFlags = {
  "keep-connections": {
    kind: "bool",
    default: false,
    usage: "keep open TCP connections when their address moves; needs the capability NET_ADMIN",
    env: "METALLB_KEEP_CONNECTIONS",
  },
} as const satisfies FlagSpecs;
