/**
 * Decides which pods of a dead node are worth a mark (NODE-12). A mark cannot be undone, as operators act on it and kube-proxy
 * forgets the pod's clients. So it is made only where kube-proxy has another pod to turn to.
 */
import type { EndpointSlice } from "../../model/kube/index.ts";

/** A Service that has pods which serve on the dead node. */
export interface AffectedService {
  readonly namespace: string;
  readonly name: string;
  /** The UIDs of those pods. */
  readonly pods: Set<string>;
  /** The slices with them, as `namespace/name`. */
  readonly slices: string[];
  /** An endpoint serves on a node that is not silent. */
  hasOtherPod: boolean;
}

/** Takes the slices of a cluster one by one, as they may be too many to keep. */
export class AffectedServices {
  readonly #node: string;
  readonly #isSilent: (node: string) => boolean;
  /** By Service and address type: a pod of one family serves no client of the other. */
  readonly #services = new Map<string, AffectedService>();

  constructor(node: string, isSilent: (node: string) => boolean) {
    this.#node = node;
    this.#isSilent = isSilent;
  }

  get all(): AffectedService[] {
    return [...this.#services.values()].filter(({ pods }) => pods.size > 0);
  }

  add({ metadata, addressType, endpoints }: EndpointSlice): void {
    const { namespace = "", labels = {} } = metadata;
    const name = labels["kubernetes.io/service-name"];
    if (name === undefined) return;
    const key = `${namespace}/${name}/${addressType}`;
    let service = this.#services.get(key);
    service ??= { namespace, name, pods: new Set(), slices: [], hasOtherPod: false };
    this.#services.set(key, service);
    const serving = (endpoints ?? []).filter(
      ({ conditions }) => conditions?.serving ?? conditions?.ready ?? true,
    );
    const own = serving.flatMap(({ nodeName, targetRef }) =>
      nodeName === this.#node ? (targetRef?.uid ?? []) : [],
    );
    for (const uid of own) service.pods.add(uid);
    if (own.length > 0) service.slices.push(`${namespace}/${metadata.name}`);
    service.hasOtherPod ||= serving.some(
      ({ nodeName = "" }) => nodeName !== this.#node && !this.#isSilent(nodeName),
    );
  }
}

export interface MarkChoice {
  /** The UIDs of the pods to mark. */
  readonly helpful: ReadonlySet<string>;
  /** Those that are worth a mark once their Service has another pod. */
  readonly last: ReadonlySet<string>;
  /** The slices with helpful ones, as `namespace/name`. */
  readonly slices: readonly string[];
}

/** One Service with another pod is enough: the clients of a pod's other Services are not served either way. */
export function chooseMarks(services: readonly AffectedService[]): MarkChoice {
  const podsOf = (some: readonly AffectedService[]): Set<string> =>
    new Set(some.flatMap(({ pods }) => [...pods]));
  const helpful = podsOf(services.filter(({ hasOtherPod }) => hasOtherPod));
  const slices = services.flatMap(({ pods, slices }) =>
    pods.isDisjointFrom(helpful) ? [] : slices,
  );
  return { helpful, last: podsOf(services).difference(helpful), slices };
}
