/** The part of `metallb status` about the address of the control plane (CP-33). */
import {
  type ControlPlaneAnswer,
  type controlPlaneFaults,
  type ControlPlaneSight,
  memberState,
  ownerText,
} from "../../inspect/doctor/index.ts";
import { type KubePod, type Node, printable } from "../../model/kube/index.ts";
import { askControlPlane, askOwnPod } from "../cluster/ask-control-plane.ts";
import {
  type ClusterPlace,
  listControlPlanePods,
  listKind,
  withCluster,
} from "../cluster/read-cluster.ts";
import { textTable } from "../terminal/text-table.ts";
import { UnreadableError } from "../terminal/verb-program.ts";

/** Without a place it asks the pod of this machine. `chosen`: only the pods of these nodes, if there are any. */
export async function readControlPlane(
  place: ClusterPlace | undefined,
  chosen: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<readonly ControlPlaneAnswer[]> {
  if (place === undefined) return askOwnPod();
  const all = await orNone(
    withCluster(place, env, (client) => listControlPlanePods(client, place)),
  );
  const controlPlanePods = all.filter(
    ({ spec }: KubePod) => chosen.length === 0 || chosen.includes(spec?.nodeName ?? ""),
  );
  if (controlPlanePods.length === 0) return [];
  const listed = await orNone(
    withCluster(place, env, (client) => listKind<Node>(client, "Node", place)),
  );
  const nodes = new Map(listed.map((node) => [node.metadata.name, node]));
  return askControlPlane({ controlPlanePods, nodes }, { place, env });
}

/** The speakers are shown also if these lists fail (ST-63). */
function orNone<T>(list: Promise<readonly T[]>): Promise<readonly T[]> {
  return list.catch((error: unknown) => {
    if (error instanceof UnreadableError) return [];
    throw error;
  });
}

export function controlPlaneText(
  sight: ControlPlaneSight,
  faults: ReturnType<typeof controlPlaneFaults>,
): string {
  const rows = sight.members.map((member) => [
    member.node,
    sight.owners?.includes(member.node) ? "owner" : "-",
    memberState(member) + (member.error === null ? "" : ` (not asked: ${member.error})`),
  ]);
  const lines = [
    `control plane: ${ownerText(sight)}`,
    ...textTable([["NODE", "ROLE", "STATE"], ...rows]).map((line) => `  ${line}`),
    ...faults.flatMap(({ object, message, evidence, fix }) => [
      `  ${object}: ${message}`,
      `    found: ${evidence}`,
      `    fix: ${fix}`,
    ]),
  ];
  return `${lines.map(printable).join("\n")}\n`;
}
