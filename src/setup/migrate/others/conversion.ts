/** The objects that the configuration of another load balancer becomes, and what is left behind. */
import {
  fieldAt,
  listAt,
  isRecord,
  formatJson,
  type Json,
  type JsonObject,
  textOf,
} from "../../../base/index.ts";
import { apiVersionOf, type Service } from "../../../model/kube/index.ts";
import { metadataOf } from "../../../inspect/manifests/index.ts";

export type SpecFields = Readonly<Record<string, Json | undefined>>;

export interface ConvertedPool {
  name: string;
  /** As written, so they may have placeholders. */
  entries: readonly string[];
  autoAssign: boolean;
  avoidBuggyIPs?: boolean;
  namespaces?: Set<string>;
  /** The other fields of `serviceAllocation`. */
  allocation?: SpecFields;
  annotations?: Readonly<Record<string, string>>;
  /** It is announced like this pool, from which its addresses were taken. */
  origin?: string;
}

export interface ObjectDraft {
  readonly kind: "L2Advertisement" | "BGPAdvertisement" | "BGPPeer" | "BFDProfile";
  readonly name: string;
  /** An advertisement without `ipAddressPools` is for all pools of the conversion. */
  readonly spec: JsonObject;
  readonly annotations: JsonObject;
}

export interface ConversionInput {
  /** The configuration of the one load balancer. */
  readonly objects: readonly JsonObject[];
  /** Those of type LoadBalancer. */
  readonly services: readonly Service[];
  readonly nodeAddresses: ReadonlySet<string>;
}

export class Conversion {
  readonly pools: ConvertedPool[] = [];
  readonly drafts: ObjectDraft[] = [];
  /** Classes beyond the usual ones. */
  readonly classes = new Set<string>();
  /** Addresses that no pool may have, each with what it is. */
  readonly excluded = new Map<string, string>();
  /** What is not carried over, or carried over with a change. */
  readonly remarks = new Set<string>();
  /** The drafts of each kind: their names by `sameKey` of their spec, and as a set. */
  readonly #added = new Map<string, { bySpec: Map<string, string>; names: Set<string> }>();

  /** Returns the name, which is made valid and unique. An object that equals an earlier one is added once. */
  add(kind: ObjectDraft["kind"], wanted: string, fields: SpecFields, own: SpecFields = {}): string {
    const [spec, annotations] = [onlySet(fields), onlySet(own)];
    const added = this.#added.get(kind) ?? {
      bySpec: new Map<string, string>(),
      names: new Set<string>(),
    };
    this.#added.set(kind, added);
    const key = sameKey(spec);
    const equal = added.bySpec.get(key);
    if (equal !== undefined) return equal;
    const base =
      wanted
        .toLowerCase()
        .match(/[a-z\d]+/g)
        ?.join("-")
        .slice(0, 60)
        .replace(/-$/, "") ?? "unnamed";
    const name = added.names.has(base) ? `${base}-${added.bySpec.size + 1}` : base;
    added.bySpec.set(key, name);
    added.names.add(name);
    this.drafts.push({ kind, name, spec, annotations });
    return name;
  }

  remark(object: JsonObject | string, text: string): void {
    this.remarks.add(`${typeof object === "string" ? object : kindAndName(object)}: ${text}`);
  }

  /** Names the fields of `part` that are set and not among the `carried` ones, so that none is dropped in silence. */
  leaveRest(object: JsonObject, part: Json | undefined, carried: readonly string[]): void {
    const rest = Object.keys(onlySet(isRecord(part) ? part : {})).filter(
      (key) => !carried.includes(key),
    );
    if (rest.length > 0) this.remark(object, `not carried over: ${rest.join(", ")}`);
  }
}

/** Equal for equal values, in whatever order their fields are. */
export function sameKey(json: Json | undefined): string {
  if (Array.isArray(json)) return `[${json.map(sameKey).join()}]`;
  if (!isRecord(json)) return formatJson(json ?? null);
  const keys = Object.keys(json).filter((key) => json[key] !== undefined);
  return `{${keys
    .sort()
    .map((key) => `${formatJson(key)}:${sameKey(json[key])}`)
    .join()}}`;
}

function kindAndName(object: JsonObject): string {
  return `${textOf(object["kind"])} ${metadataOf(object).name}`;
}

export function ofKind(objects: readonly JsonObject[], kind: string): readonly JsonObject[] {
  return objects.filter((object) => object["kind"] === kind);
}

export function wordAt(json: Json | undefined, ...keys: readonly string[]): string {
  return textOf(fieldAt(json, ...keys) ?? "").trim();
}

export function wordsAt(json: Json | undefined, ...keys: readonly string[]): readonly string[] {
  return listAt(json, ...keys).map((item) => wordAt(item));
}

/** A placeholder stays a text. */
export function numberOf(json: Json | undefined): Json | undefined {
  return typeof json === "string" && /^\d+$/.test(json) ? Number(json) : json;
}

export function secondsOf(json: Json | undefined): string | undefined {
  return json ? `${textOf(json)}s` : undefined;
}

/** Without the fields that say nothing: absent, false, zero or empty. */
export function onlySet(fields: SpecFields): JsonObject {
  const isSet = (value: Json | undefined): boolean =>
    !!value && (typeof value !== "object" || Object.keys(value).length > 0);
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => isSet(value)),
  ) as JsonObject;
}

/** The objects to apply: peers first, as advertisements name them. */
export function objectsOf({ pools, drafts }: Conversion, namespace: string): readonly JsonObject[] {
  const object = ({
    kind,
    name,
    spec,
    annotations,
  }: Omit<ObjectDraft, "kind"> & { kind: ObjectDraft["kind"] | "IPAddressPool" }) => {
    return {
      apiVersion: apiVersionOf(kind),
      kind,
      metadata: onlySet({ name, namespace, annotations }),
      spec,
    };
  };
  const { advertisements = [], others = [] } = Object.groupBy(drafts, ({ kind }) =>
    kind.endsWith("Advertisement") ? "advertisements" : "others",
  );
  const byOrigin = Map.groupBy(pools.keys(), (at) => pools[at]!.origin ?? pools[at]!.name);
  return [
    ...others.map(object),
    ...pools.map((pool) =>
      object({
        kind: "IPAddressPool",
        name: pool.name,
        spec: specOf(pool),
        annotations: { ...pool.annotations },
      }),
    ),
    ...advertisements.flatMap((draft) => {
      const named = wordsAt(draft.spec, "ipAddressPools");
      const chosen =
        named.length === 0
          ? pools.keys()
          : new Set(named.flatMap((name) => byOrigin.get(name) ?? []));
      const ipAddressPools = [...chosen].sort((a, b) => a - b).map((at) => pools[at]!.name);
      return ipAddressPools.length === 0
        ? []
        : object({ ...draft, spec: { ...draft.spec, ipAddressPools } });
    }),
  ];
}

function specOf({
  entries,
  autoAssign,
  avoidBuggyIPs,
  namespaces,
  allocation,
}: ConvertedPool): JsonObject {
  const serviceAllocation = onlySet({ ...allocation, namespaces: [...(namespaces ?? [])] });
  return {
    ...onlySet({ addresses: [...entries], avoidBuggyIPs, serviceAllocation }),
    ...(!autoAssign && { autoAssign }),
  };
}
