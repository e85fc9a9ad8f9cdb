/** Whether the addresses of a Service answer ping (PING-9). */
import type { AnnounceableService } from "../../../announce/announcing/index.ts";
import type { PingPlan } from "../plan.ts";

/** Only `explain` says that the setting is off. Undefined: the input has no speakers. */
export function pingSetting(isOn: boolean | undefined): { ping?: PingPlan } {
  const reason = "the speakers run without --answer-ping (METALLB_ANSWER_PING)";
  return isOn === false ? { ping: { answers: false, reason } } : {};
}

export function pingPlan(
  { endpoints, service }: AnnounceableService,
  isAnnounced: boolean,
  unannounced: readonly string[],
): PingPlan {
  if (!isAnnounced) return { answers: false, reason: "no node announces it" };
  if (!endpoints.some(({ isReady }) => isReady))
    return { answers: false, reason: "it has no ready endpoint" };
  const { sourceRanges } = service.view;
  const clients = sourceRanges.length > 0 ? `, for clients in ${sourceRanges.join(", ")}` : "";
  const except = unannounced.length > 0 ? `, but not at ${unannounced.join(", ")}` : "";
  return { answers: true, reason: `it is announced and has a ready endpoint${clients}${except}` };
}
