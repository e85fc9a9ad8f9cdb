/** The results of the tests, from the reports of Kubernetes' test runner. Has no effects. */
import type { Family } from "../../src/protocols/ip/index.ts";
import { knownFailure } from "./known-failures.ts";

/** The part of ginkgo's JSON report that is used here. All other tests of Kubernetes are in it too, as skipped. */
export interface SuiteReport {
  readonly SpecReports: readonly {
    readonly LeafNodeType: string;
    readonly LeafNodeText: string;
    readonly State: string;
    readonly Failure?: { readonly Message: string };
  }[];
}

export interface Result {
  readonly test: string;
  readonly family: Family;
  /** "passed", "failed", "timedout" ... */
  readonly state: string;
  /** The reason if it did not pass. */
  readonly why: string;
}

/** The tests that ran, and those that skipped themselves after they began. */
export function resultsOf(report: SuiteReport, family: Family): Result[] {
  return report.SpecReports.filter(({ LeafNodeType }) => LeafNodeType === "It")
    .map(({ LeafNodeText, State, Failure }) => ({
      test: LeafNodeText.replaceAll(/ \[\w+\]/g, ""),
      family,
      state: State,
      why: Failure?.Message.trim() ?? "",
    }))
    .filter(({ state, why }) => state !== "skipped" || why !== "");
}

/** The tests that should have passed. */
export function faultsIn(results: readonly Result[]): Result[] {
  return results.filter(
    ({ test, family, state }) => state !== "passed" && !knownFailure(test, family),
  );
}

/** One line for each test, with a column for each family. */
export function tableOf(results: readonly Result[]): string {
  const tests = [...new Set(results.map(({ test }) => test))].sort();
  const cell = (test: string, family: Family): string =>
    results.find((result) => result.test === test && result.family === family)?.state ??
    (knownFailure(test, family) ? "left out" : "");
  const rows = tests.map((test) => `| ${test} | ${cell(test, 4)} | ${cell(test, 6)} |`);
  return ["| Test | IPv4 | IPv6 |", "|---|---|---|", ...rows].join("\n");
}
