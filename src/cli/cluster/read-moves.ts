/** Reads the events of a cluster about moves of a Service's addresses. */
import type { KubeEvent, KubeObject } from "../../model/kube/index.ts";
import { addressHistory, type PastMove } from "../../inspect/plan/index.ts";
import { KubeApiError, type KubeClient } from "../../platform/kube/index.ts";
import { timestampMs } from "../../platform/process/index.ts";
import { withCluster, type ClusterPlace } from "./read-cluster.ts";

/** The moves, newest first, or the reason why they are not known. */
export type MovesAnswer = { readonly moves: readonly PastMove[] } | { readonly unknown: string };

/** The namespace of events about Nodes, which have no namespace. */
const namespaceOfNodes = "default";
/** Covers the last hour, unless the API server is configured to keep events longer. */
const maxEvents = 500;

/** Throws `UnreadableError` if the cluster cannot be found. If the user may not read events, the result says so. */
export function readMoves(
  service: KubeObject,
  place: ClusterPlace,
  env: NodeJS.ProcessEnv,
): Promise<MovesAnswer> {
  const { namespace = "default", name } = service.metadata;
  const aboutService = `involvedObject.kind=Service,involvedObject.name=${name}`;
  const aboutNodes = "involvedObject.kind=Node,reason=AddressesMoved";
  return withCluster(place, env, async (client) => {
    try {
      const ofService = await eventsIn(client, namespace, aboutService);
      const ofNodes = await eventsIn(client, namespaceOfNodes, aboutNodes);
      return { moves: addressHistory(service, { ofService, ofNodes, msOf: timestampMs }) };
    } catch (error) {
      if (error instanceof KubeApiError) return { unknown: error.message };
      throw error;
    }
  });
}

async function eventsIn(
  client: KubeClient,
  namespace: string,
  fieldSelector: string,
): Promise<KubeEvent[]> {
  const ref = { group: "", version: "v1", plural: "events", namespace };
  const { items } = await client.list<KubeEvent>(ref, { fieldSelector, limit: maxEvents });
  return items;
}
