/**
 * The work of a controller manager after deletions: empties namespaces, and removes the dependents of deleted owners.
 */
import type { ApiObject } from "./api-object.ts";
import { discard } from "./delete.ts";
import { storageOf } from "./resource.ts";
import type { ServerState } from "./server-state.ts";
import type { StoreEvent } from "./store.ts";

/** An object with its table in the store. */
interface Stored {
  storage: string;
  object: ApiObject;
}

const namespaces = "/namespaces";

function ownersOf({ metadata }: ApiObject): string[] {
  return (metadata.ownerReferences ?? []).map(({ uid }) => uid);
}

/** Watches the store, and cleans up after deletions. Calling the result stops that. */
export function collectGarbage(state: ServerState): () => void {
  const collector = new Collector(state);
  collector.catchUp();
  return state.store.subscribe((event) => collector.observe(event));
}

class Collector {
  readonly #state: ServerState;
  /** All objects with owners, by uid. Few objects have any, and each deletion needs the dependents of one object. */
  readonly #owned = new Map<string, Stored>();

  constructor(state: ServerState) {
    this.#state = state;
  }

  /** Continues the deletions that were not finished when the server stopped. */
  catchUp(): void {
    const { store } = this.#state;
    const all = store
      .resources()
      .flatMap((storage) => store.list(storage).map((object) => ({ storage, object })));
    for (const object of all) this.#remember(object);
    for (const object of all) this.#advance(object);
  }

  observe({ type, resource: storage, object, previous }: StoreEvent): void {
    if (type !== "DELETED") {
      this.#remember({ storage, object });
      this.#advance({ storage, object });
      return;
    }
    this.#owned.delete(object.metadata.uid);
    for (const dependent of this.#dependentsOf(object)) this.#ownerGone(dependent);
    this.#continueOwners(previous ?? object);
    if (object.metadata.namespace) this.#finishNamespace(object.metadata.namespace);
  }

  #remember(stored: Stored): void {
    const { uid, ownerReferences } = stored.object.metadata;
    if (ownerReferences?.length) this.#owned.set(uid, stored);
    else this.#owned.delete(uid);
  }

  /** Read from the store again, because this part does not know of writes that are not yet on disk. */
  #dependentsOf(owner: ApiObject): Stored[] {
    const live = [...this.#owned.values()].flatMap(({ storage, object: { metadata } }) => {
      const object = this.#state.store.get(storage, metadata.namespace, metadata.name);
      return object ? [{ storage, object }] : [];
    });
    return live.filter(({ object }) => ownersOf(object).includes(owner.metadata.uid));
  }

  /** A dependent is deleted when it has no owner any more. */
  #ownerGone(dependent: Stored): void {
    const { store } = this.#state;
    const owners = ownersOf(dependent.object);
    const isOwner = ({ metadata }: ApiObject) => owners.includes(metadata.uid);
    if (!store.resources().some((storage) => store.list(storage).some(isOwner)))
      this.#delete(dependent);
  }

  /** One step of a deletion: empties a namespace, releases orphans, or removes dependents first. */
  #advance(owner: Stored): void {
    const { name, deletionTimestamp, finalizers = [] } = owner.object.metadata;
    if (!deletionTimestamp) return;
    if (owner.storage === namespaces) this.#empty(name);
    else if (finalizers.includes("orphan")) {
      for (const dependent of this.#dependentsOf(owner.object)) this.#release(dependent, owner);
      this.#unhold(owner, "orphan");
    } else if (finalizers.includes("foregroundDeletion")) this.#foreground(owner);
  }

  #foreground(owner: Stored): void {
    const dependents = this.#dependentsOf(owner.object);
    for (const dependent of dependents) this.#delete(dependent);
    const { uid } = owner.object.metadata;
    const blocks = dependents.some(({ object }) =>
      object.metadata.ownerReferences?.some(
        (reference) => reference.uid === uid && reference.blockOwnerDeletion,
      ),
    );
    if (!blocks) this.#unhold(owner, "foregroundDeletion");
  }

  /** Continues the deletion of the owners that waited for this dependent. */
  #continueOwners({ metadata }: ApiObject): void {
    const { store, registry } = this.#state;
    for (const { uid, kind, apiVersion, name } of metadata.ownerReferences ?? []) {
      const resource = registry.findKind(apiVersion, kind);
      if (!resource) continue;
      const storage = storageOf(resource);
      const object = store.get(storage, resource.namespaced ? metadata.namespace : undefined, name);
      if (object?.metadata.uid === uid) this.#advance({ storage, object });
    }
  }

  #release({ storage, object }: Stored, owner: Stored): void {
    const { ownerReferences = [], ...metadata } = object.metadata;
    const left = ownerReferences.filter(({ uid }) => uid !== owner.object.metadata.uid);
    const references = left.length > 0 ? { ownerReferences: left } : {};
    this.#state.store.put(storage, { ...object, metadata: { ...metadata, ...references } });
  }

  #unhold({ storage, object }: Stored, finalizer: string): void {
    const { store } = this.#state;
    const live = store.get(storage, object.metadata.namespace, object.metadata.name);
    if (!live?.metadata.finalizers?.includes(finalizer)) return;
    const { finalizers, ...metadata } = live.metadata;
    const left = finalizers.filter((otherFinalizer) => otherFinalizer !== finalizer);
    if (left.length === 0) store.remove(storage, { ...live, metadata });
    else store.put(storage, { ...live, metadata: { ...metadata, finalizers: left } });
  }

  #empty(namespace: string): void {
    const { store } = this.#state;
    for (const storage of store.resources().filter((resource) => resource !== namespaces)) {
      for (const object of store.list(storage, namespace)) this.#delete({ storage, object });
    }
    this.#finishNamespace(namespace);
  }

  #finishNamespace(name: string): void {
    const { store } = this.#state;
    const namespace = store.get(namespaces, undefined, name);
    if (!namespace?.metadata.deletionTimestamp || namespace.metadata.finalizers?.length) return;
    const isEmpty = store
      .resources()
      .every((storage) => storage === namespaces || store.list(storage, name).length === 0);
    if (isEmpty) store.remove(namespaces, namespace);
  }

  #delete({ storage, object }: Stored): void {
    const resource = this.#state.registry.stored(storage);
    if (resource) discard(this.#state, resource, object);
    else this.#state.store.remove(storage, object);
  }
}
