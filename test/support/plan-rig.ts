/** A cluster and a clock for the plans of packet rules. */
import {
  type ClusterServices,
  type KnownService,
  knownService,
} from "../../src/announce/announcing/index.ts";
import type { KnownSlice } from "../../src/announce/election/index.ts";
import type { Service } from "../../src/model/kube/index.ts";

export class PlannedServices implements ClusterServices {
  readonly lbClass = "";
  readonly known = new Map<string, KnownService>();
  /** By Service: the node of each pod, with `!` behind it if the pod does not serve. The pod of nX is 10.1.0.X. */
  readonly pods = new Map<string, readonly string[]>();

  add(
    name: string,
    ips: readonly string[],
    pods: readonly string[],
    spec: Service["spec"] = {},
  ): void {
    const service = knownService({
      metadata: { name },
      spec: { type: "LoadBalancer", ports: [{ port: 80 }], ...spec },
      status: { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } },
    });
    this.known.set(name, service);
    this.pods.set(name, pods);
  }

  keys(): Iterable<string> {
    return this.known.keys();
  }

  get(key: string): KnownService | undefined {
    return this.known.get(key);
  }

  slicesOf(key: string): KnownSlice[] {
    const pods = this.pods.get(key) ?? [];
    const endpoints = pods.map((pod) => {
      const isReady = !pod.endsWith("!");
      return { nodeName: pod.slice(0, 2), isReady, canServe: isReady };
    });
    return Object.entries({ IPv4: "10.1.0.", IPv6: "fd00:a::" }).map(([addressType, prefix]) => {
      const addresses = pods.map((pod) => `${prefix}${pod[1]}`);
      return { key, addressType, addresses, endpoints, ports: [{ port: 3000 }] };
    });
  }
}

export class PlannedTimers {
  nowMs = 0;
  readonly #timers = new Map<string, { readonly dueMs: number; readonly fire: () => void }>();

  /** Keeps a timer that is running. */
  start(name: string, ms: number, fire: () => void): void {
    if (!this.#timers.has(name)) this.#timers.set(name, { dueMs: this.nowMs + ms, fire });
  }

  cancel(name: string): void {
    this.#timers.delete(name);
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const [next] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
      if (next === undefined || next[1].dueMs > endMs) break;
      this.#timers.delete(next[0]);
      this.nowMs = next[1].dueMs;
      next[1].fire();
    }
    this.nowMs = endMs;
  }
}
