/** metallb-ts speakers on a LAN of network namespaces, with Services that they announce, on a real kube-apiserver. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { electionKey, electionOrder } from "../../src/announce/election/layer2-election.ts";
import { type IpAddress, parseAddress } from "../../src/protocols/ip/index.ts";
import { Lan, type LineProgram, managementAddress } from "../support/index.ts";
import type { LogRecords } from "../support/log-records.ts";
import { systemNamespace, TestCluster } from "./cluster.ts";
import type { ServerName } from "./servers.ts";

const metallb = `/apis/metallb.io/v1beta1/namespaces/${systemNamespace}`;
const services = "/api/v1/namespaces/default/services";
const slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";

export interface LanOfSpeakers {
  readonly nodes: readonly string[];
  /** Hosts on the LAN that are not nodes. */
  readonly others?: readonly string[];
  /**
   * The number of Services s1, s2 and so on, which have addresses of a pool and are announced from all nodes; default:
   * none.
   */
  readonly addresses?: readonly string[];
  /** The API server; default: the real one. */
  readonly server?: ServerName;
  /** The range of cluster IPs; default: IPv4 only. */
  readonly serviceRange?: string;
  /** Further environment variables for the speakers. */
  readonly env?: Readonly<Record<string, string>>;
  /** Whether gossip uses the management network instead of the LAN; default: false. */
  readonly gossipsApart?: boolean;
}

/** This number of addresses outside of the nodes' network: 192.168.2.1, .2 and so on. */
export function addressesElsewhere(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `192.168.2.${at + 1}`);
}

export class LanSpeakers {
  readonly lan: Lan;
  readonly cluster: TestCluster;
  /** The running speakers. */
  readonly running = new Map<string, LineProgram>();
  readonly #nodes: readonly string[];
  readonly #addresses: readonly string[];
  readonly #gossipsApart: boolean;
  readonly #env: Readonly<Record<string, string>>;

  private constructor(lan: Lan, cluster: TestCluster, wanted: LanOfSpeakers) {
    this.lan = lan;
    this.cluster = cluster;
    this.#nodes = wanted.nodes;
    this.#addresses = wanted.addresses ?? [];
    this.#gossipsApart = wanted.gossipsApart ?? false;
    this.#env = wanted.env ?? {};
  }

  /** The hosts have 192.168.1.10, .11 and so on, and fd00:1::10, ::11 and so on. No speaker runs yet. */
  static async prepare(wanted: LanOfSpeakers): Promise<LanSpeakers> {
    const { nodes, others = [], server = "real", serviceRange } = wanted;
    const lan = await Lan.create([...nodes, ...others]);
    const cluster = await TestCluster.start({
      server,
      address: managementAddress,
      ...(serviceRange !== undefined && { serviceRange }),
      manifests: ["metallb-native.yaml"],
      without: ["DaemonSet", "Deployment", "ValidatingWebhookConfiguration"],
    });
    const speakers = new LanSpeakers(lan, cluster, wanted);
    try {
      for (const [at, host] of [...nodes, ...others].entries()) {
        lan.ip(host, `addr add fd00:1::${10 + at}/64 dev eth0 nodad`);
      }
      await speakers.#configure();
      return speakers;
    } catch (error) {
      await speakers.remove();
      throw error;
    }
  }

  async #configure(): Promise<void> {
    const { cluster } = this;
    if (this.#addresses.length > 0) {
      const addresses = this.#addresses.map(
        (address) => `${address}/${address.includes(":") ? 128 : 32}`,
      );
      await this.configure("IPAddressPool", "lan", { addresses });
      await this.configure("L2Advertisement", "lan", {});
    }
    for (const node of this.#nodes) await cluster.addSpeakerNode(node, this.#gossipAddress(node));
    for (const [at, address] of this.#addresses.entries()) {
      await addService(cluster, `s${at + 1}`, address);
    }
    const secretkey = "of this test\n";
    mkdirSync(join(cluster.scratch, "secret"));
    writeFileSync(join(cluster.scratch, "secret", "secretkey"), secretkey);
    await cluster.create(`/api/v1/namespaces/${systemNamespace}/secrets`, {
      metadata: { name: "memberlist" },
      stringData: { secretkey },
    });
  }

  /** Creates an object of MetalLB. */
  async configure(
    kind: string,
    name: string,
    spec: object,
    annotations: object = {},
  ): Promise<void> {
    const metadata = { name, annotations };
    const object = { apiVersion: "metallb.io/v1beta1", kind, metadata, spec };
    await this.cluster.create(`${metallb}/${kind.toLowerCase()}s`, object);
  }

  #gossipAddress(node: string): string {
    return this.#gossipsApart ? this.lan.managementAddress(node) : this.lan.address(node);
  }

  async startSpeaker(node: string): Promise<void> {
    const { cluster, lan } = this;
    const address = this.#gossipAddress(node);
    const env = {
      ...this.#env,
      METALLB_HOST: address,
      METALLB_ML_BIND_ADDR: address,
      METALLB_ML_LABELS: "app=metallb,component=speaker",
      METALLB_ML_SECRET_KEY_PATH: join(cluster.scratch, "secret"),
    };
    const options = { env, launcher: lan.on(node) };
    this.running.set(node, await cluster.startSpeaker(node, ["--log-level=info"], options));
  }

  /** Starts the speakers of all nodes at once. */
  async startAll(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => this.startSpeaker(node)));
  }

  /** The log of the speaker that runs on a node. */
  logOf(node: string): LogRecords {
    return this.running.get(node)!.log;
  }

  async stopSpeaker(node: string, signal: NodeJS.Signals): Promise<void> {
    await this.running.get(node)?.stop(signal);
    this.running.delete(node);
  }

  /** The nodes that announce each Service, from the logs of the running speakers. */
  *announced(): IterableIterator<[service: string, node: string]> {
    for (const [node, speaker] of this.running) {
      const own = new Set<string>();
      for (const { event, service } of speaker.log.all()) {
        if (event === "serviceAnnounced") own.add(String(service));
        if (event === "serviceWithdrawn") own.delete(String(service));
      }
      for (const service of own) yield [service, node];
    }
  }

  /** The first of these nodes in MetalLB's order. */
  ownerOf(address: string, among: readonly string[] = this.#nodes): string | undefined {
    return electionOrder(among, electionKey(parseAddress(address) as IpAddress))[0];
  }

  /** Waits until only the owner among these nodes announces each Service. */
  async settled(among: readonly string[] = this.#nodes): Promise<void> {
    const wanted = this.#addresses.map(
      (address, at) => `default/s${at + 1} ${this.ownerOf(address, among)}`,
    );
    await this.cluster.eventually(
      () => [...this.announced()].map((pair) => pair.join(" ")).sort(),
      (pairs) => JSON.stringify(pairs) === JSON.stringify(wanted.sort()),
    );
  }

  /** Removes everything that was created. */
  async remove(): Promise<void> {
    await this.cluster.stop();
    this.lan.remove();
  }
}

/** A Service with a ready endpoint, and with this address if no controller runs. */
export async function addService(cluster: TestCluster, name: string, ip?: string): Promise<void> {
  const spec = {
    type: "LoadBalancer",
    ports: [{ port: 80 }],
    allocateLoadBalancerNodePorts: false,
  };
  await cluster.create(services, { metadata: { name }, spec });
  await cluster.create(slices, {
    metadata: { name: `${name}-1`, labels: { "kubernetes.io/service-name": name } },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.1.0.1"] }],
  });
  if (ip === undefined) return;
  const status = { loadBalancer: { ingress: [{ ip }] } };
  await cluster.merge(`${services}/${name}/status`, { status });
}
