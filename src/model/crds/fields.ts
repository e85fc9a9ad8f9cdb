/** Building blocks for schemas. A field has a type, limits and a description. */
import type { Schema } from "../schema/index.ts";

type Limits = Omit<Schema, "type" | "description" | "properties" | "items">;

export function textField(description: string, limits: Limits = {}): Schema {
  return { type: "string", description, ...limits };
}

/** Without a `default` an absent field stays absent. */
export function flagField(description: string, limits: Limits = {}): Schema {
  return { type: "boolean", description, ...limits };
}

/** An integer. */
export function whole(description: string, limits: Limits = {}): Schema {
  return { type: "integer", description, ...limits };
}

export function int32(description: string, limits: Limits = {}): Schema {
  return whole(description, { format: "int32", ...limits });
}

export function int64(description: string, limits: Limits = {}): Schema {
  return whole(description, { format: "int64", ...limits });
}

/** An AS number of four octets (RFC 6793). */
export function asNumber(description: string, minimum = 0): Schema {
  return int64(description, { minimum, maximum: 4_294_967_295 });
}

export function listField(items: Schema, description: string, limits: Limits = {}): Schema {
  return { type: "array", description, items, ...limits };
}

export function texts(description: string): Schema {
  return listField({ type: "string" }, description);
}

/** A map with named fields. */
export function record(
  description: string,
  properties: Record<string, Schema>,
  limits: Limits = {},
): Schema {
  return { type: "object", description, properties, ...limits };
}

/** A map that may be empty. */
export function empty(description: string): Schema {
  return { type: "object", description };
}

const matchLabels: Schema = {
  type: "object",
  description: "Labels that must all be there with exactly these values.",
  additionalProperties: { type: "string" },
};

/** Kubernetes' label selector (CRD-3). A server-side apply replaces it as a whole. */
export function labelSelector(description: string): Schema {
  const matchExpressions = listField(
    record(
      "One condition on one label.",
      {
        key: textField("The key of the label."),
        operator: textField("How the label is tested: In, NotIn, Exists or DoesNotExist."),
        values: listField(
          { type: "string" },
          "The values of In and NotIn, at least one; none for Exists and DoesNotExist.",
          { "x-kubernetes-list-type": "atomic" },
        ),
      },
      { required: ["key", "operator"] },
    ),
    "Conditions that must all hold.",
    { "x-kubernetes-list-type": "atomic" },
  );
  const atomic = { "x-kubernetes-map-type": "atomic" } as const;
  return record(description, { matchExpressions, matchLabels }, atomic);
}

/** A list of selectors, one of which must match. */
export function labelSelectors(description: string): Schema {
  return listField(
    labelSelector("Matches what fulfils all of its parts; everything when it has none."),
    description,
  );
}

/** The selector of BGPPeer v1beta1, which has its own type and is stricter than that of Kubernetes (CRD-13). */
export function oldNodeSelector(description: string): Schema {
  const matchExpressions = listField(
    record(
      "One condition on one label.",
      {
        key: textField("The key of the label."),
        operator: textField("How the label is tested: In, NotIn, Exists or DoesNotExist."),
        values: listField({ type: "string" }, "The values that the label is compared with.", {
          minItems: 1,
        }),
      },
      { required: ["key", "operator", "values"] },
    ),
    "Conditions that must all hold.",
  );
  return record(description, { matchExpressions, matchLabels });
}

/** A text that cannot be changed later. */
export function fixedText(description: string): Schema {
  const fixed = { rule: "self == oldSelf", message: "cannot be changed once it is set" };
  return textField(description, { "x-kubernetes-validations": [fixed] });
}

/** The condition of Kubernetes, with its limits. */
const condition = record(
  "One finding.",
  {
    lastTransitionTime: textField("When the condition was found so.", { format: "date-time" }),
    message: textField("What is wrong, for people.", { maxLength: 32_768 }),
    observedGeneration: int64("The generation of the object that was looked at.", { minimum: 0 }),
    reason: textField("Why, in one word for programs.", {
      minLength: 1,
      maxLength: 1024,
      pattern: "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$",
    }),
    status: textField("Whether it holds.", { enum: ["True", "False", "Unknown"] }),
    type: textField("What was looked at.", {
      maxLength: 316,
      pattern:
        "^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?" +
        "(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$",
    }),
  },
  { required: ["lastTransitionTime", "message", "reason", "status", "type"] },
);

/** A list with one condition of each type. */
export function conditions(description: string): Schema {
  return listField(condition, description, {
    "x-kubernetes-list-map-keys": ["type"],
    "x-kubernetes-list-type": "map",
  });
}
