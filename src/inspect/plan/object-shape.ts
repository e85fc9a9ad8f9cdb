/** Checks whether an object that a user wrote has the shape that the rules need. */
import { isRecord } from "../../base/index.ts";
import type { Finding } from "../../model/config/index.ts";
import { quoted, type KubeObject } from "../../model/kube/index.ts";

/** A part of the object with a wrong type. */
interface Misfit {
  readonly path: string;
  readonly wanted: "a text" | "a whole number" | "a list" | "a mapping";
  readonly value?: unknown;
}

/** Returns the first part with a wrong type, or undefined. */
type Shape = (value: unknown, path: string) => Misfit | undefined;

const text: Shape = (value, path) =>
  typeof value === "string" ? undefined : { path, wanted: "a text", value };
const whole: Shape = (value, path) =>
  Number.isInteger(value) ? undefined : { path, wanted: "a whole number", value };

const listOf =
  (item: Shape): Shape =>
  (value, path) => {
    if (!Array.isArray(value)) return { path, wanted: "a list", value };
    return firstFault(value, (one, index) => item(one, `${path}[${index}]`));
  };

const textMap: Shape = (value, path) => {
  if (!isRecord(value)) return { path, wanted: "a mapping", value };
  return firstFault(Object.entries(value), ([key, one]) => text(one, `${path}.${key}`));
};

/** Kubernetes treats fields with the value null as absent. Fields that are not listed may have any value. */
const record =
  (fields: Readonly<Record<string, Shape>>): Shape =>
  (value, path) => {
    if (!isRecord(value)) return { path, wanted: "a mapping", value };
    return firstFault(Object.entries(fields), ([name, shape]) => {
      const field = Object.hasOwn(value, name) ? value[name] : undefined;
      const fieldPath = path === "" ? name : `${path}.${name}`;
      return field === undefined || field === null ? undefined : shape(field, fieldPath);
    });
  };

const metadata = record({
  name: text,
  namespace: text,
  labels: textMap,
  annotations: textMap,
  creationTimestamp: text,
});

const endpointAddress = record({ ip: text, nodeName: text });
const subset = record({
  addresses: listOf(endpointAddress),
  notReadyAddresses: listOf(endpointAddress),
});
const port = record({ protocol: text, port: whole });
const serviceSpec = record({
  type: text,
  clusterIP: text,
  clusterIPs: listOf(text),
  ipFamilies: listOf(text),
  ipFamilyPolicy: text,
  ports: listOf(port),
  selector: textMap,
  externalTrafficPolicy: text,
  externalIPs: listOf(text),
  loadBalancerIP: text,
  loadBalancerClass: text,
});
const ingress = listOf(record({ ip: text, hostname: text }));

const shapes = new Map<string, Shape>([
  ["Service", record({ spec: serviceSpec, status: record({ loadBalancer: record({ ingress }) }) })],
  [
    "Node",
    record({
      status: record({
        conditions: listOf(record({ type: text, status: text })),
        addresses: listOf(record({ type: text, address: text })),
      }),
    }),
  ],
  [
    "EndpointSlice",
    record({ endpoints: listOf(record({ nodeName: text, conditions: record({}) })) }),
  ],
  ["Endpoints", record({ subsets: listOf(subset) })],
  ["ConfigMap", record({ data: textMap })],
  ["Secret", record({ type: text, data: textMap, stringData: textMap })],
]);

/** A finding if the object cannot be used, or undefined. */
export function findMalformed(object: KubeObject): Finding | undefined {
  const { kind = "" } = object;
  const name: unknown = isRecord(object.metadata) ? object.metadata.name : undefined;
  const isNamed = typeof name === "string" && name !== "";
  const fault = isNamed
    ? (metadata(object.metadata, "metadata") ?? shapes.get(kind)?.(object, ""))
    : ({ path: "metadata.name", wanted: "a text" } as const);
  if (fault === undefined) return undefined;
  // LOG-3: a secret without its quotes is still a secret, so it is not shown.
  const isShown = isScalar(fault.value) && kind !== "Secret";
  const shown = isShown ? ` ${quoted(String(fault.value))}` : "";
  const problem = isNamed
    ? `the value${shown} is not ${fault.wanted}`
    : "the object has no name that is a text";
  return {
    code: "PLAN-4",
    severity: "error",
    object: `${kind} ${typeof name === "string" ? name : "without a name"}`,
    path: fault.path,
    message: `${problem}, so the object is left out`,
    fix: fixOf(fault),
  };
}

function fixOf({ wanted, value }: Misfit): string {
  if (wanted === "a text" && isScalar(value)) return "put it in quotes, so that it is text";
  const isNumber = typeof value === "string" && /^\d+$/.test(value);
  return wanted === "a whole number" && isNumber ? "write it without quotes" : `write ${wanted}`;
}

function isScalar(value: unknown): boolean {
  return ["string", "number", "boolean"].includes(typeof value);
}

function firstFault<T>(
  values: readonly T[],
  faultOf: (value: T, index: number) => Misfit | undefined,
): Misfit | undefined {
  for (const [index, value] of values.entries()) {
    const fault = faultOf(value, index);
    if (fault !== undefined) return fault;
  }
  return undefined;
}
