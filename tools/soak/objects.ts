/** The objects that the soak writes to its API server. */
import type { KubeObject, Labels, Service } from "../../src/model/kube/index.ts";
import { eventually } from "../../test/support/eventually.ts";
import type { MetallbCluster } from "../../test/support/index.ts";
import { nodeAddress, podAddress, podPort } from "./network.ts";

export const system = "metallb-system";
export const speakerLabels = "app=metallb,component=speaker";
export const asns = { myASN: 64512, peerASN: 64513 } as const;

const services = "/api/v1/namespaces/default/services";
const slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";

export interface SoakService {
  readonly pool: string;
  /** The nodes with a ready pod. */
  readonly nodes: readonly string[];
  readonly isLocal?: boolean;
  readonly annotations?: Labels;
}

/** The methods that create objects return their paths, for `remove`. */
export class SoakObjects {
  readonly #cluster: MetallbCluster;

  constructor(cluster: MetallbCluster) {
    this.#cluster = cluster;
  }

  addNode(name: string, address: string): Promise<string> {
    const status = {
      addresses: [{ type: "InternalIP", address }],
      conditions: [{ type: "Ready", status: "True" }],
    };
    const metadata = { name, labels: { "kubernetes.io/hostname": name } };
    return this.#create("/api/v1/nodes", { metadata, status });
  }

  async addPod(name: string, component: string, nodeName?: string): Promise<void> {
    const path = await this.#create(`/api/v1/namespaces/${system}/pods`, {
      metadata: { name, labels: { app: "metallb", component } },
      spec: { nodeName, containers: [{ name: component, image: "none" }] },
    });
    if (nodeName === undefined) return;
    const status = { phase: "Running", podIP: nodeAddress(nodeName) };
    await this.#request("PATCH", `${path}/status`, { status });
  }

  /** A custom resource of MetalLB. */
  configure(kind: string, name: string, spec: object): Promise<string> {
    const apiVersion = `metallb.io/${kind === "BGPPeer" ? "v1beta2" : "v1beta1"}`;
    const collection = `/apis/${apiVersion}/namespaces/${system}/${kind.toLowerCase()}s`;
    return this.#create(collection, { apiVersion, kind, metadata: { name }, spec });
  }

  async addService(name: string, service: SoakService): Promise<string[]> {
    const annotations = { "metallb.io/address-pool": service.pool, ...service.annotations };
    const spec = {
      type: "LoadBalancer",
      allocateLoadBalancerNodePorts: false,
      externalTrafficPolicy: service.isLocal ? "Local" : "Cluster",
      ports: [{ port: 80 }],
    };
    const slice = {
      metadata: { name, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      ports: [{ port: podPort }],
      endpoints: endpointsOn(service.nodes),
    };
    return [
      await this.#create(services, { metadata: { name, annotations }, spec }),
      await this.#create(slices, slice),
    ];
  }

  async setEndpoints(name: string, nodes: readonly string[]): Promise<void> {
    await this.#request("PATCH", `${slices}/${name}`, { endpoints: endpointsOn(nodes) });
  }

  /** Waits until the controller has given the Service an address. */
  addressOf(name: string): Promise<string> {
    const look = async (): Promise<string | undefined> => {
      const { status } = (await this.#request("GET", `${services}/${name}`)) as Service;
      return status?.loadBalancer?.ingress?.[0]?.ip;
    };
    const wakeOn = (lookAgain: () => void): unknown => setTimeout(lookAgain, 200);
    const logs = (): string => `the Service ${name} gets no address`;
    return eventually(look, (ip) => ip !== undefined, { wakeOn, logs });
  }

  async remove(paths: readonly string[]): Promise<void> {
    for (const path of paths) await this.#request("DELETE", path);
  }

  /** A real API server forgets events after an hour, and the embedded one never. */
  removeEvents(): Promise<void> {
    return this.remove(
      ["default", system].map((namespace) => `/api/v1/namespaces/${namespace}/events`),
    );
  }

  async #create(collection: string, object: KubeObject & Record<string, unknown>): Promise<string> {
    await this.#request("POST", collection, object);
    return `${collection}/${object.metadata.name}`;
  }

  async #request(method: string, path: string, object?: object): Promise<unknown> {
    const { status, body } = await this.#cluster.request(method, path, object);
    if (status >= 300) throw new Error(`${method} ${path}: ${body.message}`);
    return body;
  }
}

function endpointsOn(nodes: readonly string[]): object[] {
  return nodes.map((nodeName) => {
    return { addresses: [podAddress(nodeName)], nodeName, conditions: { ready: true } };
  });
}
