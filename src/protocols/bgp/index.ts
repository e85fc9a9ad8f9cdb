/** BGP from one node: sessions as state machines, and the messages that they exchange. */
export { capabilityWords } from "./capabilities.ts";
export { MessageReader, notice, type Notice } from "./message.ts";
export { shutdownData } from "./notice-text.ts";
export { type PrefixKey, prefixKey } from "./prefix-set.ts";
export { RouteChanges, type RouteSource, RouteTable } from "./route-table.ts";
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
export { decodeUpdate, hasSameAttributes, type Route } from "./update-message.ts";
