/** Applies schemas of Kubernetes to objects: defaults, unknown fields, faults. */
export { metadataFaults, objectFaults, type Fault } from "./faults.ts";
export { hasRules } from "./cel-rules.ts";
export {
  fieldError,
  hidesRules,
  unless,
  unlessOneOf,
  unlessSame,
  type Cause,
} from "./field-error.ts";
export { applyDefaults, withoutEmptyFields, withoutUnknownFields } from "./schema-fields.ts";
export { metadataSchema } from "./object-metadata-schema.ts";
export { fieldSchema, isClosed, type Schema } from "./schema.ts";
export { validateObject } from "./validation.ts";
export { fits, jsonType } from "./value-type.ts";
