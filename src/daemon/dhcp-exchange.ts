/** The messages by which the controller has a speaker send one DHCP message. They are sealed as those of address probes. */
import { isIPv4 } from "node:net";
import { isRecord } from "../base/index.ts";
import type { DhcpRequest, ServerReply } from "../protocols/dhcp/index.ts";
import { parseMac } from "../protocols/ip/index.ts";

/** The path on a speaker's metrics server. */
export const dhcpPath = "/dhcp";
const maxWaitMs = 15_000;

/** `why` the speaker sent nothing. `isBusy`: it would a moment later. */
export type DhcpReply =
  | { readonly replies: readonly ServerReply[] }
  | { readonly why: string; readonly isBusy?: true };

/** Checks a request, which may be from a controller of another version. */
export function asDhcpRequest(body: Record<string, unknown>): DhcpRequest | undefined {
  const { message, waitMs, awaited = "0.0.0.0" } = body;
  const isInTime = typeof waitMs === "number" && waitMs <= maxWaitMs;
  const isRight = isInTime && isAddress(awaited) && isRecord(message) && isClientMessage(message);
  return isRight ? (body as unknown as DhcpRequest) : undefined;
}

function isClientMessage(message: Record<string, unknown>): boolean {
  const { type, xid, mac, hostName, address, server = "0.0.0.0" } = message;
  return (
    (type === "discover" || type === "request" || type === "release") &&
    typeof xid === "number" &&
    typeof hostName === "string" &&
    typeof mac === "string" &&
    parseMac(mac) !== undefined &&
    [address, server].every(isAddress)
  );
}

/** The same for a reply. Answers of servers that cannot be read are left out. */
export function asDhcpReply(body: unknown): DhcpReply | undefined {
  const { replies, why, isBusy } = isRecord(body) ? body : {};
  if (typeof why === "string") return { why, ...(isBusy === true && { isBusy }) };
  return Array.isArray(replies)
    ? { replies: (replies as unknown[]).filter(isServerReply) }
    : undefined;
}

function isServerReply(reply: unknown): reply is ServerReply {
  const { type, server, address, seconds, text } = isRecord(reply) ? reply : {};
  if (!isAddress(server)) return false;
  if (type === "nak" || type === "malformed") return typeof text === "string";
  return (type === "offer" || type === "ack") && isAddress(address) && typeof seconds === "number";
}

function isAddress(value: unknown): boolean {
  return typeof value === "string" && isIPv4(value);
}
