/** The client of the Kubernetes API: credentials, requests, watches and events. */
export { clusterFlags, openCluster } from "./cluster-flags.ts";
export { EventRecorder, referenceTo } from "./event-recorder.ts";
export { type UntilAllowed, whenAllowed } from "./http-call.ts";
export { Informer, type InformerOptions } from "./informer.ts";
export { hasStatus, KubeApiError } from "./kube-api-error.ts";
export {
  KubeClient,
  resourcePath,
  type ListOptions,
  type ReadinessAnswer,
  type ResourceRef,
  type Selectors,
} from "./kube-client.ts";
export { KubeConfigError, loadKubeConnection } from "./kube-config.ts";
export { chooseContext } from "./kubeconfig-files.ts";
