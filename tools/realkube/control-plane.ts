/** A control plane as kubeadm stacks it: each node runs a member of etcd, and an API server that uses only this member. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  apiServerFlags,
  keysOf,
  kubeconfigText,
  ready,
  realTokens,
  type TokenUser,
} from "./api-server.ts";
import { type Daemon, startDaemon } from "./daemon.ts";

export interface ControlPlaneOptions {
  readonly binaries: string;
  readonly stateDir: string;
  /** Each has a network namespace of its name. */
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
  /** Further addresses in the certificate of the API servers. */
  readonly certifiedAddresses: readonly string[];
  readonly users: readonly TokenUser[];
  readonly apiServerFlags: readonly string[];
}

export type ControlPlaneProgram = "etcd" | "kube-apiserver";

export class ControlPlane {
  readonly caFile: string;
  /** That of the administrator, for the first node. */
  readonly kubeconfig: string;
  readonly #options: ControlPlaneOptions;
  /** By node and program. */
  readonly #running = new Map<string, Daemon>();

  private constructor(options: ControlPlaneOptions, caFile: string) {
    this.#options = options;
    this.caFile = caFile;
    this.kubeconfig = join(options.stateDir, "admin.kubeconfig");
    writeFileSync(this.kubeconfig, kubeconfigText(this.url, caFile, realTokens.admin.token));
  }

  static async start(options: ControlPlaneOptions): Promise<ControlPlane> {
    const { stateDir, nodes, certifiedAddresses, users } = options;
    const addresses = [...nodes.map(({ address }) => address), ...certifiedAddresses];
    const plane = new ControlPlane(options, (await keysOf(stateDir, addresses, users)).ca);
    await Promise.all(nodes.map(({ name }) => plane.startOn(name)));
    return plane;
  }

  /** That of the first node. */
  get url(): string {
    return this.urlOf(this.#options.nodes[0]!.name);
  }

  urlOf(node: string): string {
    return `https://${this.#addressOf(node)}:6443`;
  }

  /** Starts what does not run on the node, and waits until its API server is ready. */
  async startOn(node: string): Promise<void> {
    const { stateDir: shared, nodes } = this.#options;
    const [address, stateDir] = [this.#addressOf(node), join(shared, node)];
    mkdirSync(stateDir, { recursive: true });
    const etcd = this.#start(node, "etcd", [
      `--name=${node}`,
      `--data-dir=${join(stateDir, "etcd")}`,
      "--unsafe-no-fsync",
      ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=http://${address}:2379`),
      ...["listen", "initial-advertise"].map(
        (flag) => `--${flag}-peer-urls=http://${address}:2380`,
      ),
      `--initial-cluster=${nodes.map((node) => `${node.name}=http://${node.address}:2380`).join()}`,
    ]);
    const apiServer = this.#start(node, "kube-apiserver", [
      ...apiServerFlags(shared, 6443, address),
      `--etcd-servers=http://${address}:2379`,
      ...this.#options.apiServerFlags,
    ]);
    // Three of them start on one machine.
    await ready(
      {
        url: this.urlOf(node),
        ca: readFileSync(this.caFile),
        etcd,
        apiServer,
        stateDir,
      },
      300_000,
    );
  }

  async kill(node: string, program: ControlPlaneProgram): Promise<void> {
    await this.#running.get(`${node} ${program}`)?.kill();
    this.#running.delete(`${node} ${program}`);
  }

  #start(node: string, program: ControlPlaneProgram, flags: readonly string[]): Daemon {
    const { binaries, stateDir } = this.#options;
    const argv = [`--net=/run/netns/${node}`, "--", join(binaries, program), ...flags];
    const daemon =
      this.#running.get(`${node} ${program}`) ??
      startDaemon("nsenter", argv, { logFile: join(stateDir, node, `${program}.log`) });
    this.#running.set(`${node} ${program}`, daemon);
    return daemon;
  }

  #addressOf(node: string): string {
    return this.#options.nodes.find(({ name }) => name === node)!.address;
  }
}
