/** One line of the history, made from an event of the controller or a speaker (HIST-1). */
import { definedOnly, textOf } from "../../base/index.ts";
import {
  type EventReason,
  isOwnEvent,
  type KubeEvent,
  type ObjectReference,
  shortenedTo,
} from "../kube/index.ts";
import {
  type AddressMove,
  maxNamedServices,
  moveAnnotation,
  failoverMs,
  parseMove,
  servicesAnnotation,
  peerOfSessionMessage,
} from "../speaker-api/index.ts";

/** The entries of one kind about one object follow one another, such as a session's down and up. */
const reasonsByKind = {
  assignment: ["IPAllocated", "ClearAssignment", "AllocationFailed", "LoadBalancerFailed"],
  move: ["AddressMoved", "AddressesMoved"],
  announcement: ["NotAnnounced", "NoEndpointOfFamily", "AddressNotSeen", "AddressSeen"],
  conflict: ["AddressConflict", "AddressConflictOver"],
  port: ["PortNotReached", "PortReached"],
  speaker: ["SpeakerDead", "SpeakerLeft", "SpeakerReturned"],
  node: ["NodeDead", "NodeReturned", "NetworkFault"],
  evacuation: ["NodeEvacuated", "NodeRestored"],
  session: ["BGPSessionDown", "BGPSessionUp"],
} as const satisfies Record<string, readonly EventReason[]>;

export type HistoryKind = keyof typeof reasonsByKind;

const kinds: ReadonlyMap<string, HistoryKind> = new Map(
  Object.entries(reasonsByKind).flatMap(([kind, reasons]) =>
    reasons.map((reason) => [reason, kind as HistoryKind] as const),
  ),
);

export interface HistoryEntry {
  /** Milliseconds since 1970, by the clock of the event's writer. */
  readonly atMs: number;
  /** `service/NAMESPACE/NAME` or `node/NAME` */
  readonly object: string;
  readonly reason: string;
  readonly isWarning: boolean;
  readonly message: string;
  /** The UID of the Service. */
  readonly uid?: string;
  /** For many addresses at once it is the first of their moves. */
  readonly move?: AddressMove;
  /** The Services of such a move that have no entry of their own, as `namespace/name`. */
  readonly services?: readonly string[];
}

const maxMessage = 1000;
const maxName = 320;

/** Undefined for a reason of a later release. */
export function historyKindOf({ reason }: Pick<HistoryEntry, "reason">): HistoryKind | undefined {
  return kinds.get(reason);
}

/**
 * None for an event that is no history. A repeated event has the time of its first and its last occurrence. Any program
 * may have written it, so nothing of it is taken on trust.
 */
export function historyEntries(event: KubeEvent, msOf: (time: string) => number): HistoryEntry[] {
  const { reason, involvedObject: about, firstTimestamp, lastTimestamp, count } = event;
  const object = objectOf(about);
  if (object === undefined || !kinds.has(reason) || !isOwnEvent(event)) return [];
  const entry = {
    object: shortenedTo(maxName, object),
    reason,
    isWarning: event.type === "Warning",
    message: shortenedTo(maxMessage, textOf(event.message)),
    ...definedOnly(detailsOf(event)),
  };
  const times = [entry.move?.at ?? firstTimestamp, ...(count > 1 ? [lastTimestamp] : [])];
  return times.map((time) => ({ atMs: msOf(time), ...entry })).filter(({ atMs }) => atMs > 0);
}

function objectOf({ kind, namespace = "default", name = "" }: ObjectReference): string | undefined {
  if (kind === "Node") return `node/${name}`;
  return kind === "Service" ? `service/${namespace}/${name}` : undefined;
}

/** Only an event on a Node may speak of other Services, as those on a Service are open to its namespace. */
function detailsOf({ involvedObject: { kind, uid }, metadata: { annotations = {} } }: KubeEvent) {
  const moveText = annotations[moveAnnotation] ?? "";
  const named = annotations[servicesAnnotation]?.split(",", maxNamedServices);
  return {
    uid: kind === "Service" ? uid?.slice(0, maxName) : undefined,
    move: moveText.length > 2 * maxMessage ? undefined : parseMove(moveText),
    services: kind === "Node" ? named?.filter((name) => name.length <= maxName) : undefined,
  };
}

/** A move counts for its Services and for both nodes. */
export function isAbout({ object, move, services = [] }: HistoryEntry, wanted: string): boolean {
  const nodes = move === undefined ? [] : [move.from, move.to];
  return (
    object === wanted ||
    nodes.some((node) => `node/${node}` === wanted) ||
    services.some((service) => `service/${service}` === wanted)
  );
}

export function gapMsOf({ move }: HistoryEntry): number | undefined {
  return move && failoverMs(move);
}

/** The name of the BGPPeer, if the entry is about a session. */
export function peerOf(entry: HistoryEntry): string | undefined {
  return historyKindOf(entry) === "session" ? peerOfSessionMessage(entry.message) : undefined;
}
