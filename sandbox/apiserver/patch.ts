/** PATCH: finds out which of the four patch types a request has, and applies it to the current object. */
import { type Json, type JsonObject, isRecord, formatJson } from "../../src/base/index.ts";
import { fieldError } from "../../src/model/schema/index.ts";
import { ApiError, badRequest, invalid } from "./api-error.ts";
import { type ApiObject } from "./api-object.ts";
import { decode } from "./decode.ts";
import { jsonPatch, mergePatch } from "./json-patch.ts";
import { serverSideApply } from "./server-side-apply.ts";
import type { ApiRequest } from "./request.ts";
import { inVersion } from "./resource.ts";
import { strategicPatch } from "./strategic-patch.ts";
import { change, type WriteContext } from "./write.ts";

const jsonPatchType = "application/json-patch+json";
const mergePatchType = "application/merge-patch+json";
export const strategicPatchType = "application/strategic-merge-patch+json";
const applyPatch = "application/apply-patch+yaml";

export const patchTypes = [jsonPatchType, mergePatchType, strategicPatchType, applyPatch];

/** Applies a patch. A server-side apply creates the object if it does not exist. */
export async function patch(
  context: WriteContext,
  request: ApiRequest,
): Promise<{ object: ApiObject; created: boolean }> {
  const { resource } = context;
  const { contentType, body = null } = request;
  if (contentType === applyPatch)
    return serverSideApply(context, body, request.query.get("force") === "true");
  const supported = patchTypes.filter((type) => !resource.custom || type !== strategicPatchType);
  if (!supported.includes(contentType)) throw unsupportedPatch(contentType, supported);
  const object = await change(context, (current) => patched(current, contentType, body, context));
  return { object, created: false };
}

function unsupportedPatch(contentType: string, supported: string[]): ApiError {
  const accepted =
    "the body of the request was in an unknown format - accepted media types include: " +
    supported.join(", ");
  return contentType === strategicPatchType
    ? new ApiError(415, "UnsupportedMediaType", accepted)
    : new ApiError(415, "UnsupportedMediaType", "415: Unsupported Media Type", {});
}

function patched(
  current: ApiObject,
  contentType: string,
  body: Json,
  context: WriteContext,
): ApiObject {
  const { resource } = context;
  const versioned = inVersion(current, resource) as unknown as JsonObject;
  if (contentType !== jsonPatchType && !isRecord(body)) {
    throw badRequest(
      "error decoding patch: json: cannot unmarshal array into Go value of type map[string]interface {}",
    );
  }
  const result =
    contentType === jsonPatchType
      ? jsonPatch(versioned, body)
      : contentType === mergePatchType
        ? mergePatch(versioned, body)
        : strategicPatch(versioned, body, resource.schema);
  const { object, warnings } = decodePatched(result, context);
  for (const warning of warnings)
    if (!context.warnings.includes(warning)) context.warnings.push(warning);
  // A patch without a resourceVersion applies to the current version.
  if (
    object.metadata.resourceVersion === current.metadata.resourceVersion &&
    !speaksOfVersion(body)
  ) {
    const { resourceVersion: _version, ...metadata } = object.metadata;
    return { ...object, metadata: { ...metadata, resourceVersion: "" } };
  }
  return object;
}

function decodePatched(result: Json, context: WriteContext) {
  try {
    return decode(result, context.resource, context.fieldValidation);
  } catch (error) {
    if (!(error instanceof ApiError) || error.message.includes("strict decoding error"))
      throw error;
    const why = error.message.replace(/^.* cannot be handled as a \w+: /, "");
    const subject = { group: "", plural: "", kind: "" };
    throw invalid(subject, "", [fieldError.invalid("patch", formatJson(result), why)]);
  }
}

function speaksOfVersion(body: Json): boolean {
  if (Array.isArray(body))
    return body.some(
      (operation) => isRecord(operation) && operation.path === "/metadata/resourceVersion",
    );
  return isRecord(body) && isRecord(body.metadata) && body.metadata.resourceVersion !== undefined;
}
