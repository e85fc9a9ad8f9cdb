/** The JSON of the static pod that holds the address of the control plane. Its names are host names, not those of Nodes. */
import { has, isString, listOf, optional } from "./shape.ts";

/** `GET /status` */
export interface ControlPlaneStatus {
  readonly self: string;
  readonly addresses: readonly string[];
  readonly owner?: string | undefined;
  readonly members?: readonly ControlPlaneMember[] | undefined;
  /** Older pods have only this sentence, and no `problems`. */
  readonly problem?: string | undefined;
  /** The pod is Ready exactly if it has none. */
  readonly problems?: readonly ControlPlaneProblem[] | undefined;
}

export interface ControlPlaneMember {
  readonly name: string;
  readonly state: "ready" | "unready" | "down" | "cut-off";
  readonly term?: number | undefined;
  readonly faults?: readonly string[] | undefined;
  /** A former owner that still serves its open connections after a move. That is no problem. */
  readonly keepsConnections?: true | undefined;
}

export interface ControlPlaneProblem {
  readonly code: string;
  readonly message: string;
  readonly fix: string;
}

/** Status 200 of `POST /move` and `POST /move?to=HOSTNAME`. With status 409 the body is `{ error: string }`. Older pods answer 404. */
export interface ControlPlaneMove {
  readonly owner?: string | undefined;
  /** False if the pod's node was not the owner. */
  readonly moved: boolean;
  readonly keepsConnections?: boolean | undefined;
  readonly message: string;
}

export function isControlPlaneStatus(value: unknown): value is ControlPlaneStatus {
  return has({
    self: isString,
    addresses: listOf(isString),
    owner: optional(isString),
    members: optional(
      listOf(has({ name: isString, state: isString, faults: optional(listOf(isString)) })),
    ),
    problem: optional(isString),
    problems: optional(listOf(has({ code: isString, message: isString, fix: isString }))),
  })(value);
}
