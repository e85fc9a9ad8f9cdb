/** Decides whether an FRR in the speaker's pod has the BGP sessions, and opens the connection to it. */
import type { SpeakerSetup } from "../../core/feature.ts";
import type { bgpFlags } from "../flags.ts";
import { frrLogLevel } from "./frr-conf.ts";
import { FrrEdge } from "./frr-edge.ts";
import { Reloader } from "./reloader.ts";

type FrrSetup = Pick<SpeakerSetup<typeof bgpFlags>, "flags" | "env" | "logger"> & {
  readonly bgpType: string;
};

/** Undefined if METALLB_BGP_TYPE is not `frr`, or if the pod has no FRR. In that case the speaker has the sessions itself. */
export function openFrr({ flags, env, logger, bgpType }: FrrSetup): FrrEdge | undefined {
  if (bgpType !== "frr") return undefined;
  const reloader = new Reloader(env);
  if (!reloader.isThere()) {
    const msg = `BGP: this speaker has the sessions itself, as its pod has no FRR: there is no ${reloader.directory}`;
    logger.info({ op: "startup", msg });
    return undefined;
  }
  const msg = `BGP: the FRR in this pod has the sessions, and gets its configuration in ${reloader.directory}`;
  logger.info({ op: "startup", msg });
  return new FrrEdge({
    reloader,
    logger,
    // The variable counts even if it is empty (FRR-2).
    logLevel: env["FRR_LOGGING_LEVEL"] ?? frrLogLevel(flags["log-level"]),
    pauseMs: flags["bgp-debounce-timeout"],
  });
}
