/**
 * The newest known version of each Service. Updates from the watch that only repeat the controller's own writes are ignored.
 */
import type { Service } from "../../model/kube/index.ts";

/** The watch is never more than this number of the controller's own writes behind. */
const maxEchoes = 8;

export class KnownServices {
  readonly #services = new Map<string, Service>();
  /** Versions that the controller stored itself, until the watch delivers one of another writer. */
  readonly #echoes = new Map<string, string[]>();

  get(key: string): Service | undefined {
    return this.#services.get(key);
  }

  has(key: string): boolean {
    return this.#services.has(key);
  }

  keys(): IterableIterator<string> {
    return this.#services.keys();
  }

  entries(): IterableIterator<[string, Service]> {
    return this.#services.entries();
  }

  /** Takes an update from the watch; undefined: the Service was deleted. Returns false if the update has nothing new. */
  update(key: string, service: Service | undefined): boolean {
    if (service !== undefined && this.#isEcho(key, service)) return false;
    this.#echoes.delete(key);
    if (service === undefined) this.#services.delete(key);
    else this.#services.set(key, service);
    return true;
  }

  /**
   * Takes a Service that the controller has just stored. It is the newest known version, unless the watch has already
   * delivered a later one. An evaluation of the version before it would free the address.
   */
  stored(key: string, from: Service, stored: Service): void {
    if (!isSameVersion(this.#services.get(key), from)) return;
    this.#services.set(key, stored);
    const version = stored.metadata.resourceVersion ?? "";
    this.#echoes.set(key, [...(this.#echoes.get(key) ?? []).slice(-maxEchoes), version]);
  }

  /** The watch delivers the controller's own writes late. Versions older than the known one must not replace it. */
  #isEcho(key: string, service: Service): boolean {
    if (isSameVersion(this.#services.get(key), service)) return true;
    return this.#echoes.get(key)?.includes(service.metadata.resourceVersion ?? "") ?? false;
  }
}

export function isSameVersion(a: Service | undefined, b: Service): boolean {
  const version = b.metadata.resourceVersion;
  return a !== undefined && version !== undefined && a.metadata.resourceVersion === version;
}
