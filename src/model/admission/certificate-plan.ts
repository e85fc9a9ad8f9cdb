/** Decides which certificates the webhooks need anew, and what their Secret should contain (WH-9, WH-20 to WH-22). */

import { createPrivateKey, X509Certificate, type KeyObject } from "node:crypto";

/** The four PEM texts of the Secret. In a new Secret they are absent or empty. */
export interface WebhookSecretTexts {
  readonly "ca.crt"?: string;
  readonly "ca.key"?: string;
  readonly "tls.crt"?: string;
  readonly "tls.key"?: string;
}

export type CertificatePlan =
  | { readonly kind: "keep" }
  | { readonly kind: "renewServer" | "renewAll"; readonly reason: string };

const renewBeforeMs = 90 * 24 * 3_600_000;
/** The types of keys that can sign: those of this project and those of MetalLB. */
const signingKeys = ["ec", "rsa"];

/** `dnsName` is the name by which the API server calls the webhooks. */
export function planCertificates(
  texts: WebhookSecretTexts,
  { dnsName, nowMs }: { readonly dnsName: string; readonly nowMs: number },
): CertificatePlan {
  const authority = readPair(texts["ca.crt"], texts["ca.key"]);
  const noAuthority = pairFault(authority, nowMs) ?? authorityFault(authority as Pair);
  if (noAuthority !== undefined) return { kind: "renewAll", reason: `ca.crt: ${noAuthority}` };
  const server = readPair(texts["tls.crt"], texts["tls.key"]);
  const noServer =
    pairFault(server, nowMs) ?? serverFault(server as Pair, (authority as Pair).cert, dnsName);
  if (noServer !== undefined) return { kind: "renewServer", reason: `tls.crt: ${noServer}` };
  return { kind: "keep" };
}

/** The organization in the authorities whose keys only one process has. Their common name is that of its pod. */
export const ownOrganization = "metallb-ts controller";
/** The subject of the authority that MetalLB, and metallb-ts in earlier versions, keep in the Secret with its key. */
const sharedSubject = "O=metallb\nCN=cert";
/** The keys of ended processes exist nowhere, so the limit only keeps the bundle small. */
const maxOtherAuthorities = 7;

/**
 * Whether the Secret has certificates of the user, which are served as they are. Without `ca.key` another program renews
 * them, so they are good until their end.
 */
export function isSupplied(
  texts: WebhookSecretTexts,
  { dnsName, nowMs }: { readonly dnsName: string; readonly nowMs: number },
): boolean {
  const [authority] = authoritiesOf(texts);
  if (authority === undefined || hasSharedKeys(texts)) return false;
  if (planCertificates(texts, { dnsName, nowMs }).kind !== "renewAll") return true;
  const server = readPair(texts["tls.crt"], texts["tls.key"]);
  if (server === undefined || pairFault(server, nowMs, 0) !== undefined) return false;
  // `tls.crt` may begin a chain, whose last certificate the authority has signed.
  const last = certificatesOf(texts["tls.crt"]).at(-1) ?? server.cert;
  const isSigned = authoritiesOf(texts).some(({ publicKey }) => last.verify(publicKey));
  return isSigned && server.cert.checkHost(dnsName) !== undefined;
}

/** Whether a controller has put keys into the Secret, where speakers can read them. */
export function hasSharedKeys(texts: WebhookSecretTexts): boolean {
  return authoritiesOf(texts)[0]?.subject === sharedSubject;
}

/**
 * `ca.crt` with the authority `own` at its end; undefined if it is there. Other controllers look only at the first
 * certificate, and have the API server trust all. Each process may remove old ones once, so that two cannot take turns.
 */
export function bundleWith(
  texts: WebhookSecretTexts,
  own: string,
  mayRemove: boolean,
): string | undefined {
  const added = new X509Certificate(own);
  const all = authoritiesOf(texts);
  if (all.some(({ raw }) => raw.equals(added.raw))) return undefined;
  const recent = all
    .filter(
      (certificate) => podOf(certificate) !== undefined && certificate.subject !== added.subject,
    )
    .slice(-maxOtherAuthorities);
  const kept = all.filter(
    (certificate) => !mayRemove || podOf(certificate) === undefined || recent.includes(certificate),
  );
  return [...kept, added].join("");
}

/** `ca.crt` with only the authorities whose keys never were in the Secret. */
export function bundleOfPods(texts: WebhookSecretTexts): string {
  return authoritiesOf(texts)
    .filter((authority) => podOf(authority) !== undefined)
    .join("");
}

export interface SecretUser {
  readonly metadata: { readonly name: string; readonly deletionTimestamp?: string };
  readonly spec?: { readonly volumes?: readonly { readonly secret?: { secretName?: string } }[] };
  readonly status?: { readonly phase?: string };
}

/** The names of the pods that may serve with the keys in the Secret: they mount it, and have no authority of their own. */
export function podsThatNeedKeys(
  texts: WebhookSecretTexts,
  secretName: string,
  pods: readonly SecretUser[],
): string[] {
  const independent = new Set(authoritiesOf(texts).map(podOf));
  return pods
    .filter(({ spec }) => spec?.volumes?.some(({ secret }) => secret?.secretName === secretName))
    .filter(({ status }) => status?.phase !== "Succeeded" && status?.phase !== "Failed")
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata }) => metadata.name)
    .filter((name) => !independent.has(name.slice(0, 64)));
}

function podOf({ subject }: X509Certificate): string | undefined {
  const start = `O=${ownOrganization}\nCN=`;
  return subject.startsWith(start) ? subject.slice(start.length) : undefined;
}

function authoritiesOf(texts: WebhookSecretTexts): X509Certificate[] {
  return certificatesOf(texts["ca.crt"]);
}

/** The readable certificates of a text. */
function certificatesOf(text = ""): X509Certificate[] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}

interface Pair {
  readonly cert: X509Certificate;
  readonly key: KeyObject;
}

/** Undefined if a text is absent or is no PEM. */
function readPair(certText = "", keyText = ""): Pair | undefined {
  try {
    return { cert: new X509Certificate(certText), key: createPrivateKey(keyText) };
  } catch {
    return undefined;
  }
}

/** Why a certificate cannot be used, or must be renewed soon. */
function pairFault(
  pair: Pair | undefined,
  nowMs: number,
  aheadMs = renewBeforeMs,
): string | undefined {
  if (pair === undefined) return "there is no readable certificate with its key";
  const { cert, key } = pair;
  if (!cert.checkPrivateKey(key)) return "the key is that of another certificate";
  if (cert.validFromDate.getTime() > nowMs) return `it is valid only from ${cert.validFrom}`;
  const isEnding = cert.validToDate.getTime() - aheadMs <= nowMs;
  return isEnding ? `it ends on ${cert.validTo}` : undefined;
}

function authorityFault({ cert, key }: Pair): string | undefined {
  if (!cert.ca) return "it may not sign others";
  const kind = key.asymmetricKeyType ?? "";
  return signingKeys.includes(kind) ? undefined : `it has a key of kind ${kind}`;
}

function serverFault(
  { cert }: Pair,
  authority: X509Certificate,
  dnsName: string,
): string | undefined {
  const isSigned = cert.checkIssued(authority) && cert.verify(authority.publicKey);
  if (!isSigned) return "it is not signed by ca.crt";
  return cert.checkHost(dnsName) === undefined ? `it is not for ${dnsName}` : undefined;
}
