/** The annotations that users write on Services, with the current or the deprecated prefix (IPAM-70, IPAM-71). */
import type { ServiceView } from "../../model/kube/index.ts";

const prefix = "metallb.io";
const deprecatedPrefix = "metallb.universe.tf";

export interface Annotation {
  /** The key as the user wrote it, or with the current prefix if there is no such annotation. */
  readonly key: string;
  /** Empty if there is no such annotation. */
  readonly value: string;
}

/** Reads one annotation. The current prefix takes precedence over the deprecated one, even with an empty value (IPAM-70). */
export function readAnnotation(
  { annotations }: ServiceView,
  name: "address-pool" | "loadBalancerIPs" | "allow-shared-ip",
): Annotation {
  for (const key of [`${prefix}/${name}`, `${deprecatedPrefix}/${name}`]) {
    const value = Object.hasOwn(annotations, key) ? annotations[key] : undefined;
    if (value !== undefined) return { key, value };
  }
  return { key: `${prefix}/${name}`, value: "" };
}

/** IPAM-71: the keys that are still written with the deprecated prefix. */
export function deprecatedKeys({ annotations }: ServiceView): readonly string[] {
  return Object.keys(annotations).filter((key) => key.startsWith(deprecatedPrefix));
}
