/** The metrics of the control plane's pod. */
import { counter, gauge } from "../../platform/metrics/index.ts";

const labels = ["address"];

export const controlPlaneMetrics = {
  owner: gauge(
    "metallb_control_plane_owner",
    "1 if this node owns the address of the control plane",
    labels,
  ),
  serving: gauge(
    "metallb_control_plane_serving",
    "1 if this node could serve the clients of that address",
    labels,
  ),
  members: gauge(
    "metallb_control_plane_members",
    "Pods that this one counts as alive, itself included",
    labels,
  ),
  problem: gauge(
    "metallb_control_plane_problem",
    "1 for each problem that keeps the pod from being Ready",
    [...labels, "code"],
  ),
  takeovers: counter(
    "metallb_control_plane_takeovers_total",
    "Times that this node has taken the address",
    labels,
  ),
} as const;
