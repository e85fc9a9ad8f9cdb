/** Why speakers leave an API server out of the Service's endpoints (CP-2), and where they write it down (CP-3). */
import { tryParseJson } from "../../../base/index.ts";
import type { EndpointSlice } from "../../kube/index.ts";

const readLog = "read the logs of this API server and of its etcd";

/**
 * `letter` stands for the cause in gossip, so it never changes. `says` follows "the API server". `isCertain`: a slow
 * etcd cannot be the reason.
 */
export const serverCauses = {
  refused: {
    letter: "a",
    isCertain: true,
    says: "refuses connections at its address",
    fix: "start it, or let its --bind-address include its --advertise-address",
  },
  unreachable: {
    letter: "b",
    isCertain: true,
    says: "cannot be reached",
    fix: "check that it and its node run, and that no firewall blocks its port",
  },
  stopping: { letter: "c", isCertain: true, says: "is shutting down", fix: "start it again" },
  unlisted: {
    letter: "d",
    isCertain: true,
    says: "is not in the endpoints of default/kubernetes, as when it has stopped or lost etcd",
    fix: readLog,
  },
  expired: {
    letter: "e",
    isCertain: true,
    says: "has an expired certificate",
    fix: "renew it (with kubeadm: kubeadm certs renew apiserver), and restart the API server",
  },
  "not-yet-valid": {
    letter: "f",
    isCertain: true,
    says: "has a certificate that is not valid yet",
    fix: "correct the nodes' clocks, and issue the certificate again",
  },
  "other-authority": {
    letter: "g",
    isCertain: true,
    says: "has a certificate that the cluster's CA has not signed",
    fix: "issue its certificate with the cluster's CA",
  },
  "lacks-name": {
    letter: "h",
    isCertain: true,
    says: "has a certificate that lacks kubernetes.default.svc",
    fix: "add this name to its certificate",
  },
  "lacks-address": {
    letter: "i",
    isCertain: true,
    says: "has a certificate that lacks the Service's address, which that of another server has",
    fix: "add the address to its certificate",
  },
  etcd: { letter: "j", isCertain: false, says: "fails its check of etcd", fix: readLog },
  silent: {
    letter: "k",
    isCertain: false,
    says: "does not answer /readyz within 1 s, as when it has lost etcd",
    fix: readLog,
  },
  unready: { letter: "l", isCertain: false, says: "is not ready", fix: readLog },
  token: {
    letter: "m",
    isCertain: false,
    says: "refuses the speaker's token, as it may when it has lost etcd",
    fix: `${readLog}, and compare its --service-account-key-file with that of the others`,
  },
  unsteady: { letter: "n", isCertain: false, says: "is ready only at times", fix: readLog },
  recovering: {
    letter: "o",
    isCertain: false,
    says: "has not been ready for long enough",
    fix: "wait: it returns after 10 s, or within 5 minutes if it has failed repeatedly",
  },
} as const;

export type ServerCause = keyof typeof serverCauses;

/** On the slice: a JSON object with the cause by address. */
export const leftOutAnnotation = "metallb-ts/left-out";

/** Undefined if the writer is of an earlier release, or names a cause of a later one. */
export function leftOutCause(
  { annotations }: EndpointSlice["metadata"],
  address: string,
): ServerCause | undefined {
  const causes = tryParseJson(annotations?.[leftOutAnnotation] ?? "");
  const cause = (causes as Record<string, unknown> | null | undefined)?.[address];
  return typeof cause === "string" && Object.hasOwn(serverCauses, cause)
    ? (cause as ServerCause)
    : undefined;
}
