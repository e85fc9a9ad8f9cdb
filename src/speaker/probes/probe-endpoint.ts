/** The HTTPS endpoint through which the controller requests address probes. */

import { formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import { RequestRefused } from "../../platform/http/index.ts";
import {
  asProbeRequest,
  openRequest,
  invalidProofText,
  probeKey,
  type RequestReader,
  sealReply,
  type SpeakerAnswer,
} from "../../daemon/index.ts";
import type { LanProber } from "./lan-prober.ts";

export interface ProbeEndpointOptions {
  /** The gossip secrets that are accepted now (ML-193). */
  readonly secrets: () => readonly string[];
  readonly nodeName: string;
  readonly probes: Pick<LanProber, "where" | "ask">;
  /** Milliseconds since 1970. */
  readonly nowMs: () => number;
}

/** Turns the body of a request into the text of the answer; throws `RequestRefused`. */
export function probeEndpoint(options: ProbeEndpointOptions): (text: string) => Promise<string> {
  const { nodeName: node, probes } = options;
  return (text) =>
    respondSealed(options, text, asProbeRequest, async (request) => {
      const wanted = request.addresses.flatMap((address) => parseAddress(address) ?? []);
      const answered = wanted.map(async (ip): Promise<[string, SpeakerAnswer]> => {
        const answer = request.do === "where" ? probes.where(ip) : await probes.ask(ip);
        return [formatAddress(ip), answer];
      });
      return { node, answers: Object.fromEntries(await Promise.all(answered)) };
    });
}

/** Answers a request that proves to be the controller's; throws `RequestRefused`. */
export async function respondSealed<Request extends object>(
  { secrets, nowMs }: Pick<ProbeEndpointOptions, "secrets" | "nowMs">,
  text: string,
  read: RequestReader<Request>,
  answer: (request: Request) => Promise<object>,
): Promise<string> {
  const keys = secrets().flatMap((secret) => probeKey(secret) ?? []);
  const opened = keys
    .map((key) => ({ key, request: openRequest(key, text, nowMs(), read) }))
    .find(({ request }) => !("refused" in request) || request.refused !== invalidProofText);
  if (opened === undefined) throw new RequestRefused(401, `401: ${invalidProofText}`);
  const { key, request } = opened;
  if ("refused" in request) throw new RequestRefused(401, `401: ${request.refused}`);
  return sealReply(key, request.nonce, await answer(request));
}
