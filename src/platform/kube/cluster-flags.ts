/** The flags for the cluster and the namespace of a program, and the client that they describe. */

import { type FlagSpecs, type FlagValues, textFlag } from "../process/index.ts";
import { KubeClient } from "./kube-client.ts";

/** Flags that v0.9.5 does not have, for running outside a pod (LC-41). */
export const clusterFlags = {
  kubeconfig: textFlag("kubeconfig file, to run outside a pod"),
  namespace: textFlag("namespace of the configuration; default: that of the pod", {
    env: "METALLB_NAMESPACE",
  }),
  "config-ns": textFlag("old name of --namespace"),
} as const satisfies FlagSpecs;

/**
 * A client, and the namespace of the configuration. Throws `KubeConfigError`, or an `Error` if the namespace is not
 * known.
 */
export function openCluster(
  flags: FlagValues<typeof clusterFlags>,
  env: Readonly<Record<string, string | undefined>>,
  program: "controller" | "speaker",
): { client: KubeClient; namespace: string } {
  const client = KubeClient.fromEnvironment({ kubeconfig: flags.kubeconfig, env }, program);
  const namespace = flags.namespace || flags["config-ns"] || client.connection.namespace;
  if (namespace === undefined) {
    throw new Error("the namespace of the configuration is unknown: give --namespace");
  }
  return { client, namespace };
}
