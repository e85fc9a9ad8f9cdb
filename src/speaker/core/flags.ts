/** The flags of the speaker that belong to no feature. */
import { clusterFlags } from "../../platform/kube/index.ts";
import { type FlagSpecs, modernFlags, switchFlag, textFlag } from "../../platform/process/index.ts";

/** The flags of v0.16. */
export const modernCoreFlags = {
  ...modernFlags,
  "ignore-exclude-lb": switchFlag("announce from nodes excluded by label too"),
} as const satisfies FlagSpecs;

export const coreFlags = {
  port: {
    kind: "port",
    default: 80,
    usage: "port of the metrics page; without --config 9120, and 0: none",
  },
  config: textFlag("name of the ConfigMap", { fallback: "config" }),
  host: textFlag("address of the metrics page", { env: "METALLB_HOST" }),
  "node-name": textFlag("name of the node that this speaker runs on (required)", {
    env: "METALLB_NODE_NAME",
  }),
  "remote-pages": {
    kind: "bool",
    default: false,
    usage: "with --config: show /members, /status and /wire to other hosts too, without a login",
    env: "METALLB_REMOTE_PAGES",
  },
  ...clusterFlags,
  ...modernCoreFlags,
} as const satisfies FlagSpecs;
