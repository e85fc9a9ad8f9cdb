/** Program 2: announces addresses from one node. A speaker is its core and this list of features. */

import { type ProgramOutput, standardStreams } from "../platform/process/index.ts";
import { apiServers } from "./api-servers/index.ts";
import { bgp } from "./bgp/index.ts";
import { closedPorts } from "./closed-ports/index.ts";
import { speakerCommandLine } from "./core/command-line.ts";
import type { SpeakerEnvironment } from "./core/feature.ts";
import { runFeatures } from "./core/run-features.ts";
import { dhcp } from "./dhcp/index.ts";
import { egress } from "./egress/index.ts";
import { forwarding } from "./forwarding/index.ts";
import { gateways } from "./gateways/index.ts";
import { layer2 } from "./layer2/index.ts";
import { nodeFailover } from "./node-failover/index.ts";
import { ping } from "./ping/index.ts";
import { portChecks } from "./port-checks/index.ts";
import { addressProbes } from "./probes/index.ts";
import { reports } from "./reports/index.ts";
import { gossipRing } from "./ring/index.ts";
import { wireChecks } from "./wire-checks/index.ts";

// Other features build on these.
const ring = gossipRing();
const responder = layer2({ ring });
const wire = wireChecks({ ring, responder });
const probes = addressProbes({ ring, responder });
const sessions = bgp();
const failover = nodeFailover({ ring });
const forwarder = forwarding({ ring });
const routers = gateways({ ring });

/** Features open, get events, leave and close in this order, so each stands below those that it builds on. */
export const speakerFeatures = [
  ring,
  responder,
  wire,
  portChecks({ ring, wire }),
  probes,
  dhcp({ probes }),
  apiServers({ ring }),
  sessions,
  failover,
  forwarder,
  ping(),
  closedPorts(),
  routers,
  egress({ ring, responder, forwarder, sessions, routers }),
  reports({ ring, responder, wire, sessions, failover }),
] as const;

export const speakerCommand = speakerCommandLine(speakerFeatures);

/** Runs until a signal asks to stop; the result is the exit status (LC-43, FL-2). */
export function runSpeaker(
  argv: string[],
  env: SpeakerEnvironment,
  output: ProgramOutput = standardStreams,
): Promise<number> {
  return runFeatures(speakerFeatures, { argv, env, output });
}
