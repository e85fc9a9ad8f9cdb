/**
 * metallb-ts speakers on a LAN of network namespaces, with an embedded API server that stores their reports about wire
 * checks.
 */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import type { Holds } from "../../src/base/index.ts";
import type { KubeEvent } from "../../src/model/kube/index.ts";
import { eventually } from "../support/eventually.ts";
import {
  Lan,
  LineProgram,
  managementAddress,
  type MetallbCluster,
  startMetallb,
  startMetallbCluster,
} from "../support/index.ts";
import { metallbCommand } from "../support/metallb-process.ts";
import { nodeCommand } from "./wire-rig.ts";

const system = "/api/v1/namespaces/metallb-system";
export const metallb = "/apis/metallb.io/v1beta1/namespaces/metallb-system";
export const slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const servicesPath = "/api/v1/namespaces/default/services";

// oxlint-disable-next-line typescript/no-explicit-any -- whatever the server says
export type Json = any;

export interface WatchedLanOptions {
  readonly nodes: readonly string[];
  /** Hosts on the LAN that are not nodes. */
  readonly others: readonly string[];
  /** Name of each Service -> its address. */
  readonly services: Readonly<Record<string, string>>;
  /** Further flags for the speakers. Port checks are off without `--port-check`, as the nodes have no kube-proxy. */
  readonly flags?: readonly string[];
  /** Whether the speakers use gossip over the LAN; default: false. */
  readonly hasRing?: boolean;
  /** Whether Nodes and Services have both families; default: false. */
  readonly isDualStack?: boolean;
  /** The command that starts each speaker, such as `setpriv`. */
  readonly launcher?: readonly string[];
  /** Changes the network before the speakers start. */
  readonly prepare?: (world: WatchedLan) => Promise<void>;
  readonly holds?: Partial<Holds>;
}

/**
 * The hosts have fd00:1::1, ::2 and so on, and answer ARP only on the interface with the
 * address (strictARP).
 */
export class WatchedLan {
  readonly lan: Lan;
  readonly cluster: MetallbCluster;
  readonly speakers = new Map<string, LineProgram>();
  /** A temporary directory with the kubeconfigs. */
  readonly directory = mkdtempSync(join(tmpdir(), "wire-"));
  readonly #options: WatchedLanOptions;
  /** Name of each Service -> its UID, as an earlier one of that name has left its events. */
  readonly #uids = new Map<string, string>();

  private constructor(lan: Lan, cluster: MetallbCluster, options: WatchedLanOptions) {
    this.lan = lan;
    this.cluster = cluster;
    this.#options = options;
  }

  /** Waits until all speakers run and know each other, and the wire checks of all Services have seen the owner. */
  static async start(options: WatchedLanOptions): Promise<WatchedLan> {
    const { nodes, others, services } = options;
    const lan = await Lan.create([...nodes, ...others]);
    const cluster = await startMetallbCluster({
      host: managementAddress,
      isDualStack: options.isDualStack,
    });
    const watched = new WatchedLan(lan, cluster, options);
    try {
      for (const [index, host] of [...nodes, ...others].entries()) {
        lan.sysctl(host, "ipv4/conf/all/arp_ignore", "1");
        lan.ip(host, `addr add fd00:1::${index + 1}/64 dev eth0 nodad`);
      }
      await options.prepare?.(watched);
      await watched.#createWorld();
      await Promise.all(nodes.map((node) => watched.startSpeaker(node)));
      if (options.hasRing) await watched.ringComplete();
      for (const service of Object.keys(services)) {
        await watched.condition(service, "Seen", "OwnerAnswers");
      }
      return watched;
    } catch (error) {
      await watched.remove();
      throw error;
    }
  }

  /** Removes everything that was created. */
  async remove(): Promise<void> {
    for (const speaker of this.speakers.values()) await speaker.stop("SIGKILL");
    await this.cluster.close();
    this.lan.remove();
    rmSync(this.directory, { recursive: true });
  }

  /** Runs a command on a host. Throws if it fails. */
  on(host: string, ...command: string[]): string {
    const [program = "", ...words] = [...this.lan.on(host), ...command];
    return execFileSync(program, words, { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
  }

  /** Runs a script on a host, while this process goes on serving the API. */
  async run(host: string, script: string): Promise<void> {
    const program = new LineProgram(this.lan.on(host, ["bash", "-ec", script]));
    assert.equal(await program.ended(), 0, program.output);
  }

  /** Runs `metallb` as an administrator. There is no kubelet for `kubectl exec`, so a script runs the command on the pod's node. */
  metallb(...words: string[]): LineProgram {
    const kubectl = join(this.directory, "kubectl");
    const command = [...this.lan.on("$node"), ...metallbCommand].join(" ");
    const script = `#!/bin/sh\nnode=\${4#speaker-}; shift 8; exec ${command} "$@"\n`;
    if (!existsSync(kubectl)) writeFileSync(kubectl, script, { mode: 0o755 });
    return new LineProgram([...metallbCommand, ...words], {
      KUBECONFIG: this.writeKubeconfig("admin"),
      PATH: [this.directory, process.env["PATH"]].join(delimiter),
    });
  }

  async #make(path: string, object: object): Promise<Json> {
    const { status, body } = await this.cluster.request("POST", path, object);
    assert.equal(status, 201, JSON.stringify(body));
    return body;
  }

  async #createWorld(): Promise<void> {
    const { nodes, services, isDualStack } = this.#options;
    const meta = { apiVersion: "metallb.io/v1beta1", metadata: { name: "lan" } };
    const spec = { addresses: ["192.168.1.240-192.168.1.250", "fd00:1::240-fd00:1::250"] };
    await this.#make(`${metallb}/ipaddresspools`, { ...meta, kind: "IPAddressPool", spec });
    await this.#make(`${metallb}/l2advertisements`, { ...meta, kind: "L2Advertisement", spec: {} });
    for (const name of nodes) {
      const address = this.lan.address(name);
      const conditions = [{ type: "Ready", status: "True" }];
      const ips = [address, ...(isDualStack ? [`fd00:1::${nodes.indexOf(name) + 1}`] : [])];
      const addresses = ips.map((ip) => ({ type: "InternalIP", address: ip }));
      const metadata = { name, labels: { "kubernetes.io/hostname": name } };
      await this.#make("/api/v1/nodes", { metadata, status: { conditions, addresses } });
      await this.#make(`${system}/pods`, {
        metadata: { name: `speaker-${name}`, labels: { app: "metallb", component: "speaker" } },
        spec: {
          nodeName: name,
          terminationGracePeriodSeconds: 2,
          containers: [{ name: "speaker", image: "none" }],
        },
      });
      const status = { phase: "Running", podIP: address, podIPs: [{ ip: address }] };
      await this.cluster.request("PATCH", `${system}/pods/speaker-${name}/status`, { status });
    }
    for (const [service, ip] of Object.entries(services)) await this.addService(service, ip);
  }

  /** A Service with this address and an endpoint, so that no controller is needed. */
  async addService(
    service: string,
    ip: string,
    more: Partial<Record<"metadata" | "spec" | "slice", object>> = {},
  ): Promise<void> {
    const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
    const { metadata } = await this.#make(servicesPath, {
      metadata: { name: service, ...more.metadata },
      spec: { ...spec, allocateLoadBalancerNodePorts: false, ...more.spec },
    });
    this.#uids.set(service, metadata.uid);
    await this.#make(slices, {
      metadata: { name: `${service}-1`, labels: { "kubernetes.io/service-name": service } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"] }],
      ...more.slice,
    });
    const status = { loadBalancer: { ingress: [{ ip }] } };
    await this.cluster.request("PATCH", `${servicesPath}/${service}/status`, { status });
  }

  /**
   * Replaces a Service of the options by a new one. The speakers remember a conflict for minutes, and forget it with its
   * Service.
   */
  async renewService(service: string): Promise<void> {
    for (const path of [`${servicesPath}/${service}`, `${slices}/${service}-1`]) {
      await this.cluster.request("DELETE", path);
    }
    await eventually(async () => assert.equal(await this.#statusOf(service), undefined));
    await this.addService(service, this.#options.services[service]!);
    await this.condition(service, "Seen", "OwnerAnswers");
  }

  /** Waits until each speaker has met all others. In a part of the ring others would own and check the addresses. */
  async ringComplete(): Promise<void> {
    for (const { log } of this.speakers.values()) {
      for (const node of this.#options.nodes) await log.expect({ "node name": node });
    }
  }

  /** Returns the path. */
  writeKubeconfig(user: "admin" | "speaker"): string {
    const path = join(this.directory, user);
    const config = {
      "current-context": "lab",
      contexts: [{ name: "lab", context: { cluster: "lab", user } }],
      clusters: [{ name: "lab", cluster: { server: this.cluster.url } }],
      users: [{ name: user, user: { token: this.cluster.tokens[user] } }],
    };
    // Another program may be reading it.
    if (!existsSync(path)) writeFileSync(path, JSON.stringify(config));
    return path;
  }

  /** Ends the node's speaker if it has one. `prefix`: a further command before the launcher, for this start only. */
  async startSpeaker(node: string, prefix: readonly string[] = []): Promise<LineProgram> {
    await this.speakers.get(node)?.stop();
    const { flags = [], hasRing = false, launcher = [], holds } = this.#options;
    const place = ["--kubeconfig", this.writeKubeconfig("speaker"), "--namespace=metallb-system"];
    const ring = {
      METALLB_ML_BIND_ADDR: this.lan.address(node),
      METALLB_ML_LABELS: "app=metallb,component=speaker",
    };
    const env = {
      METALLB_NODE_NAME: node,
      METALLB_POD_NAME: `speaker-${node}`,
      ...(hasRing && ring),
    };
    const words = ["speaker", ...place, "--port-check=false", ...flags];
    const options = { env, holds, launcher: this.lan.on(node, [...prefix, ...launcher]) };
    const speaker = await startMetallb(words, options);
    this.speakers.set(node, speaker);
    return speaker;
  }

  /** The response of a speaker's HTTP endpoint. */
  page(node: string, path: string): string {
    const code = `const r = await fetch("http://127.0.0.1:17472${path}"); console.log(await r.text())`;
    return this.on(node, ...nodeCommand, "--input-type=module", "-e", code);
  }

  /** The speaker asks the API server in this process about the token, so the request must not block it. */
  async metrics(node: string): Promise<string> {
    const headers = { authorization: `Bearer ${this.cluster.tokens.admin}` };
    // The speaker makes its own certificate.
    const code = `process.env.NODE_TLS_REJECT_UNAUTHORIZED = "0";
      const page = await fetch("https://127.0.0.1:9120/metrics", ${JSON.stringify({ headers })});
      if (!page.ok) throw new Error(await page.text());
      console.log(await page.text());`;
    const command = [...this.lan.on(node), ...nodeCommand, "--input-type=module", "-e", code];
    return (await promisify(execFile)("env", command, { maxBuffer: 2 ** 24 })).stdout;
  }

  async #statusOf(service: string): Promise<Json> {
    const { body } = await this.cluster.request("GET", `${metallb}/servicel2statuses`);
    return body.items.find((object: Json) => object.status?.serviceName === service)?.status;
  }

  async conditionOf(service: string, type: string): Promise<Json> {
    const status = await this.#statusOf(service);
    return status?.conditions?.find((condition: Json) => condition.type === type);
  }

  condition(service: string, type: string, reason: string): Promise<Json> {
    return eventually(
      () => this.conditionOf(service, type),
      (found) => found?.reason === reason,
    );
  }

  async eventsOf(service: string, reason: string): Promise<KubeEvent[]> {
    const { body } = await this.cluster.request("GET", "/api/v1/namespaces/default/events");
    return body.items.filter((event: KubeEvent) => {
      return event.reason === reason && event.involvedObject.uid === this.#uids.get(service);
    });
  }

  /** Waits for an event with this text. */
  async event(service: string, reason: string, words: string): Promise<KubeEvent> {
    const says = ({ message }: KubeEvent): boolean => message.includes(words);
    const all = await eventually(
      () => this.eventsOf(service, reason),
      (found) => found.some(says),
    );
    return all.find(says) as KubeEvent;
  }
}
