/** What controller and speaker have in common: they watch the configuration, report its state, and serve metrics. */
export { ConfigWatch, type ConfigWatchOptions } from "./config-watch.ts";
export {
  ConfigurationStateWriter,
  type ConfigurationStateOptions,
} from "./configuration-state-writer.ts";
export { ApiFailures } from "./api-failures.ts";
export { type ClientMetrics, clientMetrics } from "./metrics.ts";
export { ObjectKeeper } from "./object-keeper.ts";
export { openHttpServers } from "./http-servers.ts";
export { asDhcpReply, asDhcpRequest, dhcpPath, type DhcpReply } from "./dhcp-exchange.ts";
export {
  asProbeRequest,
  maxProbeAddresses,
  openReply,
  openRequest,
  probeKey,
  probePath,
  invalidProofText,
  type ProbeReply,
  type ProbeRequest,
  type RequestReader,
  sealReply,
  sealRequest,
  type SpeakerAnswer,
  unsealReply,
} from "./probe-exchange.ts";
export { findServed } from "./discovery.ts";
export { type Availability, OptionalInformer } from "./optional-informer.ts";
export { readOwnPod } from "./own-pod.ts";
export { retryWhileUnready } from "./retry-while-unready.ts";
export { type PostEndpoints, serveSecureMetrics } from "./secure-metrics.ts";
