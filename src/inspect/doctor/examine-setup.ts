/** Runs all checks of `metallb doctor` on what was read of a cluster and its nodes. */
import { announcementFindings } from "./announcement-findings.ts";
import { bgpPathFindings, bgpPathNotes } from "./bgp-path-findings.ts";
import { configurationFindings } from "./configuration-findings.ts";
import { failoverFindings, failoverNotes } from "./failover-findings.ts";
import { interfaceFindings, subnetNotes } from "./interface-findings.ts";
import { kernelFindings } from "./kernel-findings.ts";
import { poolFindings } from "./pool-findings.ts";
import { hasMetallb, programFindings } from "./program-findings.ts";
import { classNotes, brokenServices } from "./service-findings.ts";
import type { SetupFacts, SetupFinding } from "./setup-finding.ts";
import { speakerFindings } from "./speaker-findings.ts";

/** Errors first, and causes before their effects. `reported`: what the speakers found themselves. Never throws. */
export function examineSetup(
  facts: SetupFacts,
  reported: readonly SetupFinding[] = [],
): readonly SetupFinding[] {
  const { cluster } = facts;
  const found = [
    ...programFindings(facts),
    ...kernelFindings(facts),
    ...speakerFindings(facts),
    ...announcementFindings(facts),
    ...interfaceFindings(facts),
    ...bgpPathFindings(facts),
    ...failoverFindings(facts),
    ...poolFindings(facts),
    ...(cluster === undefined ? [] : configurationFindings(cluster)),
    // These two are found above: DOC-2 with its cause, and only where layer 2 is used.
    ...reported.filter(({ code }) => code !== "DOC-2" && code !== "DOC-8"),
    ...(cluster !== undefined && hasMetallb(cluster) ? brokenServices(cluster) : []),
  ];
  const rank = ({ severity }: SetupFinding): number => (severity === "error" ? 0 : 1);
  return found.sort((a, b) => rank(a) - rank(b));
}

/** Advice that depends on what cannot be read, such as routers. It does not count as a fault. */
export function setupNotes(facts: SetupFacts): readonly string[] {
  return [
    ...bgpPathNotes(facts),
    ...subnetNotes(facts),
    ...failoverNotes(facts),
    ...(facts.cluster === undefined ? [] : classNotes(facts.cluster)),
  ];
}
