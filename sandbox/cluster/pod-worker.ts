/** Runs one pod on a lab node, from its creation until its last container has ended. */
import { join } from "node:path";
import { mkdirSync, rmSync } from "node:fs";
import {
  conditionStatus,
  type ConfigMap,
  type NodeCondition,
  type Secret,
} from "../../src/model/kube/index.ts";
import {
  hasStatus,
  referenceTo,
  type EventRecorder,
  type KubeClient,
} from "../../src/platform/kube/index.ts";
import { refOf } from "./actions.ts";
import { containerCommand } from "./container-command.ts";
import {
  ContainerConfigError,
  containerEnvironment,
  expand,
  type ReferencedObjects,
} from "./container-environment.ts";
import { type Launch, RunningContainer } from "./container.ts";
import type { Container, Pod } from "./objects.ts";
import type { PodNetwork, PodNetworks } from "./pod-network.ts";
import { logName, podDirectory } from "./pod-log.ts";
import { prepareMounts, renewVolumes, usesReference } from "./pod-volumes.ts";

/** Plain JSON, because it is read from a file. */
export interface KubeletOptions {
  readonly nodeName: string;
  readonly address: string;
  readonly address6: string;
  /** The number of the node's pod ranges 10.244.N.0/24 and fd00:244:N::/64. */
  readonly podRange: number;
  readonly isControlPlane: boolean;
  readonly apiServer: { readonly host: string; readonly port: string };
  /** The PEM text for `ca.crt` in the pods. */
  readonly ca: string;
  readonly podsDirectory: string;
  /** The program for each image. */
  readonly images: Readonly<Record<string, readonly string[]>>;
  readonly hasOtherUsers: boolean;
  readonly kubeconfig: string;
}

/** The parts that the pods of one node share. */
export interface NodeContext extends KubeletOptions {
  readonly client: KubeClient;
  readonly events: EventRecorder<string>;
  readonly networks: PodNetworks;
}

const tokenSeconds = 365 * 24 * 3600;
const retryMs = 500;

/** A pod may never change again, so a lost request is repeated. 404 and 409 mean that the pod is gone. */
async function untilAnswered(what: string, request: () => Promise<unknown>): Promise<void> {
  for (;;) {
    try {
      await request();
      return;
    } catch (error) {
      if (hasStatus(error, 404) || hasStatus(error, 409)) return;
      console.error(`${what}: ${String(error)}`);
      await new Promise((resolve) => setTimeout(resolve, retryMs));
    }
  }
}

export class PodWorker {
  readonly #context: NodeContext;
  readonly #directory: string;
  readonly #network: PodNetwork | undefined;
  readonly #podIP: string;
  readonly #podIP6: string;
  readonly #startTime = new Date().toISOString();
  readonly #containers: RunningContainer[];
  #pod: Pod;
  #isEnding = false;
  #writing = Promise.resolve();

  constructor(pod: Pod, context: NodeContext) {
    this.#pod = pod;
    this.#context = context;
    this.#directory = join(context.podsDirectory, podDirectory(pod));
    mkdirSync(this.#directory, { recursive: true });
    this.#network = pod.spec.hostNetwork ? undefined : context.networks.create();
    this.#podIP = this.#network?.address ?? context.address;
    this.#podIP6 = this.#network?.address6 ?? context.address6;
    this.#containers = pod.spec.containers.map(
      (container) =>
        new RunningContainer({
          container,
          restarts: (pod.spec.restartPolicy ?? "Always") === "Always",
          prepare: () => this.#prepare(container),
          onChange: () => this.#report(),
          onEvent: (type, reason, message) =>
            context.events.record({ object: referenceTo("Pod", pod), type, reason, message }),
        }),
    );
    this.#report();
    for (const container of this.#containers) void container.start();
  }

  get uid(): string | undefined {
    return this.#pod.metadata.uid;
  }

  update(pod: Pod): void {
    this.#pod = pod;
    if (pod.metadata.deletionTimestamp !== undefined && !this.#isEnding) void this.end();
    // The node counted as silent, and its pods as not ready.
    const ready = conditionStatus(pod, "Ready");
    if (ready === "False" && this.#isReady && !this.#isEnding) this.#report();
  }

  /** SIGTERM, then SIGKILL after the grace period, and then the deletion of the object if it still exists. */
  async end(graceSeconds = this.#pod.metadata.deletionGracePeriodSeconds ?? 1): Promise<void> {
    if (this.#isEnding) return;
    this.#isEnding = true;
    for (const container of this.#containers) container.signal("SIGTERM");
    const deadline = Date.now() + graceSeconds * 1000;
    while (this.#containers.some(({ isRunning }) => isRunning)) {
      if (Date.now() >= deadline) for (const c of this.#containers) c.signal("SIGKILL");
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    this.#network?.release();
    rmSync(join(this.#directory, "volumes"), { recursive: true, force: true });
    const { namespace, name, uid } = this.#pod.metadata;
    const options = { gracePeriodSeconds: 0, ...(uid === undefined ? {} : { uid }) };
    await this.#writing;
    const { client } = this.#context;
    await untilAnswered(`deletion of pod ${name}`, () =>
      client.delete(refOf("pods", namespace), name, options),
    );
  }

  async #prepare(container: Container): Promise<Launch> {
    const { images, nodeName, address, apiServer, hasOtherUsers } = this.#context;
    const pod = this.#pod;
    const program = images[container.image] ?? images[container.image.replace(/:[^/]*$/, "")];
    if (program === undefined) {
      const known = Object.keys(images).join(", ");
      const message = `the lab has no program for image "${container.image}"; it has: ${known}`;
      throw new ContainerConfigError(message, "ErrImageNeverPull");
    }
    const [references, account] = await Promise.all([this.#references(), this.#accountFiles()]);
    const facts = { nodeName, hostIP: address, podIP: this.#podIP };
    const env = {
      PATH: process.env["PATH"] ?? "/usr/sbin:/usr/bin:/sbin:/bin",
      HOME: "/",
      HOSTNAME: pod.spec.hostNetwork ? nodeName : pod.metadata.name,
      KUBERNETES_SERVICE_HOST: apiServer.host,
      KUBERNETES_SERVICE_PORT: apiServer.port,
      ...containerEnvironment(pod, container, { references, facts }),
    };
    const argv = containerCommand({
      pod,
      container,
      program: [...program, ...(container.command ?? []).slice(1)],
      args: (container.args ?? []).map((arg) => expand(arg, env)),
      mounts: prepareMounts(pod, container, { directory: this.#directory, references, account }),
      hasOtherUsers,
      ...(this.#network ? { netns: this.#network.netns } : {}),
    });
    return {
      argv,
      env,
      podIP: this.#podIP,
      logFile: join(this.#directory, logName(container.name)),
    };
  }

  /** A Secret or ConfigMap of the pod's namespace has changed. */
  async referenceChanged(kind: "secrets" | "configmaps", name: string): Promise<void> {
    if (this.#isEnding || !usesReference(this.#pod, kind, name)) return;
    const references = await this.#references();
    if (!this.#isEnding) renewVolumes(this.#pod, this.#directory, references);
  }

  async #references(): Promise<ReferencedObjects> {
    const { client } = this.#context;
    const { namespace } = this.#pod.metadata;
    const [secrets, configMaps] = await Promise.all([
      client.list<Secret>(refOf("secrets", namespace)),
      client.list<ConfigMap>(refOf("configmaps", namespace)),
    ]);
    return { secrets: secrets.items, configMaps: configMaps.items };
  }

  get #isReady(): boolean {
    return this.#containers.every(({ status }) => status.ready);
  }

  /** The token is valid as long as the pod. The real kubelet renews it every hour. */
  async #accountFiles(): Promise<Record<string, string>> {
    const { metadata, spec } = this.#pod;
    const { name, namespace = "default", uid } = metadata;
    const request: { spec: object; status?: { token: string } } = {
      spec: {
        boundObjectRef: { apiVersion: "v1", kind: "Pod", name, uid },
        expirationSeconds: tokenSeconds,
      },
    };
    const account = spec.serviceAccountName ?? "default";
    const accounts = refOf("serviceaccounts", namespace);
    const { status } = await this.#context.client.post(accounts, account, "token", request);
    return { token: status?.token ?? "", "ca.crt": this.#context.ca, namespace };
  }

  /** Writes the current status of the pod when its turn comes. */
  #report(): void {
    const { client } = this.#context;
    const { namespace, name } = this.#pod.metadata;
    const options = { type: "merge", subresource: "status" } as const;
    this.#writing = this.#writing.then(() =>
      untilAnswered(`status of pod ${name}`, () =>
        client.patch(refOf("pods", namespace), name, { status: this.#status() }, options),
      ),
    );
  }

  #status() {
    const statuses = this.#containers.map(({ status }) => status);
    const isReady = this.#isReady;
    const started = statuses.every(({ state }) => state.running !== undefined);
    const ended = statuses.every(({ state }) => state.terminated !== undefined);
    const hasFailed = statuses.some(({ state }) => state.terminated?.exitCode);
    const wasRunning = statuses.some(({ restartCount }) => restartCount > 0);
    const phase = ended && !this.#isEnding ? (hasFailed ? "Failed" : "Succeeded") : undefined;
    const is = (type: string, value: boolean): NodeCondition => ({
      type,
      status: value ? "True" : "False",
      lastTransitionTime: new Date().toISOString(),
    });
    return {
      phase: phase ?? (started || wasRunning ? "Running" : "Pending"),
      hostIP: this.#context.address,
      podIP: this.#podIP,
      podIPs: [this.#podIP, this.#podIP6].map((ip) => ({ ip })),
      startTime: this.#startTime,
      conditions: [
        is("PodScheduled", true),
        is("Initialized", true),
        is("ContainersReady", isReady),
        is("Ready", isReady),
      ],
      containerStatuses: statuses,
    };
  }
}
