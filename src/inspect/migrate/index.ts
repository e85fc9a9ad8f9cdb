/** Converts the ConfigMap to custom resources. */
export { migrate, type Migration } from "./migrate.ts";
export { findInlineConfigs } from "./inline-config.ts";
export { chartValuesOf } from "./chart-values.ts";
