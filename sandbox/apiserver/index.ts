/** The embedded Kubernetes API server, based on SQLite and for development only (docs/reference/embedded-server.md). */
export {
  openApiServer,
  startApiServer,
  type ApiServerOptions,
  type RunningApiServer,
} from "./start.ts";
