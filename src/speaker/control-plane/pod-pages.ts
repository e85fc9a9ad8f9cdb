/** The pages of the control plane's pod. Other hosts get only its metrics and its health (CP-22, CP-24). */
import { asJson, healthPage, type PlainPages } from "../../platform/http/index.ts";
import { Metrics } from "../../platform/metrics/index.ts";
import { controlPlaneMetrics } from "./metrics.ts";
import type { PodPlacer } from "./pod-placer.ts";

type PodPages = PlainPages["page"];

const refusal = async (status: number, error: string): ReturnType<typeof asJson> => ({
  ...(await asJson(() => ({ error }))),
  status,
});

export function podPages(placer: PodPlacer): PodPages {
  const metrics = podMetrics(placer);
  return (path, asked) => {
    if (path === "/metrics") return metrics.expose();
    if (path === "/status")
      return asked.isLocal
        ? asJson(() => placer.status())
        : refusal(403, "ask on the node itself, or run metallb doctor");
    if (path !== "/move") return healthPage(path, () => placer.problem, asked);
    if (!asked.isCommand)
      return refusal(403, "send a POST to 127.0.0.1 on the node itself, or run metallb evacuate");
    return placer
      .move(asked.query.get("to") ?? undefined)
      .then((result) => (typeof result === "string" ? refusal(409, result) : asJson(() => result)));
  };
}

function podMetrics(placer: PodPlacer): Metrics {
  const metrics = new Metrics();
  const own = metrics.add(controlPlaneMetrics);
  metrics.onScrape(() => {
    const { self, addresses, owner, members = [], problems = [] } = placer.status();
    const labels = { address: addresses[0]! };
    own.owner.set(Number(owner === self), labels);
    own.serving.set(Number(placer.pod?.canServe === true), labels);
    own.members.set(members.length, labels);
    own.takeovers.set(placer.pod?.takeovers ?? 0, labels);
    own.problem.reset();
    for (const { code } of problems) own.problem.set(1, { ...labels, code });
  });
  return metrics;
}
