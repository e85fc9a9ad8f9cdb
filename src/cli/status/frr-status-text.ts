/** Describes an FRR that has the sessions, in the speaker's pod or in frr-k8s, for `metallb status`. */
import { groupLines } from "./bgp-status-text.ts";
import { textTable } from "../terminal/text-table.ts";
import type { FrrK8sStatus, FrrStatus } from "../../model/speaker-api/index.ts";

export function frrLines({ lastLoad, at, error }: FrrStatus): string[] {
  const loads: Readonly<Record<string, string>> = {
    success: `accepted its configuration at ${at}`,
    failure: `refused its configuration at ${at}: the log of the container reloader shows the reason`,
  };
  return [
    "  BGP: the FRR in this pod has the sessions",
    `  FRR ${loads[lastLoad ?? ""] ?? "has not loaded a configuration yet"}`,
    ...(error === undefined ? [] : [`  FRR cannot get its configuration: ${error}`]),
  ];
}

const isUp = ({ state }: { readonly state: string }): boolean => state === "Established";

export function frrK8sLines({ sessions }: FrrK8sStatus): string[] {
  if (sessions === undefined) {
    return ["  BGP: frr-k8s has the sessions; see kubectl get bgpsessionstates -A"];
  }
  if (sessions.length === 0) return ["  BGP: frr-k8s reports no session of this node"];
  const rows = sessions.map(({ peer, vrf, state, bfd }) => [peer, vrf ?? "-", state, bfd]);
  const table = textTable([["PEER", "VRF", "SESSION", "BFD"], ...rows]);
  return [
    "  BGP: frr-k8s has the sessions",
    ...[...table, ...groupLines(sessions, isUp)].map((line) => `  ${line}`),
  ];
}
