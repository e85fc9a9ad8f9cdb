/** The flags that plan and explain share: how MetalLB runs, and how to reach the cluster. */
import { bgpTypes } from "./plan-input.ts";
import { readRing } from "../cluster/read-ring.ts";

export const planFlags = {
  mode: {
    type: "string",
    choices: bgpTypes,
    help: "METALLB_BGP_TYPE of the speakers; default: that of their DaemonSet, else native",
  },
  namespace: {
    type: "string",
    short: "n",
    value: "NAMESPACE",
    help: "namespace of MetalLB; default: the one in which its speakers run",
  },
  "lb-class": { type: "string", value: "CLASS", help: "--lb-class of the programs" },
  ring: {
    type: "string",
    value: "FILE|URL",
    help: "output of metallb members -o json, or the URL of that page: the living speakers and their interfaces",
  },
  "ignore-exclude-lb": { type: "boolean", help: "--ignore-exclude-lb of the speakers" },
} as const;

export const kubeconfigFlags = {
  kubeconfig: {
    type: "string",
    value: "FILE",
    help: "default: $KUBECONFIG or ~/.kube/config",
  },
  context: { type: "string", value: "NAME", help: "context of the kubeconfig" },
} as const;

interface GivenFlags {
  readonly mode: string | undefined;
  readonly namespace: string | undefined;
  readonly "metallb-namespace"?: string | undefined;
  readonly ring: string | undefined;
  readonly "lb-class": string | undefined;
  readonly "ignore-exclude-lb": boolean;
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
}

/** Converts the flags to settings for reading and planning. Throws `UnreadableError`. */
export async function planOptions(given: GivenFlags, env: NodeJS.ProcessEnv) {
  const { mode, namespace, kubeconfig, context, ...flags } = given;
  // If both flags are given, --namespace is that of the Service.
  const own = "metallb-namespace" in flags ? flags["metallb-namespace"] : namespace;
  const speakers = { kubeconfig, context, namespace: own };
  return {
    bgpType: bgpTypes.find((known) => known === mode),
    namespace: namespace ?? "metallb-system",
    loadBalancerClass: flags["lb-class"] ?? "",
    ignoresExcludeLabel: flags["ignore-exclude-lb"],
    ring: await readRing(flags.ring, speakers, env),
    kubeconfig,
    context,
  };
}
