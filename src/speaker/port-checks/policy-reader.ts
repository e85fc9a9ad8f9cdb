/** Reads NetworkPolicies only after a failed check, so a cluster without failures costs the API server nothing. */
import {
  type AnnouncedPort,
  type NetworkPolicy,
  restrictingPolicy,
} from "../../announce/port-checks/index.ts";
import { resourceOf, type Service } from "../../model/kube/index.ts";
import type { KubeClient } from "../../platform/kube/index.ts";
import { holds, monotonicMs } from "../../platform/process/index.ts";
import type { IpAddress } from "../../protocols/ip/index.ts";

export class PolicyReader {
  readonly #client: Pick<KubeClient, "list" | "get">;
  /** By namespace or Service, the oldest first. Errors are kept too. */
  readonly #answers = new Map<
    string,
    { readonly atMs: number; readonly answer: Promise<unknown> }
  >();

  constructor(client: Pick<KubeClient, "list" | "get">) {
    this.#client = client;
  }

  /** The name of the policy that keeps the source from the port. Rejects if the API server refuses or fails. */
  async restricting(
    { service, targetPort }: AnnouncedPort,
    source: IpAddress,
  ): Promise<string | undefined> {
    const [namespace = "", name = ""] = service.split("/");
    const { items } = await this.#recent(namespace, () =>
      this.#client.list<NetworkPolicy>(resourceOf("NetworkPolicy", namespace)),
    );
    if (items.length === 0) return undefined;
    // The speaker does not keep the selectors of Services.
    const { spec } = await this.#recent(service, () =>
      this.#client.get<Service>(resourceOf("Service", namespace), name),
    );
    return restrictingPolicy(items, { labels: spec?.selector ?? {}, targetPort, source });
  }

  /** An answer expires before a failure is certain, so a new policy is seen in time. */
  #recent<T>(key: string, read: () => Promise<T>): Promise<T> {
    const atMs = monotonicMs();
    for (const [known, kept] of this.#answers) {
      if (atMs - kept.atMs < holds.portFailureMs) break;
      this.#answers.delete(known);
    }
    if (!this.#answers.has(key)) this.#answers.set(key, { atMs, answer: read() });
    return this.#answers.get(key)!.answer as Promise<T>;
  }
}
