/**
 * Reads the results of the speakers' wire checks for a Service from conditions of its status objects and from events.
 */
import type { Condition, KubeEvent, KubeObject, ServiceL2Status } from "../../model/kube/index.ts";
import { hasStatus, KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { timestampMs } from "../../platform/process/index.ts";
import { withCluster, type ClusterPlace } from "../cluster/read-cluster.ts";

/** One report, the newest first. */
interface WireNews {
  readonly at: string;
  readonly reason: string;
  readonly message: string;
}

export interface WireView {
  /**
   * The conditions `Announced`, `Seen`, `Reached` and `Conflict` of the owner. There are none if MetalLB's definitions are
   * installed, which drop them.
   */
  readonly conditions: readonly Condition[];
  readonly events: readonly WireNews[];
}

export type WireAnswer = WireView | { readonly unknown: string };

const reasons = [
  "AddressConflict",
  "AddressConflictOver",
  "AddressNotSeen",
  "AddressSeen",
  "PortNotReached",
  "PortReached",
  "PortRestricted",
  // The address was probed before the Service got it (metallb-ts/probe).
  "AddressInUse",
];
const order = ["Announced", "Seen", "Reached", "Conflict"];
const maxEvents = 10;
const maxRead = 500;

/**
 * Throws `UnreadableError` if the cluster cannot be found. If the user may not read some objects, the result says so.
 */
export function readWire(
  service: KubeObject,
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<WireAnswer> {
  return withCluster(place, env, async (client) => {
    try {
      const conditions = await conditionsOf(client, service, place.namespace);
      return { conditions, events: await eventsAbout(client, service) };
    } catch (error) {
      if (error instanceof KubeApiError) return { unknown: error.message };
      throw error;
    }
  });
}

/** Empty if the cluster does not have this kind, as with MetalLB before v0.13. */
async function conditionsOf(
  client: KubeClient,
  { metadata }: KubeObject,
  namespace: string,
): Promise<Condition[]> {
  const ref = { group: "metallb.io", version: "v1beta1", plural: "servicel2statuses", namespace };
  const { namespace: of = "default", name } = metadata;
  const labelSelector = `metallb.io/service-name=${name},metallb.io/service-namespace=${of}`;
  try {
    const { items } = await client.list<ServiceL2Status>(ref, { labelSelector });
    const conditions = items.flatMap(({ status }) => status?.conditions ?? []);
    return conditions
      .filter(({ type }) => order.includes(type))
      .sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type));
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    throw error;
  }
}

async function eventsAbout(client: KubeClient, { metadata }: KubeObject): Promise<WireNews[]> {
  const { namespace = "default", name, uid } = metadata;
  const ref = { group: "", version: "v1", plural: "events", namespace };
  const fieldSelector = `involvedObject.kind=Service,involvedObject.name=${name}`;
  const { items } = await client.list<KubeEvent>(ref, { fieldSelector, limit: maxRead });
  return items
    .filter((one) => reasons.includes(one.reason) && (!uid || one.involvedObject.uid === uid))
    .map(({ lastTimestamp, reason, message }) => ({ at: lastTimestamp, reason, message }))
    .sort((a, b) => timestampMs(b.at) - timestampMs(a.at))
    .slice(0, maxEvents);
}
