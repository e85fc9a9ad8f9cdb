/** Converts BGPPeer objects between v1beta1 and v1beta2, which is the stored version (CRD-15, CRD-16). */

import { isRecord } from "../../base/index.ts";
import { stringOrEmpty, type UncheckedObject } from "./untrusted-json.ts";

export type ConversionResult =
  | { readonly ok: true; readonly object: UncheckedObject }
  | { readonly ok: false; readonly error: string };

const group = "metallb.io";
const older = `${group}/v1beta1`;
const newer = `${group}/v1beta2`;

/** Fields with the same name and meaning in both versions. */
const shared = [
  "myASN",
  "peerASN",
  "peerAddress",
  "sourceAddress",
  "peerPort",
  "routerID",
  "password",
  "bfdProfile",
  "ebgpMultiHop",
] as const;

/** Converts the object to the version `wanted`, without its status. */
export function convertBgpPeer(object: unknown, wanted: unknown): ConversionResult {
  if (!isRecord(object) || object.kind !== "BGPPeer" || !isVersion(object.apiVersion)) {
    return fault(object, `only BGPPeer objects of ${older} and ${newer} are converted`);
  }
  if (!isVersion(wanted)) return fault(object, `it has no version "${stringOrEmpty(wanted)}"`);
  if (wanted === object.apiVersion) return { ok: true, object };
  const { kind, metadata, spec } = object;
  if (!isRecord(spec)) return fault(object, "spec: must be an object");
  const selectors: unknown = spec.nodeSelectors ?? [];
  if (!Array.isArray(selectors) || !selectors.every(isSelector)) {
    return fault(object, "spec.nodeSelectors: must be a list of selectors");
  }
  const convert = wanted === newer ? toNewer : toOlder;
  const converted = { ...convert(spec, selectors), ...timersOf(spec) };
  return { ok: true, object: { apiVersion: wanted, kind, metadata, spec: converted } };
}

function isVersion(version: unknown): version is string {
  return version === older || version === newer;
}

function fault(object: unknown, error: string): ConversionResult {
  const metadata = isRecord(object) && isRecord(object.metadata) ? object.metadata : {};
  const name = `${stringOrEmpty(metadata.namespace)}/${stringOrEmpty(metadata.name)}`;
  return { ok: false, error: `BGPPeer ${name}: ${error}` };
}

interface Selector {
  readonly matchLabels?: UncheckedObject | null;
  readonly matchExpressions?: readonly UncheckedObject[] | null;
}

function isSelector(value: unknown): value is Selector {
  if (!isRecord(value)) return false;
  const { matchLabels, matchExpressions } = value;
  const expressions = matchExpressions ?? [];
  return isRecord(matchLabels ?? {}) && Array.isArray(expressions) && expressions.every(isRecord);
}

function toNewer(spec: UncheckedObject, selectors: readonly Selector[]): UncheckedObject {
  return { ...sharedOf(spec), ...selectorsOf(selectors, withoutEmptyValues) };
}

function withoutEmptyValues({ values, ...expression }: UncheckedObject): UncheckedObject {
  return Array.isArray(values) && values.length > 0 ? { ...expression, values } : expression;
}

/** Fields that only v1beta1 requires get their zero value if they are absent. */
function toOlder(spec: UncheckedObject, selectors: readonly Selector[]): UncheckedObject {
  const withValues = (object: UncheckedObject) => ({ ...object, values: object.values ?? [] });
  return { peerASN: 0, peerAddress: "", ...sharedOf(spec), ...selectorsOf(selectors, withValues) };
}

/** Empty parts of selectors are left out, in both versions. */
function selectorsOf(
  selectors: readonly Selector[],
  convertExpression: (expression: UncheckedObject) => UncheckedObject,
): UncheckedObject {
  const nodeSelectors = selectors.map(({ matchLabels, matchExpressions }) => ({
    ...(Object.keys(matchLabels ?? {}).length > 0 ? { matchLabels } : {}),
    ...((matchExpressions ?? []).length > 0
      ? { matchExpressions: (matchExpressions ?? []).map(convertExpression) }
      : {}),
  }));
  return nodeSelectors.length > 0 ? { nodeSelectors } : {};
}

/** Fields with a zero value are left out, because v1beta2 does not allow the `peerPort: 0` of v1beta1. */
function sharedOf(spec: UncheckedObject): UncheckedObject {
  const given = shared.filter((field) => field === "myASN" || Boolean(spec[field]));
  return Object.fromEntries(given.map((field) => [field, spec[field]]));
}

/** A timer that is absent in one version is zero in the other. */
function timersOf({ holdTime, keepaliveTime }: UncheckedObject): UncheckedObject {
  return { holdTime: holdTime ?? "0s", keepaliveTime: keepaliveTime ?? "0s" };
}
