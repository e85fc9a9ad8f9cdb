/** BGP from one node: sessions as state machines, and the messages that they exchange. */
export type { RouteTable } from "./advertised-routes.ts";
export { capabilityWords } from "./capabilities.ts";
export { MessageReader, notice, type Notice } from "./message.ts";
export { shutdownData } from "./notice-text.ts";
export { Session } from "./session.ts";
export type {
  LocalEnd,
  SessionCommand,
  SessionCounts,
  SessionOptions,
  SessionSettings,
  SessionStatus,
  SessionTimer,
} from "./session-messages.ts";
export { decodeUpdate, type Route } from "./update-message.ts";
