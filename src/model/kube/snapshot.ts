/** What the command line knows of a cluster. Lists fill it for a verb, and watches for a live view (VIEW-5). */
import { apiVersionOf, type Kind } from "./kinds.ts";
import { objectKey } from "./object-key.ts";
import type { KubeObject } from "./objects.ts";

/** It belongs to one namespace of MetalLB: of some kinds it has only the objects in that one. */
export class ClusterSnapshot {
  /** They are in another namespace than the other pods. Undefined: they are not listed yet. */
  controlPlanePods: readonly KubeObject[] | undefined;
  readonly #objects = new Map<Kind, Map<string, KubeObject>>();
  readonly #listed = new Set<Kind>();

  /** By key. Undefined if the kind does not exist, may not be read, or is not listed yet. */
  all<T extends KubeObject>(kind: Kind): ReadonlyMap<string, T> | undefined {
    return this.#listed.has(kind) ? this.received(kind) : undefined;
  }

  /** By key, whatever has arrived. It may be a part, or out of date. */
  received<T extends KubeObject>(kind: Kind): ReadonlyMap<string, T> {
    return (this.#objects.get(kind) ?? new Map()) as ReadonlyMap<string, T>;
  }

  /** Replaces all objects of the kind by those of a complete list. */
  fill(kind: Kind, objects: readonly KubeObject[]): void {
    this.#objects.delete(kind);
    for (const object of objects) this.set(kind, objectKey(object.metadata), object);
    this.#listed.add(kind);
  }

  /** Undefined: the object was deleted. */
  set(kind: Kind, key: string, object: KubeObject | undefined): void {
    const objects = this.#objects.get(kind) ?? new Map<string, KubeObject>();
    this.#objects.set(kind, objects);
    // A list has the kind of its items once, and the items do not repeat it.
    if (object) objects.set(key, { ...object, apiVersion: apiVersionOf(kind), kind });
    else objects.delete(key);
  }

  setListed(kind: Kind, isListed: boolean): void {
    if (isListed) this.#listed.add(kind);
    else this.#listed.delete(kind);
  }
}
