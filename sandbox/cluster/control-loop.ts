/**
 * Runs the cluster's controllers. After each change it lists all objects, and writes the differences.
 *
 * A lab has tens of objects, so a whole pass is cheap, and new lists are never out of date. Real clusters need caches,
 * queues and a separate loop for each controller.
 */
import { randomBytes } from "node:crypto";
import type {
  Endpoints,
  EndpointSlice,
  KubeObject,
  Node,
  Service,
} from "../../src/model/kube/index.ts";
import { hasStatus, Informer, type KubeClient } from "../../src/platform/kube/index.ts";
import { type Logger, monotonicMs } from "../../src/platform/process/index.ts";
import { refOf, write, type Action } from "./actions.ts";
import { planEndpoints } from "./endpoints.ts";
import { NodeMonitor } from "./node-monitor.ts";
import type { NodeLease, Pod, Workload } from "./objects.ts";
import { planServiceAccounts } from "./service-accounts.ts";
import { planWorkloads } from "./workloads.ts";

export interface ControlLoopOptions {
  readonly client: KubeClient;
  readonly logger: Logger;
  readonly nodeGraceMs: number;
}

const watched =
  "deployments daemonsets pods nodes services endpoints endpointslices namespaces serviceaccounts".split(
    " ",
  );
const settleMs = 15;
const tickMs = 250;

export class ControlLoop {
  readonly #options: ControlLoopOptions;
  readonly #informers: Informer<KubeObject>[];
  readonly #monitor: NodeMonitor;
  #isWanted = false;
  #isRunning = false;
  #hasFailed = false;

  constructor(options: ControlLoopOptions) {
    this.#options = options;
    this.#monitor = new NodeMonitor(options.nodeGraceMs);
    this.#informers = watched.map(
      (plural) =>
        new Informer<KubeObject>(options.client, refOf(plural), { onChange: () => this.#want() }),
    );
  }

  /** It runs as long as the process. */
  start(): void {
    for (const informer of this.#informers) informer.start();
    void this.#tick();
  }

  /** Each tick waits for the last one. Otherwise requests would pile up at a slow server, and slow it further. */
  async #tick(): Promise<void> {
    await this.#watchNodes().catch((error: unknown) => this.#report("node monitor", error));
    // No change may follow that would start the next pass.
    if (this.#hasFailed) this.#want();
    this.#hasFailed = false;
    setTimeout(() => void this.#tick(), tickMs);
  }

  #want(): void {
    this.#isWanted = true;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#isWanted) {
      await new Promise((resolve) => setTimeout(resolve, settleMs));
      this.#isWanted = false;
      await this.#pass().catch((error: unknown) => this.#report("pass", error));
    }
    this.#isRunning = false;
  }

  async #pass(): Promise<void> {
    const lists = await Promise.all(watched.map((plural) => this.#list<KubeObject>(plural)));
    const all = <T>(plural: string) => (lists[watched.indexOf(plural)] ?? []) as unknown as T[];
    const pods = all<Pod>("pods");
    await this.#apply([
      ...planServiceAccounts({ namespaces: all("namespaces"), accounts: all("serviceaccounts") }),
      ...planWorkloads({
        deployments: all<Workload>("deployments"),
        daemonSets: all<Workload>("daemonsets"),
        nodes: all<Node>("nodes"),
        pods,
        nameSuffix: () => randomBytes(3).toString("hex").slice(0, 5),
      }),
      ...planEndpoints({
        services: all<Service>("services"),
        endpoints: all<Endpoints>("endpoints"),
        slices: all<EndpointSlice>("endpointslices"),
        pods,
      }),
    ]);
  }

  async #watchNodes(): Promise<void> {
    const leases = await this.#list<NodeLease>("leases");
    const nowMs = monotonicMs();
    if (!this.#monitor.findsSilence(leases, nowMs)) return;
    const [nodes, pods] = await Promise.all([this.#list<Node>("nodes"), this.#list<Pod>("pods")]);
    await this.#apply(this.#monitor.plan({ leases, nodes, pods }, nowMs));
  }

  async #list<T>(plural: string): Promise<T[]> {
    return (await this.#options.client.list<T>(refOf(plural))).items;
  }

  /**
   * The actions are carried out one after the other. After a conflict, or if an object was created or deleted
   * meanwhile, the next pass repeats the action.
   */
  async #apply(actions: readonly Action[]): Promise<void> {
    for (const action of actions) {
      try {
        await write(this.#options.client, action);
      } catch (error) {
        if (!hasStatus(error, 404) && !hasStatus(error, 409)) this.#report(action.verb, error);
      }
    }
  }

  #report(op: string, error: unknown): void {
    this.#options.logger.error({ op, error: String(error) });
    this.#hasFailed = true;
  }
}
