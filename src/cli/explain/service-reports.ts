/** Reads what speakers have reported about a Service in the API: the results of wire checks, and moves of its addresses. */
import {
  type Condition,
  isOwnEvent,
  type KubeEvent,
  type KubeObject,
  type ServiceL2Status,
  resourceOf,
} from "../../model/kube/index.ts";
import { readStoredHistory } from "../../platform/history/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { timestampMs } from "../../platform/process/index.ts";
import { withCluster, type ClusterPlace } from "../cluster/read-cluster.ts";
import {
  addressHistory,
  mayOwnAddresses,
  type NodeStates,
  nodeStateText,
  type PastMove,
} from "../../inspect/plan/index.ts";

/** One report, the newest first. */
interface WireNews {
  readonly at: string;
  readonly reason: string;
  readonly message: string;
}

export interface ReportedChecks {
  /**
   * The conditions `Announced`, `Seen`, `Reached` and `Conflict` of the owner. There are none if MetalLB's definitions are
   * installed, which drop them.
   */
  readonly conditions: readonly Condition[];
  readonly events: readonly WireNews[];
  /** Nodes that have left a status object and announce nothing any more. Their conditions are left out. */
  readonly formerOwners?: readonly { readonly node: string; readonly reason: string }[];
}

/** Why nothing is known, such as a missing right. */
interface Unknown {
  readonly unknown: string;
}

export type WireAnswer = ReportedChecks | Unknown;
/** The newest move first. */
export type MovesAnswer = { readonly moves: readonly PastMove[] } | Unknown;

const reasons = [
  "AddressConflict",
  "AddressConflictOver",
  "AddressNotSeen",
  "AddressSeen",
  "PortNotReached",
  "PortReached",
  "PortRestricted",
  "NotBalanced",
  // The address was probed before the Service got it (metallb-ts/probe).
  "AddressInUse",
];
const order = ["Announced", "Seen", "Reached", "Conflict"];
const maxEvents = 10;
/** Covers the last hour, unless the API server is configured to keep events longer. */
const maxRead = 500;

export function readWire(
  service: KubeObject,
  stateOf: NodeStates,
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<WireAnswer> {
  return orUnknown(place, env, async (client) => {
    const statuses = await statusesOf(client, service, place.namespace);
    const isCurrent = (status: ServiceL2Status): boolean =>
      mayOwnAddresses(stateOf(nodeOf(status)));
    const conditions = statuses
      .filter(isCurrent)
      .flatMap(({ status }) => status?.conditions ?? [])
      .filter(({ type }) => order.includes(type))
      .sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type));
    const formerOwners = statuses
      .filter((status) => !isCurrent(status))
      .map((status) => ({ node: nodeOf(status), reason: nodeStateText(stateOf(nodeOf(status))) }));
    const events = newsIn(await eventsAbout(client, service), service);
    return { conditions, events, ...(formerOwners.length > 0 && { formerOwners }) };
  });
}

export function readMoves(
  service: KubeObject,
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<MovesAnswer> {
  return orUnknown(place, env, async (client) => {
    const ofService = await eventsAbout(client, service);
    // Nodes have no namespace, so their events are in this one.
    const ofNodes = await eventsIn(
      client,
      "default",
      "involvedObject.kind=Node,reason=AddressesMoved",
    );
    // An application team may read its events, and not the namespace of MetalLB.
    const history = await readStoredHistory(client, place.namespace).catch((error: unknown) => {
      if (!hasStatus(error, 403)) throw error;
    });
    const stored = (history?.entries ?? []).map((one) => ({
      ...one,
      at: new Date(one.atMs).toISOString(),
    }));
    return { moves: addressHistory(service, { ofService, ofNodes, stored, msOf: timestampMs }) };
  });
}

/** Throws `UnreadableError` if the cluster cannot be found. If the user may not read some objects, the result says so. */
function orUnknown<T>(
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
  read: (client: KubeClient) => Promise<T>,
): Promise<T | Unknown> {
  return withCluster(place, env, (client) =>
    read(client).catch((error: unknown) => {
      if (error instanceof KubeApiError) return { unknown: error.message };
      throw error;
    }),
  );
}

function nodeOf({ metadata, status }: ServiceL2Status): string {
  return status?.node ?? metadata.labels?.["metallb.io/node"] ?? "";
}

/** Empty if the cluster does not have this kind, as with MetalLB before v0.13. */
async function statusesOf(
  client: KubeClient,
  { metadata }: KubeObject,
  namespace: string,
): Promise<ServiceL2Status[]> {
  const ref = resourceOf("ServiceL2Status", namespace);
  const { namespace: of = "default", name } = metadata;
  const labelSelector = `metallb.io/service-name=${name},metallb.io/service-namespace=${of}`;
  try {
    return (await client.list<ServiceL2Status>(ref, { labelSelector })).items;
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    throw error;
  }
}

/** Earlier Services of this name may have left more events than are read. */
function eventsAbout(client: KubeClient, { metadata }: KubeObject): Promise<KubeEvent[]> {
  const { namespace = "default", name, uid } = metadata;
  const fields = ["kind=Service", `name=${name}`, ...(uid ? [`uid=${uid}`] : [])];
  return eventsIn(client, namespace, fields.map((field) => `involvedObject.${field}`).join());
}

async function eventsIn(
  client: KubeClient,
  namespace: string,
  fieldSelector: string,
): Promise<KubeEvent[]> {
  const ref = resourceOf("Event", namespace);
  const { items } = await client.list<KubeEvent>(ref, { fieldSelector, limit: maxRead });
  return items.filter(isOwnEvent);
}

function newsIn(events: readonly KubeEvent[], { metadata: { uid } }: KubeObject): WireNews[] {
  return events
    .filter((one) => reasons.includes(one.reason) && (!uid || one.involvedObject.uid === uid))
    .map(({ lastTimestamp, reason, message }) => ({ at: lastTimestamp, reason, message }))
    .sort((a, b) => timestampMs(b.at) - timestampMs(a.at))
    .slice(0, maxEvents);
}
