/** The address of the API servers belongs on a node that runs a ready one: then it needs no other node (CP-4). */
import type { Generation } from "../../model/config/index.ts";
import { serverCauses } from "../../model/features/index.ts";
import type { ElectionSubject, ServiceObjection } from "./election-outcome.ts";
import type { Electorate, NodeObjection } from "./electorate.ts";
import { isShared } from "./layer2-advertisements.ts";
import { type ServiceEndpoint, servingNodes } from "./service-endpoints.ts";

type Subject = Pick<ElectionSubject, "service" | "endpoints">;

const none: readonly never[] = [];

/** None for a Service that may share its address, as all sharers must elect the same owner. */
function apiServersOf({ service, endpoints }: Subject): readonly ServiceEndpoint[] {
  if (!endpoints.some(({ isApiServer }) => isApiServer) || isShared(service)) return none;
  return endpoints.filter(({ isApiServer }) => isApiServer);
}

/** The nodes with a ready API server. Empty for all other Services. */
export function apiServerNodes(subject: Subject): readonly string[] {
  const servers = apiServersOf(subject);
  return servers.length === 0 ? none : [...servingNodes(servers)];
}

/** What speaks against a node, where the exclude label does not count for one with an API server. */
export function objectionToNode(
  electorate: Electorate,
  subject: Subject,
  { node, generation }: { readonly node: string; readonly generation: Generation },
): NodeObjection | ServiceObjection | undefined {
  const own = apiServersOf(subject).find(({ nodeName }) => nodeName === node);
  const objection = electorate.objection(node, generation, own !== undefined);
  if (objection !== undefined || own?.canServe !== false) return objection;
  return {
    because: "endpoints",
    detail: `its API server ${serverCauses[own.leftOut ?? "unready"].says}`,
  };
}
