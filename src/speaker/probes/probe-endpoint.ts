/** The HTTPS endpoint through which the controller requests address probes. */

import { formatAddress, parseAddress } from "../../protocols/ip/index.ts";
import { RequestRefused } from "../../platform/http/index.ts";
import {
  openRequest,
  invalidProofText,
  probeKey,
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
  const { secrets, nodeName: node, probes, nowMs } = options;
  return async (text) => {
    const keys = secrets().flatMap((secret) => probeKey(secret) ?? []);
    const opened = keys
      .map((key) => ({ key, request: openRequest(key, text, nowMs()) }))
      .find(({ request }) => !("refused" in request) || request.refused !== invalidProofText);
    if (opened === undefined) throw new RequestRefused(401, `401: ${invalidProofText}`);
    const { key, request } = opened;
    if ("refused" in request) throw new RequestRefused(401, `401: ${request.refused}`);
    const wanted = request.addresses.flatMap((one) => parseAddress(one) ?? []);
    const answered = wanted.map(async (ip): Promise<[string, SpeakerAnswer]> => {
      const answer = request.do === "where" ? probes.where(ip) : await probes.ask(ip);
      return [formatAddress(ip), answer];
    });
    const answers = Object.fromEntries(await Promise.all(answered));
    return sealReply(key, request.nonce, { node, answers });
  };
}
