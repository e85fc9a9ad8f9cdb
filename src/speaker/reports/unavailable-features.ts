/** What a speaker was asked to use and cannot, for `metallb doctor` (DOC-8). */
import type { UnavailableFeature } from "../../model/speaker-api/index.ts";
import type { NetfilterProblem } from "../../platform/linux/index.ts";
import type { Layer2Offer } from "../layer2/index.ts";

/** A responder that has used packet sockets from its start is no fault: `--layer2-responder=auto` allows that. */
export function unavailableFeatures(
  responder: Layer2Offer["announcer"]["responder"],
  detours: NetfilterProblem | undefined,
): UnavailableFeature[] {
  const kernel = {
    feature: "the responder in the kernel",
    problem: responder.explanation,
    fix: "delete the speaker's pod; if it happens again, set --layer2-responder=packet",
  };
  return [
    ...(responder.reason === "gave-up" ? [kernel] : []),
    ...(detours === undefined ? [] : [{ feature: "the detours of node failover", ...detours }]),
  ];
}
