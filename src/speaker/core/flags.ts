/** The speaker's command line: v0.9.5's flags, those to run outside a pod, and v0.16's (LC-40, LC-41, INS-3). */

import { durationFix, goDuration, parseDuration } from "../../base/index.ts";
import { clusterFlags } from "../../platform/kube/index.ts";
import {
  type FlagResult,
  type FlagSpecs,
  type FlagValues,
  modernFlags,
  parseGoFlags,
  parseTlsFlags,
  switchFlag,
  textFlag,
} from "../../platform/process/index.ts";
import { responderChoices } from "../layer2/layer2-responder.ts";

/** The speaker's own flags of v0.16 that have no effect with a ConfigMap. */
export const modernSpeakerFlags = {
  "ml-secret-key-path": textFlag("folder with the gossip secret in file secretkey", {
    env: "METALLB_ML_SECRET_KEY_PATH",
  }),
  "ml-wan-config": switchFlag("gossip timers for wide area networks"),
  "ignore-exclude-lb": switchFlag("announce from nodes excluded by label too"),
  "frrk8s-namespace": textFlag("namespace of frr-k8s", { env: "FRRK8S_NAMESPACE" }),
  "frrk8s-secret-passthrough": switchFlag("hand secret references to frr-k8s"),
  "bgp-debounce-timeout": {
    kind: "int",
    default: 3000,
    usage: "milliseconds between two changes that FRR or frr-k8s gets",
    env: "METALLB_BGP_DEBOUNCE_TIMEOUT",
  },
} as const satisfies FlagSpecs;

export const speakerFlags = {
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
  "ml-bindaddr": textFlag("address for gossip between speakers", {
    env: "METALLB_ML_BIND_ADDR",
  }),
  "ml-bindport": textFlag("port for gossip between speakers, 7946 if empty", {
    env: "METALLB_ML_BIND_PORT",
  }),
  "ml-labels": textFlag("labels of the speaker pods, to find gossip peers", {
    env: "METALLB_ML_LABELS",
  }),
  "ml-namespace": textFlag("namespace of the speaker pods", { env: "METALLB_ML_NAMESPACE" }),
  "ml-secret-key": textFlag("secret that encrypts gossip", { env: "METALLB_ML_SECRET_KEY" }),
  "ml-extra-key": textFlag("a second secret that gossip accepts, while the key is changed", {
    env: "METALLB_ML_EXTRA_KEY",
  }),
  "remote-pages": {
    kind: "bool",
    default: false,
    usage: "with --config: show /members, /status and /wire to other hosts too, without a login",
    env: "METALLB_REMOTE_PAGES",
  },
  "fast-failover": {
    kind: "bool",
    default: true,
    usage: "find dead metallb-ts speakers in under a second; false: gossip's own timers",
    env: "METALLB_FAST_FAILOVER",
  },
  "failover-time": textFlag(
    "how long a node or its link must be silent before its addresses move; 500ms to 1m",
    { fallback: "500ms", env: "METALLB_FAILOVER_TIME" },
  ),
  "restart-grace": textFlag(
    "how long a node that answers keeps its addresses without its speaker; up to 1h, and 0s: as MetalLB",
    { fallback: "2m", env: "METALLB_RESTART_GRACE" },
  ),
  "layer2-link-handover": {
    kind: "bool",
    default: true,
    usage:
      "another node takes an address over while the owner's interfaces are down; false: as MetalLB",
    env: "METALLB_LAYER2_LINK_HANDOVER",
  },
  "layer2-responder": textFlag(
    "what answers ARP and NDP: kernel (eBPF, with packet sockets for the rest), packet (sockets alone), auto (the kernel if possible)",
    { fallback: "auto", env: "METALLB_LAYER2_RESPONDER" },
  ),
  "wire-check": {
    kind: "bool",
    default: true,
    usage:
      "check addresses that other nodes announce, and look for other machines that use this node's",
    env: "METALLB_WIRE_CHECK",
  },
  "port-check": {
    kind: "bool",
    default: true,
    usage: "connect to the TCP ports of addresses that other nodes announce; needs --wire-check",
    env: "METALLB_PORT_CHECK",
  },
  "node-failover": {
    kind: "bool",
    default: false,
    usage: "take the pods of a dead node out of all Services at once; needs more rights",
    env: "METALLB_NODE_FAILOVER",
  },
  ...clusterFlags,
  ...modernFlags,
  ...modernSpeakerFlags,
} as const satisfies FlagSpecs;

export type SpeakerFlags = FlagValues<typeof speakerFlags>;

/** Reads the command line. Environment variables replace absent flags (FL-1). */
export function parseSpeakerFlags(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FlagResult<typeof speakerFlags> {
  const parsed = parseGoFlags("speaker", speakerFlags, argv, env);
  // Without --config the process has the interface of v0.16 (INS-36), including the port of its metrics.
  const isModern = parsed.ok && !parsed.given.has("config") && !parsed.given.has("port");
  return isModern ? { ...parsed, values: { ...parsed.values, port: modernPort } } : parsed;
}

const modernPort = 9120;

/** BGP-1: a variable that is set but empty is not one of these values. */
const bgpTypes = ["native", "frr", "frr-k8s"];

const durationRangesMs = {
  "failover-time": [500, 60_000],
  "restart-grace": [0, 3_600_000],
} as const;

/** In milliseconds. Throws if the value is no duration or out of range. */
export function durationOf(flags: SpeakerFlags, name: keyof typeof durationRangesMs): number {
  const text = flags[name];
  const given = `--${name}=${text} (${speakerFlags[name].env})`;
  const nanoseconds = parseDuration(text);
  if (nanoseconds === undefined) throw new Error(`${given} is no duration: ${durationFix(text)}`);
  const [ms, [min, max]] = [Number(nanoseconds) / 1e6, durationRangesMs[name]];
  if (ms >= min && ms <= max) return ms;
  throw new Error(
    `${given}: it must be from ${goDuration(min / 1000)} to ${goDuration(max / 1000)}`,
  );
}

/** The first value with which the speaker must not start, as a sentence (FL-2: exit 1). */
export function findBadSpeakerFlag(flags: SpeakerFlags, bgpType: string): string | undefined {
  if (flags["node-name"] === "") {
    return "the node's name is unknown: set METALLB_NODE_NAME (from spec.nodeName) or --node-name";
  }
  if (!bgpTypes.includes(bgpType)) {
    return `METALLB_BGP_TYPE="${bgpType}": it must be one of ${bgpTypes.join(", ")}, or not set`;
  }
  const responder = flags["layer2-responder"];
  if (!responderChoices.includes(responder)) {
    return `--layer2-responder=${responder}: it must be one of ${responderChoices.join(", ")}`;
  }
  const debounceMs = flags["bgp-debounce-timeout"];
  if (debounceMs <= 0) {
    return `--bgp-debounce-timeout=${debounceMs}: it must be a positive number of milliseconds`;
  }
  if (flags["frrk8s-secret-passthrough"]) {
    const needs = "--frrk8s-secret-passthrough: it needs";
    if (bgpType !== "frr-k8s") return `${needs} METALLB_BGP_TYPE=frr-k8s, not "${bgpType}"`;
    if (flags["frrk8s-namespace"] === "") return `${needs} --frrk8s-namespace`;
  }
  const tls = parseTlsFlags(flags);
  return tls.ok ? undefined : tls.error;
}
