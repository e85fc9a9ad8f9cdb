/** Checks configuration files without a cluster. */
export { documentOf } from "./configmap-findings.ts";
export { lintCluster, lintDocuments, lintObjects } from "./lint-documents.ts";
export { lintManifests, type LintOptions } from "./lint-manifests.ts";
export type { LintReport } from "./lint-finding.ts";
export { nodeHints } from "./hints/node-hints.ts";
export { reportJson } from "./report/report-json.ts";
export { reportSarif } from "./report/report-sarif.ts";
export { exampleLines, reportText, type Paint } from "./report/report-text.ts";
export { isAboutOtherLoadBalancer } from "./hints/other-load-balancer-hints.ts";
