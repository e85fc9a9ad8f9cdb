/** Decides whether an FRR in the speaker's pod has the BGP sessions, and opens the connection to it. */
import type { Logger } from "../../../platform/process/index.ts";
import type { SpeakerFlags } from "../../core/flags.ts";
import { frrLogLevel } from "./frr-conf.ts";
import { FrrEdge } from "./frr-edge.ts";
import { Reloader } from "./reloader.ts";

export interface FrrPlace {
  readonly flags: SpeakerFlags;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly logger: Logger;
  readonly bgpType: string;
}

/** Undefined if METALLB_BGP_TYPE is not `frr`, or if the pod has no FRR. In that case the speaker has the sessions itself. */
export function openFrr({ flags, env, logger, bgpType }: FrrPlace): FrrEdge | undefined {
  if (bgpType !== "frr") return undefined;
  const reloader = new Reloader(env);
  if (!reloader.isThere()) {
    const msg = `BGP: this speaker has the sessions itself, as its pod has no FRR: there is no ${reloader.folder}`;
    logger.info({ op: "startup", msg });
    return undefined;
  }
  const msg = `BGP: the FRR in this pod has the sessions, and gets its configuration in ${reloader.folder}`;
  logger.info({ op: "startup", msg });
  return new FrrEdge({
    reloader,
    logger,
    // The variable counts even if it is empty (FRR-2).
    logLevel: env["FRR_LOGGING_LEVEL"] ?? frrLogLevel(flags["log-level"]),
    pauseMs: flags["bgp-debounce-timeout"],
  });
}
