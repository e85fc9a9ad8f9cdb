/** A test cluster with manifests/metallb-native.yaml, and the controller in an environment like that of its pod. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { LineProgram } from "../support/index.ts";
import { succeeded, type ApiClient, type Json } from "../kube-api/api-client.ts";
import { serverName } from "../kube-api/servers.ts";
import { systemNamespace, TestCluster } from "./cluster.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

export const resources = `/apis/metallb.io/v1beta1/namespaces/${systemNamespace}`;
export const services = "/api/v1/namespaces/default/services";
export const inSystem = `/api/v1/namespaces/${systemNamespace}`;

export const webhookRegistration =
  "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/metallb-webhook-configuration";
export const peerDefinition =
  "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/bgppeers.metallb.io";

/**
 * There are no kubelet and service proxy here, so the name of the webhooks' Service leads to this machine's loopback.
 */
export async function leadWebhooksHere(api: ApiClient): Promise<void> {
  const metadata = { name: "metallb-webhook-service" };
  succeeded(await api.delete(`${inSystem}/services/${metadata.name}`));
  const spec = { type: "ExternalName", externalName: "localhost", ports: [{ port: 443 }] };
  succeeded(await api.post(`${inSystem}/services`, { metadata, spec }), 201);
  const { body } = await api.get(webhookRegistration);
  for (const { clientConfig } of body.webhooks) clientConfig.service.port = 9443;
  succeeded(await api.put(webhookRegistration, body));
  const port = {
    spec: { conversion: { webhook: { clientConfig: { service: { port: 9443 } } } } },
  };
  succeeded(await api.patch(peerDefinition, "merge", port));
}

export class NativeCluster {
  readonly cluster: TestCluster;
  /** All controllers so far. The last one runs. */
  readonly #controllers: LineProgram[] = [];

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  /** `without`: the kinds of the manifest that are left out. */
  static async start(without: readonly string[]): Promise<NativeCluster> {
    const manifests = ["metallb-native.yaml"];
    const cluster = await TestCluster.start({ server: serverName, manifests, without });
    try {
      await cluster.addControllerPod();
      return new NativeCluster(cluster);
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  get api(): ApiClient {
    return this.cluster.api;
  }

  /** The environment is that of the manifest's Deployment. */
  async startController(...flags: string[]): Promise<void> {
    const env = { METALLB_ML_SECRET_NAME: "memberlist", METALLB_DEPLOYMENT: "controller" };
    this.#controllers.push(await this.cluster.startController(flags, { env }));
  }

  /** Uses SIGKILL, because a controller has nothing to clean up. */
  async killController(): Promise<void> {
    await this.#controllers.at(-1)?.stop("SIGKILL");
  }

  assertNothingForbidden(): void {
    for (const { output } of this.#controllers) assert.doesNotMatch(output, /forbidden/i);
  }

  stop(): Promise<void> {
    return this.cluster.stop();
  }

  /** A server-side apply of an object of MetalLB, with the server's answer. */
  apply(kind: string, name: string, spec: object): Promise<{ status: number; body: Json }> {
    const plural = kind === "Community" ? "communities" : `${kind.toLowerCase()}s`;
    const path = `${resources}/${plural}/${name}?fieldManager=test&force=true`;
    const apiVersion = "metallb.io/v1beta1";
    return this.api.patch(path, "apply", { apiVersion, kind, metadata: { name }, spec });
  }

  async pool(name: string, addresses: string[], rest: object = {}): Promise<void> {
    const { status, body } = await this.apply("IPAddressPool", name, { addresses, ...rest });
    assert.ok(status < 300, JSON.stringify(body));
  }

  async service(name: string, rest: { annotations?: object; spec?: object } = {}): Promise<void> {
    const { annotations = {}, spec = {} } = rest;
    const object = {
      metadata: { name, annotations },
      spec: { type: "LoadBalancer", ports: [{ port: 80 }], ...spec },
    };
    succeeded(await this.api.post(services, object), 201);
  }

  /** Waits until the service shows an address. */
  async addressOf(name: string): Promise<string[]> {
    return ingress(
      await this.cluster.expectObject(`${services}/${name}`, (body) => ingress(body).length > 0),
    );
  }

  /** Waits until the controller's ConfigurationState has this result. */
  configurationState(result: string): Promise<Json> {
    const path = `${resources}/configurationstates/controller`;
    return this.cluster.expectObject(path, (body) => body.status?.result === result);
  }

  /** Runs `metallb VERB ...` as the administrator. The result contains the exit status. */
  async metallb(words: string[]): Promise<{ status: number; stdout: string; stderr: string }> {
    const program = join(root, "src/cli/main.ts");
    const options = { maxBuffer: 64 << 20, env: { ...process.env, KUBECONFIG: this.kubeconfig() } };
    try {
      const done = await promisify(execFile)(process.execPath, [program, ...words], options);
      return { status: 0, ...done };
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
      return { status: code, stdout, stderr };
    }
  }

  /** Path of the administrator's kubeconfig. */
  kubeconfig(): string {
    return this.cluster.kubeconfig();
  }
}

export function ingress(service: Json): string[] {
  return (service.status?.loadBalancer?.ingress ?? []).map((entry: Json) => entry.ip);
}
