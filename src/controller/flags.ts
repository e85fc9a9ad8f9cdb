/** The controller's flags: those of v0.9.5 and v0.16, and those to run outside a pod (LC-40, LC-41, INS-3). */

import { clusterFlags } from "../platform/kube/index.ts";
import {
  modernFlags,
  parseGoFlags,
  parseTlsFlags,
  switchFlag,
  textFlag,
  type FlagResult,
  type FlagSpecs,
  type FlagValues,
} from "../platform/process/index.ts";

/** Flags that only the controller of v0.16 has. They have no effect together with `--config`. */
export const webhookFlags = {
  "webhook-mode": textFlag("enabled, disabled or onlywebhook", { fallback: "enabled" }),
  "webhook-secret": textFlag("secret of the webhook's certificates", {
    fallback: "metallb-webhook-cert",
  }),
  "webhook-http2": switchFlag("allow HTTP/2 to the webhook server"),
  "cert-service-name": textFlag("service in front of the webhook server", {
    fallback: "metallb-webhook-service",
  }),
  "cert-dir": textFlag("directory of the webhook's certificates", {
    fallback: "/tmp/k8s-webhook-server/serving-certs",
  }),
  "disable-cert-rotation": switchFlag("you provide the webhook's certificates"),
} as const;

/** The default port of v0.9.5. */
const legacyPort = 7472;

export const controllerFlags = {
  port: {
    kind: "port",
    default: 9120,
    usage: `port of the metrics page, ${legacyPort} beside --config; 0: none`,
  },
  config: textFlag("name of the ConfigMap; if given, the program runs as v0.9.5", {
    fallback: "config",
  }),
  ...clusterFlags,
  "ml-secret-name": textFlag("gossip secret to create if absent; empty: none", {
    env: "METALLB_ML_SECRET_NAME",
  }),
  deployment: textFlag(
    "name of the controller's Deployment, which will own the gossip secret and the Lease",
    {
      env: "METALLB_DEPLOYMENT",
    },
  ),
  ...modernFlags,
  ...webhookFlags,
} as const satisfies FlagSpecs;

export type ControllerFlags = FlagValues<typeof controllerFlags>;

/** Reads the command line. The environment has the values of absent flags (FL-1). */
export function parseControllerFlags(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FlagResult<typeof controllerFlags> {
  const parsed = parseGoFlags("controller", controllerFlags, argv, env);
  if (!parsed.ok || !parsed.given.has("config") || parsed.given.has("port")) return parsed;
  return { ...parsed, values: { ...parsed.values, port: legacyPort } };
}

const webhookModes = ["enabled", "disabled", "onlywebhook"];

/** Describes the first value that is well-formed but not allowed. The program then ends with status 1 (FL-2). */
export function findBadControllerFlag(flags: ControllerFlags): string | undefined {
  const tls = parseTlsFlags(flags);
  if (!tls.ok) return tls.error;
  const mode = flags["webhook-mode"];
  if (!webhookModes.includes(mode)) {
    return `--webhook-mode=${mode}: it must be one of ${webhookModes.join(", ")}`;
  }
  return undefined;
}
