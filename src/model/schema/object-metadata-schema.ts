/** The schema of `metadata`. It is the same for all kinds, so their own schemas do not contain it. */
import type { Schema } from "./schema.ts";

const text: Schema = { type: "string", nullable: true };
const number: Schema = { type: "integer", nullable: true };
const texts: Schema = { type: "object", nullable: true, additionalProperties: { type: "string" } };
const anything: Schema = { "x-kubernetes-preserve-unknown-fields": true };

export const metadataSchema: Schema = {
  type: "object",
  properties: {
    name: text,
    generateName: text,
    namespace: text,
    labels: texts,
    annotations: texts,
    finalizers: anything,
    ownerReferences: anything,
    managedFields: anything,
    uid: text,
    selfLink: text,
    resourceVersion: text,
    generation: number,
    creationTimestamp: text,
    deletionTimestamp: text,
    deletionGracePeriodSeconds: number,
  },
};
