/** The client of the Kubernetes API: credentials, requests, watches and events. */
export { clusterFlags, openCluster } from "./cluster-flags.ts";
export { EventRecorder, referenceTo } from "./event-recorder.ts";
export { Informer, type InformerOptions } from "./informer.ts";
export { hasStatus, KubeApiError } from "./kube-api-error.ts";
export {
  KubeClient,
  resourcePath,
  type DeleteOptions,
  type ListOptions,
  type ListResult,
  type PatchOptions,
  type ResourceRef,
  type Selectors,
  type WatchOptions,
} from "./kube-client.ts";
export {
  KubeConfigError,
  loadKubeConnection,
  type KubeConfigSource,
  type KubeConnection,
} from "./kube-config.ts";
export { chooseContext } from "./kubeconfig-files.ts";
