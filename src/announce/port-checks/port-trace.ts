/**
 * A trace shows where a connection without an answer ends. The speaker that checks a port asks the owner to watch the
 * packets of one check on all its interfaces, and gets a report. Both are user messages of the ring.
 */
import { tryParseJson } from "../../base/index.ts";
import { formatAddress, type IpAddress } from "../../protocols/ip/index.ts";
import { ACK, SYN, type TcpSegment } from "../../protocols/tcp/index.ts";

/** What the owner saw. Each field is absent if the packets did not get that far. */
export interface PortTrace {
  /** The interface on which the SYN arrived. */
  readonly arrivedOn?: string;
  /** The interface of the owner's route to the client. */
  readonly routeBack?: string;
  /** The value of `rp_filter` that applies to the SYN. */
  readonly rpFilter?: string;
  /** The address and port of the endpoint to which the SYN was forwarded. */
  readonly forwardedTo?: string;
  /** The interface on which the endpoint's answer arrived. */
  readonly answeredOn?: string;
  /** The interface by which the answer left for the client. */
  readonly leftBy?: string;
}

const fields = [
  "arrivedOn",
  "routeBack",
  "rpFilter",
  "forwardedTo",
  "answeredOn",
  "leftBy",
] as const;

/** The speaker on node `from`, whose own kube-proxy is healthy, could not connect from the address `source` (PORT-10). */
export interface FailedCheck {
  readonly kind: "failure";
  readonly id: number;
  readonly from: string;
  readonly source: string;
  readonly service: string;
  readonly ip: string;
  readonly port: number;
}

export type TraceMessage =
  | FailedCheck
  | { readonly kind: "request"; readonly id: number; readonly from: string; readonly ip: string }
  | { readonly kind: "report"; readonly id: number; readonly trace: PortTrace };

/** The owner watches this long. That covers the last SYN of a check, and the report arrives before the check ends. */
export const traceMs = 6000;

export interface TracedSegment {
  readonly segment: TcpSegment;
  readonly on: string;
  readonly isOutgoing: boolean;
}

/**
 * Adds a segment of a check of the address `ip`. A packet is seen on a bond or bridge and on its port. The former counts:
 * it sees arriving packets last, and leaving ones first.
 */
export function traceWith(
  trace: PortTrace,
  ip: string,
  { segment, on, isOutgoing }: TracedSegment,
): PortTrace {
  const { flags, source, destination, destinationPort } = segment;
  if ((flags & SYN) === 0) return trace;
  if ((flags & ACK) !== 0) {
    if (!isOutgoing) return { ...trace, answeredOn: on };
    return formatAddress(source) === ip ? { leftBy: on, ...trace } : trace;
  }
  if (formatAddress(destination) === ip) return isOutgoing ? trace : { ...trace, arrivedOn: on };
  return { forwardedTo: addressWithPort(destination, destinationPort), ...trace };
}

export function addressWithPort(ip: IpAddress, port: number): string {
  return ip.family === 4 ? `${formatAddress(ip)}:${port}` : `[${formatAddress(ip)}]:${port}`;
}

/** "mtp" and the version. JSON follows. */
const magic = "mtp\u0001";
/** The longest name of a node. */
const longestText = 253;

export function encodeTraceMessage(message: TraceMessage): Uint8Array {
  return new TextEncoder().encode(magic + JSON.stringify(message));
}

/** Undefined for other user messages, and for malformed ones. */
export function decodeTraceMessage(bytes: Uint8Array): TraceMessage | undefined {
  const message = fieldsOf(new TextDecoder().decode(bytes));
  const { kind, id, from, ip, trace } = message;
  if (typeof id !== "number" || id >>> 0 !== id) return undefined;
  if (kind === "request") return isText(from) && isText(ip) ? { kind, id, from, ip } : undefined;
  if (kind === "failure") return failedCheckOf(id, message);
  if (kind !== "report") return undefined;
  const given: Record<string, unknown> = Object(trace);
  const known = fields.filter((name) => isText(given[name])).map((name) => [name, given[name]]);
  return { kind, id, trace: Object.fromEntries(known) };
}

function failedCheckOf(
  id: number,
  { from, source, service, ip, port }: Record<string, unknown>,
): FailedCheck | undefined {
  if (!isText(from) || !isText(source) || !isText(ip) || typeof service !== "string")
    return undefined;
  if (typeof port !== "number" || (port & 0xffff) !== port) return undefined;
  return { kind: "failure", id, from, source, service, ip, port };
}

function fieldsOf(text: string): Record<string, unknown> {
  return text.startsWith(magic) ? Object(tryParseJson(text.slice(magic.length))) : {};
}

/** These texts become part of commands that users copy, so they may have only the characters of names and addresses. */
function isText(value: unknown): value is string {
  return typeof value === "string" && value.length <= longestText && /^[\w.:@+[\]-]+$/.test(value);
}
