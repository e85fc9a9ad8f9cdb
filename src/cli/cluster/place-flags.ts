/** The flags of every verb that reads a cluster. */

export const kubeconfigFlags = {
  kubeconfig: {
    type: "string",
    value: "FILE",
    help: "default: $KUBECONFIG or ~/.kube/config",
  },
  context: { type: "string", value: "NAME", help: "context of the kubeconfig" },
} as const;

export const placeFlags = {
  namespace: {
    type: "string",
    short: "n",
    value: "NAMESPACE",
    help: "namespace of MetalLB; default: the one in which its speakers run",
  },
  ...kubeconfigFlags,
} as const;
