/** Reads the request of an AdmissionReview, and writes the response (WH-8). */

import { isRecord } from "../../base/index.ts";
import { parseJsonObject, stringOrEmpty, type UncheckedObject } from "./untrusted-json.ts";

/** The request for a review. A deletion has no `object`, and a creation has no `oldObject`. */
export interface AdmissionRequest {
  readonly uid: string;
  readonly kind: string;
  readonly operation: string;
  readonly namespace: string;
  readonly object?: UncheckedObject;
  readonly oldObject?: UncheckedObject;
}

export interface AdmissionResponse {
  readonly allowed: boolean;
  readonly status?: { readonly code: number; readonly message: string; readonly reason?: string };
  readonly warnings?: readonly string[];
}

export interface AdmissionReview {
  /** The version of the request, which the response must have too. */
  readonly apiVersion: string;
  readonly request: AdmissionRequest;
}

export type AdmissionReviewResult =
  | { readonly ok: true; readonly review: AdmissionReview }
  | { readonly ok: false; readonly error: string };

const group = "admission.k8s.io";
const versions = [`${group}/v1`, `${group}/v1beta1`];

/** The review in `text`, or the reason why it cannot be read. */
export function readAdmissionReview(text: string): AdmissionReviewResult {
  const json = parseJsonObject(text);
  if (!json.ok) return json;
  const { apiVersion, kind, request } = json.object;
  if (kind !== "AdmissionReview" || !versions.includes(stringOrEmpty(apiVersion))) {
    return { ok: false, error: `the body is no AdmissionReview of ${versions.join(" or ")}` };
  }
  if (!isRecord(request) || typeof request.uid !== "string" || request.uid === "") {
    return { ok: false, error: "the AdmissionReview has no request with a uid" };
  }
  const { uid, operation, namespace, object, oldObject } = request;
  return {
    ok: true,
    review: {
      apiVersion: stringOrEmpty(apiVersion),
      request: {
        uid,
        kind: isRecord(request.kind) ? stringOrEmpty(request.kind.kind) : "",
        operation: stringOrEmpty(operation),
        namespace: stringOrEmpty(namespace),
        ...(isRecord(object) ? { object } : {}),
        ...(isRecord(oldObject) ? { oldObject } : {}),
      },
    },
  };
}

/** The whole response as text. If the request could not be read, it has the newest version. */
export function writeAdmissionReview(
  response: AdmissionResponse,
  { apiVersion, request }: Partial<AdmissionReview> = {},
): string {
  return JSON.stringify({
    apiVersion: apiVersion ?? versions[0],
    kind: "AdmissionReview",
    response: { uid: request?.uid ?? "", ...response },
  });
}

/** The response to a request that could not be reviewed. `code` is an HTTP status. */
export function failed(code: 400 | 500, message: string): AdmissionResponse {
  return { allowed: false, status: { code, message } };
}

export function denied(message: string): AdmissionResponse {
  return { allowed: false, status: { code: 403, reason: "Forbidden", message } };
}
