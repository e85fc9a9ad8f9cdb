/** A wait reads the same lists twice a second. Large ones are listed once, and then kept up to date by a watch (SETUP-20). */
import { type KubeObject, objectKey, type ResourceRef } from "../../model/kube/index.ts";
import {
  KubeApiError,
  type KubeClient,
  resourcePath,
  type Selectors,
} from "../../platform/kube/index.ts";

/** Shorter lists cost little, and a list is never behind. */
const minObjects = 100;
/** A watch goes on after this time only if its list was read meanwhile. */
const timeoutSeconds = 30;

interface FollowedList {
  readonly ref: ResourceRef;
  readonly objects: Map<string, KubeObject>;
  readonly ended: AbortController;
  isWatched: boolean;
  wasRead: boolean;
}

export class FollowedLists {
  readonly #client: KubeClient;
  readonly #lists = new Map<string, FollowedList>();
  /** The plurals that the user may list, but not watch. */
  readonly #forbidden = new Set<string>();

  constructor(client: KubeClient) {
    this.#client = client;
  }

  /** Throws `KubeApiError`. */
  async read(ref: ResourceRef, selectors: Selectors): Promise<readonly KubeObject[]> {
    const key = JSON.stringify([resourcePath(ref), selectors]);
    const known = this.#lists.get(key);
    if (known?.isWatched) {
      known.wasRead = true;
      return [...known.objects.values()];
    }
    known?.ended.abort();
    const { items, resourceVersion } = await this.#client.list<KubeObject>(ref, selectors);
    if (items.length >= minObjects && !this.#forbidden.has(ref.plural)) {
      const objects = new Map(items.map((object) => [objectKey(object.metadata), object]));
      const list = { ref, objects, ended: new AbortController(), isWatched: false, wasRead: false };
      this.#lists.set(key, list);
      void this.#follow(list, selectors, resourceVersion);
    }
    return items;
  }

  /** To be called before each write: a watch may show its result too late for the next decision. */
  forget({ plural }: ResourceRef): void {
    for (const list of this.#lists.values()) if (list.ref.plural === plural) end(list);
  }

  /** After any failure the next `read` lists, and so reports an API server that is away. */
  async #follow(list: FollowedList, selectors: Selectors, resourceVersion: string): Promise<void> {
    const { signal } = list.ended;
    const onOpen = (): void => void (list.isWatched = !signal.aborted);
    try {
      do {
        list.wasRead = false;
        const options = { ...selectors, resourceVersion, timeoutSeconds, onOpen };
        for await (const event of this.#client.watch<KubeObject>(list.ref, options, signal)) {
          if (event.type === "ERROR") return;
          const { metadata } = event.object;
          resourceVersion = metadata.resourceVersion ?? resourceVersion;
          if (event.type === "DELETED") list.objects.delete(objectKey(metadata));
          else if (event.type !== "BOOKMARK") list.objects.set(objectKey(metadata), event.object);
        }
      } while (list.wasRead);
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof KubeApiError)) throw error;
      if (error.status === 403) this.#forbidden.add(list.ref.plural);
    } finally {
      end(list);
    }
  }
}

function end(list: FollowedList): void {
  list.isWatched = false;
  list.objects.clear();
  list.ended.abort();
}
