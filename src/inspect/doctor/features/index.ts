/**
 * The checks of features that compare nodes, kube-proxy's settings or certificates. They are not in the descriptions, which stand
 * below the plan and the facts that these checks need.
 */
import type { CheckGroup } from "../check.ts";
import type { SetupFacts } from "../setup-finding.ts";
import { apiServerChecks } from "./api-server-findings.ts";
import { controlPlaneChecks } from "./control-plane-findings.ts";
import { controlPlaneReports } from "./control-plane-reports.ts";
import { failoverChecks, failoverNotes } from "./failover-findings.ts";
import { gatewayChecks, gatewayNotes } from "./gateway-findings.ts";

export const featureChecks: readonly CheckGroup[] = [
  gatewayChecks,
  failoverChecks,
  apiServerChecks,
  controlPlaneChecks,
  controlPlaneReports,
].flat();

export function featureNotes(facts: SetupFacts): readonly string[] {
  const alone = facts.cluster?.hasOnlyControlPlane
    ? [
        "The cluster has the pods of the control plane's address, and no controller or speakers, so no Service gets an address from MetalLB",
      ]
    : [];
  return [...gatewayNotes(facts), ...failoverNotes(facts), ...alone];
}
