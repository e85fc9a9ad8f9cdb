/** HTTP servers and clients, with limits for clients that are not authenticated. */
export { FairTurns, TurnRefused } from "./fair-turns.ts";
export { fetchText, requestText } from "./fetch-text.ts";
export {
  asJson,
  healthPage,
  type PlainPages,
  serveHealth,
  serveMetrics,
  servePlain,
  type HttpServer,
  type JsonEndpoints,
  type Unreadiness,
} from "./http-server.ts";
export {
  RequestRefused,
  serveHttps,
  type HttpsAnswer,
  type HttpsRequest,
  type HttpsServer,
} from "./https-server.ts";
export { http, https } from "./node-http.ts";
export { OpenConnections } from "./open-connections.ts";
export { type PostAnswer, TlsPoster } from "./post-text.ts";
export { serveProfiles } from "./profiler.ts";
