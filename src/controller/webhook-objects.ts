/** Reads the existing objects for a review directly from the API server, as a cache could be out of date (WH-4). */

import {
  emptyResourceSet,
  type ConfigKind,
  type ResourceSet,
  resourceLists,
} from "../model/config/index.ts";
import { type BGPPeer, type KubeObject, type Labels, resourceOf } from "../model/kube/index.ts";
import type { KubeClient } from "../platform/kube/index.ts";
import { SharedRead } from "./shared-read.ts";

type Part = Partial<ResourceSet>;

/** Reviews at the same time share their reads, which limits the load on the API server. */
export class ExistingObjects {
  readonly #client: KubeClient;
  readonly #namespace: string;
  readonly #reads = new Map<ConfigKind | "Node", SharedRead<Part>>();

  constructor(client: KubeClient, namespace: string) {
    this.#client = client;
    this.#namespace = namespace;
  }

  /** Reads the objects of these kinds; the lists of other kinds are empty. Rejects with the API server's error. */
  async read(kinds: readonly (ConfigKind | "Node")[]): Promise<ResourceSet> {
    const parts = await Promise.all(kinds.map((kind) => this.#readOf(kind).get()));
    return Object.assign({}, emptyResourceSet, ...parts) as ResourceSet;
  }

  #readOf(kind: ConfigKind | "Node"): SharedRead<Part> {
    const known = this.#reads.get(kind) ?? new SharedRead(() => this.#list(kind));
    this.#reads.set(kind, known);
    return known;
  }

  async #list(kind: ConfigKind | "Node"): Promise<Part> {
    if (kind === "Node") return { nodes: await nodeLabels(this.#client) };
    const objects: BGPPeer[] = [];
    const ref = resourceOf(kind, this.#namespace);
    for await (const page of this.#client.pages<BGPPeer>(ref)) objects.push(...page);
    return { [resourceLists[kind]]: objects };
  }
}

/** The labels of all nodes. The rest of each Node is dropped, as there may be thousands. */
async function nodeLabels(client: KubeClient): Promise<Map<string, Labels>> {
  const nodes = new Map<string, Labels>();
  const ref = resourceOf("Node");
  for await (const page of client.pages<KubeObject>(ref)) {
    for (const { metadata } of page) nodes.set(metadata.name, metadata.labels ?? {});
  }
  return nodes;
}
