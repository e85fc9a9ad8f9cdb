/** The definitions of MetalLB's custom resources. manifests/crds/ is written from them. */
export { customResourceDefinitions } from "./custom-resources.ts";
export type { CustomResourceDefinition } from "./definition.ts";
