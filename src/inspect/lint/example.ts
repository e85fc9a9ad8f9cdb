/** Example objects for findings, which users can copy into a file. */
import { stringify } from "yaml";
import type { Json, JsonObject } from "../../base/index.ts";

interface ExampleObject {
  readonly kind: string;
  readonly name: string;
  readonly namespace: string;
  readonly spec?: JsonObject;
}

/** YAML of custom resources of MetalLB, with separators between them. */
export function exampleOf(...objects: readonly ExampleObject[]): string {
  return objects
    .map(({ kind, name, namespace, spec }) => {
      const apiVersion = `metallb.io/${kind === "BGPPeer" ? "v1beta2" : "v1beta1"}`;
      const metadata = { name, namespace };
      const object: Json = { apiVersion, kind, metadata, ...(spec && { spec }) };
      return stringify(object, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });
    })
    .join("---\n");
}
