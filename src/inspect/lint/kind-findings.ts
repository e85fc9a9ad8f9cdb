/** Finds objects that are meant for MetalLB but have a kind, group or version that does not exist (CRD-1). */
import { isRecord, type Json, type JsonObject } from "../../base/index.ts";
import { nearestName, type Finding } from "../../model/config/index.ts";
import {
  customResourceDefinitions,
  type CustomResourceDefinition,
} from "../../model/crds/index.ts";
import type { About } from "../../model/kube/index.ts";
import { exampleOf } from "./example.ts";
import { type Manifest, metadataOf } from "../manifests/index.ts";

const group = "metallb.io";

/** The object after the fixes, and the reason why it is invalid now. */
export interface MeantKind {
  readonly manifest: Manifest;
  readonly problems: readonly Omit<Finding, keyof About>[];
}

/** Kinds of other projects are ignored, even if they share a name with one of MetalLB's. */
export function meantKind(manifest: Manifest, namespace: string): MeantKind {
  const { apiVersion, kind } = manifest;
  // There may be very many of these.
  if (apiVersion === "v1" && coreKinds.has(kind)) return { manifest, problems: [] };
  return meantCoreKind(manifest) ?? meantOwnKind(manifest, namespace);
}

/** The kinds of Kubernetes that users write for MetalLB. */
const coreKinds: ReadonlySet<string> = new Set(["ConfigMap", "Endpoints", "Service"]);

/** Without this check a `Configmap` would count as an object of another project. */
function meantCoreKind(manifest: Manifest): MeantKind | undefined {
  const { apiVersion, kind } = manifest;
  const isKnown = definitions.has(kind) || kind.endsWith("List");
  const right = apiVersion === "v1" && !isKnown ? nearestName(kind, coreKinds) : undefined;
  if (right === undefined) return undefined;
  const object = { ...manifest.object, kind: right };
  const problems = [wrongKind(kind, right, "v1")];
  return { manifest: { ...manifest, kind: right, object }, problems };
}

function meantOwnKind(manifest: Manifest, namespace: string): MeantKind {
  const { apiVersion, kind } = manifest;
  const [, givenGroup = ""] = /^(.*?)\//.exec(apiVersion) ?? [];
  const meant =
    givenGroup === group || isLikeOurs(givenGroup, apiVersion) ? definitionOf(kind) : undefined;
  const isOurs = givenGroup === group || meant !== undefined;
  // The resource of MetalLB's operator is in the same group, but it is no configuration.
  if (!isOurs || kind === "MetalLB") return { manifest, problems: [] };
  if (meant === undefined) return { manifest, problems: [missingKind(manifest, namespace)] };
  const right = meant.names.kind;
  const version = servedVersion(apiVersion, meant);
  const problems = [
    ...(right === kind ? [] : [wrongKind(kind, right)]),
    ...(version.name === apiVersion ? [] : [wrongVersion(apiVersion, version)]),
  ];
  if (problems.length === 0) return { manifest, problems };
  const object = { ...manifest.object, apiVersion: version.name, kind: right };
  return { manifest: { ...manifest, apiVersion: version.name, kind: right, object }, problems };
}

interface ServedVersion {
  /** Group and version. */
  readonly name: string;
  /** The reason why the given group or version is wrong. */
  readonly problem: string;
}

function servedVersion(apiVersion: string, meant: CustomResourceDefinition["spec"]): ServedVersion {
  const served = meant.versions.map(({ name }) => `${group}/${name}`);
  const stored = `${group}/${meant.versions.find(({ storage }) => storage)?.name}`;
  const problem = apiVersion.startsWith("metallb.universe.tf/")
    ? "metallb.universe.tf is the prefix of old annotations, and no group of kinds"
    : `${meant.names.kind} has no version "${apiVersion}", only ${served.join(", ")}`;
  return { name: served.includes(apiVersion) ? apiVersion : stored, problem };
}

const definitions = new Map(customResourceDefinitions.map(({ spec }) => [spec.names.kind, spec]));

function definitionOf(kind: string): CustomResourceDefinition["spec"] | undefined {
  const exact = definitions.get(kind);
  if (exact !== undefined || kind === "AddressPool") return exact;
  return definitions.get(nearestName(kind, definitions.keys()) ?? "");
}

/** Calico and others have a BGPPeer too, and the kinds of FRR-K8s are in a subgroup of MetalLB's group. */
function isLikeOurs(givenGroup: string, apiVersion: string): boolean {
  if (givenGroup.endsWith(`.${group}`)) return false;
  const isBare = !apiVersion.includes("/") && /^v1(?:(?:alpha|beta)\d)?$/.test(apiVersion);
  return isBare || givenGroup.includes("metallb") || nearestName(givenGroup, [group]) !== undefined;
}

function wrongKind(kind: string, right: string, place = group): Omit<Finding, keyof About> {
  const message = `there is no kind "${kind}" in ${place}; did you mean "${right}"?`;
  return {
    code: "CRD-1",
    severity: "error",
    path: "kind",
    value: kind,
    message,
    fix: `write ${right}`,
  };
}

function wrongVersion(value: string, { name, problem }: ServedVersion): Omit<Finding, keyof About> {
  const at = { path: "apiVersion", value };
  return { code: "CRD-1", severity: "error", ...at, message: problem, fix: `write ${name}` };
}

function missingKind(manifest: Manifest, namespace: string): Omit<Finding, keyof About> {
  const { kind } = manifest;
  const at = { code: "CRD-1", severity: "error", path: "kind", value: kind } as const;
  if (kind === "AddressPool") {
    return {
      ...at,
      message: "there is no AddressPool since MetalLB 0.14",
      fix: "write an IPAddressPool and an advertisement for it",
      example: withoutAddressPool(manifest.object, namespace),
    };
  }
  const kinds = customResourceDefinitions
    .map(({ spec }) => spec.names.kind)
    .filter((name) => !/Status$|State$/.test(name));
  const message = `there is no kind "${kind}" in ${group}`;
  return { ...at, message, fix: `write one of ${kinds.join(", ")}` };
}

/** The AddressPool, converted to the objects that replaced it. */
function withoutAddressPool(object: JsonObject, ownNamespace: string): string {
  const { name, namespace = ownNamespace } = metadataOf(object);
  const { spec } = object;
  const { addresses, protocol, autoAssign, bgpAdvertisements } = isRecord(spec) ? spec : {};
  const pool = { addresses: addresses ?? [], ...(autoAssign !== undefined && { autoAssign }) };
  const isBgp = protocol === "bgp";
  const given = isBgp && Array.isArray(bgpAdvertisements) ? bgpAdvertisements : [];
  const details: readonly Json[] = given.length > 0 ? given : [{}];
  return exampleOf(
    { kind: "IPAddressPool", name, namespace, spec: pool },
    ...details.map((detail, index) => ({
      kind: isBgp ? "BGPAdvertisement" : "L2Advertisement",
      name: index === 0 ? name : `${name}-${index + 1}`,
      namespace,
      spec: { ipAddressPools: [name], ...(isRecord(detail) && detail) },
    })),
  );
}
