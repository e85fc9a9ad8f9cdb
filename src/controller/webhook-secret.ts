/** Reads and creates the four files in the Secret of the webhooks (WH-9). */

import { ownOrganization, type WebhookSecretTexts } from "../model/admission/index.ts";
import type { Secret } from "../model/kube/index.ts";
import { makeCertificateAuthority, makeServerCertificate } from "../platform/tls/index.ts";

const authorityDays = 3650;
const serverDays = 365;

export function textsOf({ data = {} }: Secret): WebhookSecretTexts {
  const decoded = Object.entries(data).map(([key, value]) => [key, fromBase64(value)]);
  return Object.fromEntries(decoded) as WebhookSecretTexts;
}

/** A copy of the Secret with these texts. Its other keys are kept. */
export function withTexts(secret: Secret, texts: WebhookSecretTexts): Secret {
  const encoded = Object.entries(texts).map(([key, text]) => [key, toBase64(text as string)]);
  return { ...secret, data: { ...secret.data, ...Object.fromEntries(encoded) } };
}

/** A copy of the Secret that has `bundle` as its `ca.crt`, and none of the other three files. */
export function withoutKeys(secret: Secret, bundle: string): Secret {
  const removed = ["ca.key", "tls.crt", "tls.key"];
  const kept = Object.entries(secret.data ?? {}).filter(([key]) => !removed.includes(key));
  return withTexts({ ...secret, data: Object.fromEntries(kept) }, { "ca.crt": bundle });
}

/** Creates a server certificate for `dnsName`, signed by the authority in `kept`, or else by a new one for this pod. */
export async function makeTexts(
  { dnsName, podName }: { readonly dnsName: string; readonly podName: string },
  kept: WebhookSecretTexts | undefined,
): Promise<WebhookSecretTexts> {
  const authority =
    kept === undefined
      ? await makeCertificateAuthority({
          commonName: podName,
          organization: ownOrganization,
          dnsNames: ["cert"],
          days: authorityDays,
        })
      : { cert: kept["ca.crt"] ?? "", key: kept["ca.key"] ?? "" };
  const options = { commonName: dnsName, dnsNames: [dnsName], days: serverDays };
  const server = await makeServerCertificate(authority, options);
  return {
    "ca.crt": authority.cert,
    "ca.key": authority.key,
    "tls.crt": server.cert,
    "tls.key": server.key,
  };
}

export function toBase64(text: string): string {
  return Buffer.from(text).toString("base64");
}

function fromBase64(text: string): string {
  return Buffer.from(text, "base64").toString();
}
