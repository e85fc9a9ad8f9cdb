/** Follows what this node announces, and reports what it answers. */
import { PingedAddresses } from "../../announce/ping/index.ts";
import type { PingProblem } from "../../model/speaker-api/index.ts";
import { NamedTimers } from "../../platform/process/index.ts";
import { EchoResponder } from "../../protocols/echo/index.ts";
import type { OpenFeature, SpeakerContext } from "../core/feature.ts";
import { clusterServices, tableName } from "../core/speaker-view.ts";
import type { pingMetrics } from "./metrics.ts";
import { PingAnswerer } from "./ping-answerer.ts";

/** A takeover announces many Services at once, which is not to wait for this feature. */
const gatherMs = 20;

export function openPing(speaker: SpeakerContext<{}, typeof pingMetrics>): OpenFeature {
  const { cluster, logger, flags } = speaker;
  const { packets } = speaker.addMetrics();
  const plan = new PingedAddresses((service) => cluster.announceable(service));
  const results: Record<string, number> = {};
  let addresses = 0;
  const warn = ({ problem, fix, lacks }: PingProblem): void => {
    const msg = lacks === "socket" ? "cannot answer ping" : "ping may show errors beside replies";
    logger.warn({ op: "answerPing", error: problem, fix, msg });
  };
  const shared = {
    tableName: tableName("ping", clusterServices(flags["lb-class"], cluster)),
    responder: new EchoResponder(),
    count(result: string): void {
      results[result] = (results[result] ?? 0) + 1;
      packets.inc(1, { result });
    },
    onProblem(problem: PingProblem): void {
      warn(problem);
      timers.setOnce("update", gatherMs);
    },
  };
  const answerers = ([4, 6] as const).map(
    (family) => [family, new PingAnswerer({ ...shared, family })] as const,
  );
  const problem = () => answerers.map(([, answerer]) => answerer.problem).find(Boolean);
  const timers = new NamedTimers<"update">(() => {
    const hasRules = answerers.every(([, answerer]) => answerer.hasRules);
    const wanted = plan.addresses(hasRules);
    shared.responder.setAddresses(wanted, plan.subnets);
    for (const [family, answerer] of answerers)
      answerer.setAddresses(wanted.flatMap(({ ip }) => (ip.family === family ? ip : [])));
    addresses = wanted.length;
  });
  if (problem() !== undefined) warn(problem()!);
  return {
    status: () => ({ ping: { addresses, packets: results, problem: problem() } }),
    on(change) {
      const { kind } = change;
      const isInput =
        kind === "interfaces" || kind === "announced" || kind === "service" || kind === "endpoints";
      if (isInput && plan.handle(change)) timers.setOnce("update", gatherMs);
    },
    close() {
      timers.cancelAll();
      for (const [, answerer] of answerers) answerer.close();
    },
  };
}
