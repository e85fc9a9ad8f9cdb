/** Follows what this node announces, and reports what it answers. */
import { PingedAddresses, pingTableWith } from "../../announce/ping/index.ts";
import { descriptions } from "../../model/features/index.ts";
import type { PingProblem } from "../../model/speaker-api/index.ts";
import { checkNetfilter } from "../../platform/linux/index.ts";
import { EchoResponder } from "../../protocols/echo/index.ts";
import type { Family } from "../../protocols/ip/index.ts";
import type { OpenFeature, SpeakerContext } from "../core/feature.ts";
import { ProblemReporter } from "../core/reporting/problem-reporter.ts";
import { changedService } from "../core/service-changes.ts";
import { clusterServices, tableName } from "../core/speaker-view.ts";
import { FamilyTables } from "../lan/family-tables.ts";
import { GatheredWork } from "../lan/gathered-work.ts";
import type { pingMetrics } from "./metrics.ts";
import { PingAnswerer } from "./ping-answerer.ts";

/** A takeover announces many Services at once, which is not to wait for this feature. */
const gatherMs = 20;
const families = [4, 6] as const;

export function openPing(speaker: SpeakerContext<{}, typeof pingMetrics>): OpenFeature {
  const { cluster } = speaker;
  const { packets } = speaker.addMetrics();
  const plan = new PingedAddresses((service) => cluster.announceable(service));
  const results: Record<string, number> = {};
  let addresses = 0;
  const reporter = new ProblemReporter(speaker, descriptions.ping.problems.unanswered);
  const warn = (problem: PingProblem): void =>
    reporter.report({ ping: { addresses, packets: results, problem } });
  const shared = {
    responder: new EchoResponder(),
    count(result: string): void {
      results[result] = (results[result] ?? 0) + 1;
      packets.inc(1, { result });
    },
    onProblem: (problem: PingProblem): void => {
      warn(problem);
      update.request();
    },
  };
  const answerers = families.map((family) => new PingAnswerer({ ...shared, family }));
  const rules = keepRules(speaker, answerers, shared.onProblem);
  const problem = () =>
    answerers.map((answerer) => answerer.problem ?? rules.problemOf(answerer.family)).find(Boolean);
  const update = new GatheredWork(gatherMs, () => {
    const wanted = plan.addresses(!families.some(rules.problemOf));
    shared.responder.setAddresses(wanted, plan.subnets);
    for (const answerer of answerers)
      answerer.setAddresses(wanted.flatMap(({ ip }) => (ip.family === answerer.family ? ip : [])));
    rules.tables.write();
    addresses = wanted.length;
  });
  if (problem() !== undefined) warn(problem()!);
  return {
    status: () => ({ ping: { addresses, packets: results, problem: problem() } }),
    on(change) {
      const service = changedService(change);
      const isOwn = change.kind === "interfaces" || change.kind === "announced";
      if (isOwn) plan.handle(change);
      if (isOwn || (service && plan.isAnnounced(service))) update.request();
    },
    close() {
      update.cancel();
      for (const answerer of answerers) answerer.close();
      rules.tables.close("remove");
    },
  };
}

/** The rules keep the requests that the answerers take from the kernel. */
function keepRules(
  { cluster, flags }: Pick<SpeakerContext, "cluster" | "flags">,
  answerers: readonly PingAnswerer[],
  onProblem: (problem: PingProblem) => void,
): { tables: FamilyTables; problemOf: (family: Family) => PingProblem | undefined } {
  const name = tableName("ping", clusterServices(flags["lb-class"], cluster));
  const incapable = checkNetfilter();
  const tables: FamilyTables = new FamilyTables({
    name,
    retry: "never",
    wanted(family) {
      const { addresses } = answerers.find((answerer) => answerer.family === family)!;
      if (incapable || addresses.length === 0) return undefined;
      return pingTableWith(addresses, { family, name }, tables.lastOf(family));
    },
    onRefused: (_family, problem) => onProblem({ lacks: "rules", ...problem }),
  });
  // A speaker that was killed has left its tables.
  tables.write();
  const problemOf = (family: Family): PingProblem | undefined => {
    const problem = incapable ?? tables.failureOf(family);
    return problem && { lacks: "rules", ...problem };
  };
  return { tables, problemOf };
}
