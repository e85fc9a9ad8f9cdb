/** The Services that charts and Gateways would make, as far as the usual keys tell (REPO-11). No chart is rendered. */
import {textsAt, isRecord, type Json, type JsonObject } from "../../../base/index.ts";
import { otherLoadBalancers } from "../../../model/config/index.ts";
import {
  manifestOfTraced,
  maxDepth,
  partAt,
  partsOf,
  textAt,
  traced,
  type Traced,
  valued,
  withFields,
  withPart,
} from "../kustomize/traced.ts";
import { type Manifest, metadataOf } from "../manifest.ts";
import { otherProductOf } from "../other-products.ts";
import type { HelmRelease } from "./helm-releases.ts";

const otherKeys = otherLoadBalancers.flatMap((of) => [...of.addresses, ...of.pool, ...of.sharing]);

/** Whether the annotation asks any load balancer for an address, a pool or sharing. */
function isRequestKey(key: string): boolean {
  return /^metallb\.[\w.]+\/(?!ip-allocated)/.test(key) || otherKeys.includes(key);
}

interface Place {
  readonly node: Traced;
  readonly keys: readonly string[];
}

/** All mappings in the values, without those that are turned off, and without the insides of whole objects. */
function* placesIn(node: Traced, keys: readonly string[]): Generator<Place> {
  if (typeof node.json !== "object" || keys.length > maxDepth) return;
  if (textAt(node, "enabled") === "false") return;
  if (isRecord(node.json)) yield { node, keys };
  if (isWholeObject(node)) return;
  for (const [key, part] of partsOf(node)) {
    if (key !== "spec" || serviceFields({ node, keys }) === undefined)
      yield* placesIn(part, [...keys, key]);
  }
}

function isWholeObject(node: Traced): boolean {
  return textAt(node, "apiVersion") !== "" && textAt(node, "kind") !== "";
}

/** The Services of a release, and the objects in its values that configure another load balancer. */
export function impliedByRelease(release: HelmRelease): readonly Manifest[] {
  const { values, name, namespace } = release;
  if (values === undefined) return [];
  const places = [...placesIn(values, [])];
  const base = textAt(values, "fullnameOverride") || name;
  const names = new Set<string>();
  const services = places.flatMap((place) => {
    if (isWholeObject(place.node)) return wholeService(place.node, namespace) ?? [];
    const fields = serviceFields(place);
    if (fields === undefined) return [];
    const usual = serviceName(base, place.keys);
    const unique = names.has(usual) ? `${usual}-${names.size + 1}` : usual;
    names.add(unique);
    return impliedService(place.node, fields, { name: unique, namespace });
  });
  const whole = places
    .filter(({ node }) => isWholeObject(node))
    .map(({ node }) => manifestOfTraced(node));
  const others = [...whole, ...otherConfiguration(release, places)].filter(
    ({ object }) => otherProductOf(object) !== undefined,
  );
  return [...services.map((service) => ({ ...service, impliedBy: name })), ...others];
}

/** Many charts apply the objects that a value such as `extraObjects` lists. */
function wholeService(node: Traced, home: string): Manifest | undefined {
  const fields = textAt(node, "kind") === "Service" ? serviceFields({ node, keys: [] }) : undefined;
  if (fields === undefined) return undefined;
  const [annotations, labels] = ["annotations", "labels"].map((key) =>
    partAt(node, "metadata", key),
  );
  const name = textAt(node, "metadata", "name");
  const namespace = textAt(node, "metadata", "namespace") || home;
  return impliedService(node, { ...fields, annotations, labels }, { name, namespace });
}

/** `controller.service` gives `NAME-controller`, and both `service.dns` and `serviceDns` give `NAME-dns`. */
function serviceName(base: string, keys: readonly string[]): string {
  const words = keys
    .flatMap((key) => key.split(/(?=[A-Z][a-z])|(?<=[a-z])(?=[A-Z])|[^A-Za-z\d]+/))
    .map((word) => word.toLowerCase())
    .filter((word) => !/^(?:services?|svc|main|app|spec|)$/.test(word));
  const own = base.split("-");
  return [base, ...words.filter((word) => !own.includes(word))].join("-");
}

const specKeys = ["loadBalancerIP", "loadBalancerClass", "externalTrafficPolicy", "ipFamilyPolicy"];

interface ServiceFields {
  readonly annotations: Traced | undefined;
  readonly labels?: Traced | undefined;
  readonly spec: ReadonlyMap<string, Traced>;
}

/** Undefined unless the mapping describes a Service of type LoadBalancer. Several charts have that type as their default. */
function serviceFields({ node, keys }: Place): ServiceFields | undefined {
  const field = (key: string) => partAt(node, key) ?? partAt(node, "spec", key);
  const isFlat = partAt(node, "serviceType") !== undefined;
  const type = textAt(field(isFlat ? "serviceType" : "type"));
  const annotations =
    partAt(node, "serviceAnnotations") ?? (isFlat ? undefined : partAt(node, "annotations"));
  const isNamed = keys.slice(-2).some((key) => /service(?!Account|Monitor)|svc/i.test(key));
  const asks =
    textAt(field("loadBalancerIP")) !== "" || [...partsOf(annotations).keys()].some(isRequestKey);
  if (type !== "LoadBalancer" && !(type === "" && isNamed && asks)) return undefined;
  const spec = specKeys.flatMap((key) => {
    const part = field(key);
    return typeof part?.json === "string" && part.json !== "" ? [[key, part] as const] : [];
  });
  return { annotations, labels: isFlat ? undefined : partAt(node, "labels"), spec: new Map(spec) };
}

/** Helm's templates write annotations and labels as texts. */
function onlyTexts(node: Traced): Traced {
  const parts = [...partsOf(isRecord(node.json) ? node : undefined)]
    .filter(([, { json }]) => typeof json !== "object")
    .map(([key, part]) => [key, valued(part, textAt(part))] as const);
  return withFields(node, new Map(parts));
}

/** Charts pass many values through `tpl`, whose result is not known here. */
const isTemplate = (part: Traced): boolean => textAt(part).includes("{{");

function plainTexts(node: Traced): Traced {
  const parts = [...partsOf(onlyTexts(node))].filter(([, part]) => !isTemplate(part));
  return withFields(node, new Map(parts));
}

function impliedService(
  at: Traced,
  { annotations, labels, spec }: ServiceFields,
  { name, namespace }: { readonly name: string; readonly namespace: string },
): Manifest {
  // The families are often set elsewhere.
  const hasTwo = [...partsOf(annotations)].some(
    ([key, part]) =>
      /ips$|addresses$/i.test(key) && /:/.test(textAt(part)) && /\./.test(textAt(part)),
  );
  const metadata = { name, ...(namespace !== "" && { namespace }) };
  let node = valued(at, {
    apiVersion: "v1",
    kind: "Service",
    metadata,
    spec: { type: "LoadBalancer", ...(hasTwo && { ipFamilyPolicy: "PreferDualStack" }) },
  });
  if (annotations) node = withPart(node, ["metadata", "annotations"], plainTexts(annotations));
  if (labels) node = withPart(node, ["metadata", "labels"], plainTexts(labels));
  for (const [key, part] of spec) if (!isTemplate(part)) node = withPart(node, ["spec", key], part);
  return manifestOfTraced(node);
}

/** Controllers of the Gateway API copy these annotations to the Service that they make. */
export function impliedByGateway(manifest: Manifest): readonly Manifest[] {
  if (manifest.kind !== "Gateway") return [];
  const at = partAt(traced(manifest.object, manifest), "spec", "infrastructure");
  const annotations = partAt(at, "annotations");
  if (at === undefined || ![...partsOf(annotations).keys()].some(isRequestKey)) return [];
  const { name, namespace = "" } = metadataOf(manifest.object);
  const fields = { annotations, labels: partAt(at, "labels"), spec: new Map() };
  return [
    { ...impliedService(at, fields, { name: `${name}-gateway`, namespace }), impliedBy: name },
  ];
}

/** What the charts of kube-vip, its cloud provider and PureLB make of their values. */
function otherConfiguration(
  { chart, name }: HelmRelease,
  places: readonly Place[],
): readonly Manifest[] {
  return places.flatMap(({ node, keys }) => {
    const object = configurationAt(node, keys.at(-1) ?? "", `${chart} ${name} ${keys.join()}`);
    return object === undefined ? [] : manifestOfTraced(valued(node, object));
  });
}

function configurationAt(node: Traced, key: string, names: string): JsonObject | undefined {
  if (key === "serviceGroup" && textAt(node, "create") === "true") {
    const metadata = { name: textAt(node, "name") || "default" };
    const spec = partAt(node, "spec")?.json ?? {};
    return { apiVersion: "purelb.io/v1", kind: "ServiceGroup", metadata, spec };
  }
  if (!/kube-?vip/i.test(names)) return undefined;
  const texts = (part: Traced | undefined) => (part ? textsAt(onlyTexts(part).json) : {});
  if (key === "data")
    return {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "kubevip" },
      data: texts(node),
    };
  if (partAt(node, "env") === undefined) return undefined;
  const given = { svc_enable: "true", vip_arp: "true", ...texts(partAt(node, "env")) };
  const env: Json[] = Object.entries({ address: textAt(node, "config", "address"), ...given }).map(
    ([name, value]) => ({ name, value }),
  );
  const spec = { containers: [{ image: "kube-vip", env }] };
  return { apiVersion: "v1", kind: "Pod", metadata: { name: "kube-vip" }, spec };
}
