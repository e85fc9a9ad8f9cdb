/** The address of the control plane in the live views (CP-34). */
import { printable } from "../../model/kube/index.ts";
import {
  type ControlPlaneAnswer,
  controlPlaneFaults,
  controlPlaneLine,
  memberState,
  ownerText,
  seeControlPlane,
} from "../doctor/index.ts";
import type { ControlPlaneRow, Health } from "./overview.ts";

export function controlPlaneRow(
  answers: readonly ControlPlaneAnswer[],
): ControlPlaneRow | undefined {
  const sight = seeControlPlane(answers);
  if (sight === undefined) return undefined;
  const members = sight.members.map((member) => {
    const { node, state, problems, error } = member;
    const byState: Health = state === "ready" ? "ok" : state === "unknown" ? "unknown" : "error";
    const unasked = error === null ? "" : `not asked: ${error}`;
    return {
      node: printable(node),
      isOwner: sight.owners?.includes(node) === true,
      health: problems.length > 0 ? "error" : byState,
      state: printable(memberState(member)),
      cause: printable(problems.map(({ message }) => message).join("; ") || unasked),
    } as const;
  });
  const calm = members.every(({ health }) => health === "ok") ? "ok" : "unknown";
  return {
    health: controlPlaneFaults(answers).length > 0 ? "error" : calm,
    state: printable(ownerText(sight)),
    cause: printable(controlPlaneLine(sight)),
    members,
  };
}
