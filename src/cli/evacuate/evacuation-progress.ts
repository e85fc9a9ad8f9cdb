/** Which nodes announce which Services now, as their speakers report it in the cluster. */
import { mayHaveSpeaker, mayOwnAddresses, type NodeStates } from "../../inspect/plan/index.ts";
import {
  type Condition,
  type KubeObject,
  resourceOf,
  type ResourceRef,
} from "../../model/kube/index.ts";
import { hasStatus, type KubeClient } from "../../platform/kube/index.ts";
import type { AnnouncementsResponse } from "../../model/speaker-api/index.ts";

export interface Announcements {
  /** Node -> Services, by layer 2 or BGP. */
  readonly byNode: ReadonlyMap<string, ReadonlySet<string>>;
  /** Why the layer 2 announcement of a Service cannot be relied on yet, as a sentence. Undefined: it can. */
  readonly problemOf: (service: string) => string | undefined;
}

interface StatusObject extends KubeObject {
  readonly status?: { readonly node?: string; readonly conditions?: readonly Condition[] };
}

const notAnnounced = (service: string): string => `no node announces ${service} yet`;
const notSeen = (service: string): string => `no speaker has seen the new owner of ${service} yet`;

/** From the responses of the speakers. */
export function announcementsIn(responses: readonly AnnouncementsResponse[]): Announcements {
  const byNode = new Map(responses.map(({ self, services }) => [self, new Set(services)]));
  const announced = new Set(responses.flatMap(({ services }) => services));
  // A speaker that has not noticed the move yet still has its result about the old owner.
  const current = responses
    .flatMap(({ checks = [] }) => checks)
    .filter(({ service, owner }) => byNode.get(owner)?.has(service));
  const checked = new Map(current.map((check) => [check.service, check]));
  const areChecked = responses.every(({ checks }) => checks !== undefined);
  return {
    byNode,
    problemOf: (service) => {
      if (!announced.has(service)) return notAnnounced(service);
      const check = checked.get(service);
      if (check === undefined) return areChecked ? notSeen(service) : undefined;
      return check.problem && `${service}: ${check.problem}`;
    },
  };
}

/** From the status objects, without those that a speaker has left behind. */
export async function readAnnouncements(
  client: Pick<KubeClient, "list">,
  namespace: string,
  stateOf: NodeStates,
): Promise<Announcements> {
  const [allLayer2, allBgp] = await Promise.all([
    listAll(client, resourceOf("ServiceL2Status", namespace)),
    listAll(client, resourceOf("ServiceBGPStatus", namespace)),
  ]);
  const layer2 = allLayer2.filter((status) => mayOwnAddresses(stateOf(placeOf(status).node)));
  const bgp = allBgp.filter((status) => mayHaveSpeaker(stateOf(placeOf(status).node)));
  const byNode = Map.groupBy([...layer2, ...bgp].map(placeOf), ({ node }) => node);
  const owners = new Map(layer2.map((object) => [placeOf(object).service, object]));
  return {
    byNode: new Map(
      [...byNode].map(([node, places]) => [node, new Set(places.map(({ service }) => service))]),
    ),
    problemOf: (service) => {
      const owner = owners.get(service);
      if (owner === undefined) return notAnnounced(service);
      // Other speakers check a new owner within seconds. Where none can, the status is Unknown. Without `Announced`, as with
      // a MetalLB speaker or MetalLB's definitions, no result may ever come.
      const conditions = owner.status?.conditions ?? [];
      const seen = conditions.find(({ type }) => type === "Seen");
      if (seen === undefined && conditions.length > 0) return notSeen(service);
      return seen?.status === "False" ? `${service}: ${seen.message}` : undefined;
    },
  };
}

/** MetalLB before v0.14 has no such objects. */
async function listAll(
  client: Pick<KubeClient, "list">,
  ref: ResourceRef,
): Promise<StatusObject[]> {
  try {
    const { items } = await client.list<StatusObject>(ref);
    return items;
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    throw error;
  }
}

function placeOf({ metadata, status }: StatusObject): { node: string; service: string } {
  const labels = metadata.labels ?? {};
  const node = status?.node ?? labels["metallb.io/node"] ?? "";
  const service = `${labels["metallb.io/service-namespace"]}/${labels["metallb.io/service-name"]}`;
  return { node, service };
}
