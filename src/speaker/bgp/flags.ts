/** The flags of FRR and frr-k8s, which all came with v0.16. */
import { type FlagSpecs, switchFlag, textFlag } from "../../platform/process/index.ts";
import type { SpeakerEnvironment, SpeakerSetup } from "../core/feature.ts";

export const bgpFlags = {
  "frrk8s-namespace": textFlag("namespace of frr-k8s", { env: "FRRK8S_NAMESPACE" }),
  "frrk8s-secret-passthrough": switchFlag("hand secret references to frr-k8s"),
  "bgp-debounce-timeout": {
    kind: "int",
    default: 3000,
    usage: "milliseconds between two changes that FRR or frr-k8s gets",
    env: "METALLB_BGP_DEBOUNCE_TIMEOUT",
  },
} as const satisfies FlagSpecs;

/** BGP-1: a variable that is set but empty is not one of these values. */
const bgpTypes = ["native", "frr", "frr-k8s"];

/** The implementation that has the sessions. It also sets the limits of a configuration. */
export function bgpTypeOf(env: SpeakerEnvironment): string {
  return env["METALLB_BGP_TYPE"] ?? "native";
}

export function findBadBgpFlag(
  flags: SpeakerSetup<typeof bgpFlags>["flags"],
  env: SpeakerEnvironment,
): string | undefined {
  const bgpType = bgpTypeOf(env);
  if (!bgpTypes.includes(bgpType)) {
    return `METALLB_BGP_TYPE="${bgpType}": it must be one of ${bgpTypes.join(", ")}, or not set`;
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
  return undefined;
}
