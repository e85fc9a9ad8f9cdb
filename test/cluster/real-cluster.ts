/**
 * A cluster of real Kubernetes nodes on the lab's LAN: starts and stops it, runs commands, and prints its state if a
 * test fails.
 */
import assert from "node:assert/strict";
import { type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { type CommandResult, type Lab, startLab } from "../../sandbox/lab/index.ts";
import { type NetworkPlan, ownHost } from "../../sandbox/lab/network-plan.ts";
import { identify, isAlive } from "../../sandbox/lab/state-directory.ts";
import { lanPlan } from "../../sandbox/lab/topology.ts";
import { eventually } from "../support/eventually.ts";
import { whoHas } from "../support/index.ts";
import { logTail, Machine, removeCgroups } from "../../tools/realkube/index.ts";
import type { ClusterOrder, ClusterPlan } from "./cluster-program.ts";

const quiet = "--disable-warning=ExperimentalWarning";
const program = fileURLToPath(new URL("cluster-program.ts", import.meta.url));

/** The names of directories and cgroups contain the process ID, so that a later run can remove those of a killed one. */
const ownedName = /^metallb-ts-(\d+)-(\d+)/;

function ownName(): string {
  const self = identify(process.pid);
  return `metallb-ts-${self?.pid}-${self?.startTime}`;
}

let clustersStarted = 0;

function isLeft(name: string): boolean {
  const [, pid, startTime] = ownedName.exec(name) ?? [];
  if (pid === undefined || startTime === undefined) return false;
  return !isAlive({ pid: Number(pid), startTime });
}

function clearLeftovers(): void {
  removeCgroups(isLeft);
  for (const name of readdirSync(tmpdir()).filter(isLeft)) {
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
}

export interface RealClusterOptions extends Omit<
  ClusterPlan,
  "stateDir" | "address" | "address6" | "nodes" | "cgroup"
> {
  readonly nodeNames: readonly string[];
}

/** The part of a network that ends with a node's namespace. */
function partOf(
  { hosts = {}, bridges = [], links = [] }: NetworkPlan,
  node: string,
): Required<NetworkPlan> {
  return {
    hosts: { [node]: hosts[node] ?? {} },
    bridges: bridges.filter(({ host }) => host === node),
    links: links.filter((ends) => ends.some(({ host }) => host === node)),
  };
}

export class RealCluster {
  readonly lab: Lab;
  /** The nodes that have joined. */
  readonly nodeNames: string[] = [];
  readonly #program: ChildProcess;
  readonly #networks: NetworkPlan[];

  private constructor(lab: Lab, child: ChildProcess) {
    this.lab = lab;
    this.#program = child;
    this.#networks = [lanPlan(lab.topology)];
  }

  /** Resolves when all nodes are Ready. */
  static async start(options: RealClusterOptions): Promise<RealCluster> {
    clearLeftovers();
    const name = `${ownName()}-${++clustersStarted}`;
    const stateDir = join(tmpdir(), name);
    const nodeNames = [...options.nodeNames, ...(options.spareNodes ?? [])];
    const lab = await startLab({ stateDir, nodeNames, withCluster: false });
    const plan: ClusterPlan = {
      ...options,
      stateDir,
      address: lab.topology.server.address,
      address6: lab.topology.server.address6,
      nodes: lab.topology.nodes,
      cgroup: name,
    };
    writeFileSync(join(stateDir, "plan.json"), JSON.stringify(plan));
    const argv = [process.execPath, quiet, program, join(stateDir, "plan.json")];
    const child = lab.spawn("lan", argv, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    const cluster = new RealCluster(lab, child);
    try {
      await cluster.#reply();
      // One by one, because `kubectl wait` does not wait for missing objects if there are several.
      for (const node of options.nodeNames) await cluster.#joined(node);
    } catch (cause) {
      const report = [await cluster.report(), ...cluster.#programLogs()].join("\n");
      await cluster.stop();
      throw new Error(`the cluster did not become ready\n${report}`, { cause });
    }
    return cluster;
  }

  async addNode(name: string): Promise<void> {
    await this.order(`start node ${name}`);
    await this.#joined(name);
  }

  machine(node: string): Machine {
    return new Machine(node, join(this.lab.stateDir, node), this.lab.commandLine("lan", []));
  }

  /** Adds hosts and links, which nodes have again after a reboot. */
  async addNetwork(plan: NetworkPlan): Promise<void> {
    await this.lab.addNetwork(plan);
    this.#networks.push(plan);
  }

  /** The node sends no further packet, and loses its processes and all that its kernel knew. */
  async cutPower(node: string): Promise<void> {
    const own = this.#networks
      .flatMap((plan) => partOf(plan, node).links.flat())
      .filter(({ host }) => host === node);
    const unplug = own.map(({ name }) => `ip link set ${name} group 9`).join("\n");
    await this.lab.run(node, ["sh", "-ec", `${unplug}\nip link delete group 9`]);
    await this.machine(node).powerOff();
    await this.lab.run("lan", ["ip", "netns", "delete", node]);
  }

  /** As a virtual machine does for a snapshot: its links stay up, no frame passes, and the programs of the host do not run. */
  async standStill(node: string, seconds: number): Promise<void> {
    const ports = this.#networks
      .flatMap((plan) => partOf(plan, node).links.flat())
      .filter(({ host }) => host !== node);
    const atEach = (command: (port: string) => string): string =>
      ports
        .map(
          ({ host, name }) =>
            `${host === ownHost ? "" : `ip netns exec ${host}`} nft '${command(name)}'`,
        )
        .join("\n");
    const block = (port: string): string => `table bridge still {
      chain in { type filter hook prerouting priority 0; iifname ${port} drop; }
      chain out { type filter hook postrouting priority 0; oifname ${port} drop; }; }`;
    // With priority, so that a busy machine does not make it longer. A process may end before its signal.
    const script = `renice -n -20 $$ || true; pids=$(ip netns pids ${node})
      ${atEach(block)}
      kill -STOP $pids || true; sleep ${seconds}
      ${atEach(() => "delete table bridge still")}
      kill -CONT $pids || true`;
    await this.lab.run("lan", ["bash", "-ec", script]);
  }

  /** `early` runs when the node has its interfaces, before its programs start. */
  async restorePower(node: string, early?: () => Promise<unknown>): Promise<void> {
    for (const plan of this.#networks) await this.lab.addNetwork(partOf(plan, node));
    await early?.();
    await this.order(`start node ${node}`);
  }

  async #joined(name: string): Promise<void> {
    await this.kubectl("wait", "--for=create", "--timeout=120s", `node/${name}`);
    await this.kubectl("wait", "--for=condition=Ready", "--timeout=120s", `node/${name}`);
    this.nodeNames.push(name);
  }

  async #reply(): Promise<void> {
    const ended = new AbortController();
    const onExit = (): void => ended.abort(new Error("the cluster's program ended (see above)"));
    this.#program.once("exit", onExit);
    await once(this.#program, "message", { signal: ended.signal });
    this.#program.off("exit", onExit);
  }

  /** etcd stops and starts with the API server, and the scheduler pauses with the controller manager. */
  async order(order: ClusterOrder): Promise<void> {
    this.#program.send(order);
    await this.#reply();
  }

  /** Returns standard output. Throws with standard error if the command fails. */
  kubectl(...words: string[]): Promise<string> {
    return this.lab.run("lan", ["kubectl", ...words]);
  }

  /**
   * Waits until speakers and controller run as their objects define. Helm puts the name of its release before theirs.
   */
  async rolledOut(prefix = ""): Promise<void> {
    for (const name of [`daemonset/${prefix}speaker`, `deployment/${prefix}controller`]) {
      await this.kubectl("-n", "metallb-system", "rollout", "status", name, "--timeout=300s");
    }
  }

  /** Waits for an event in a namespace. */
  async eventSays(what: RegExp, namespace = "metallb-system"): Promise<void> {
    await eventually(async () =>
      assert.match(await this.kubectl("-n", namespace, "get", "events"), what),
    );
  }

  /** Applies a text with `kubectl apply`. */
  apply(text: string): Promise<string> {
    const file = join(this.lab.stateDir, "applied.yaml");
    writeFileSync(file, text);
    return this.kubectl("apply", "-f", file);
  }

  /** The address of a Service, as soon as it has one. */
  async addressOf(service: string, namespace = "default"): Promise<string> {
    const words = ["-n", namespace, `service/${service}`, "--timeout=60s"];
    const path = "{.status.loadBalancer.ingress[0].ip}";
    await this.kubectl("wait", `--for=jsonpath=${path}`, ...words);
    return this.kubectl("-n", namespace, "get", "service", service, `-o=jsonpath=${path}`);
  }

  /** Waits until a new Service has an address, if one is given this one, and deletes it again. */
  async allocates(loadBalancerIP?: string): Promise<void> {
    const spec = { type: "LoadBalancer", loadBalancerIP, ports: [{ port: 80 }] };
    const metadata = { name: "late" };
    await this.apply(JSON.stringify({ apiVersion: "v1", kind: "Service", metadata, spec }));
    const address = await this.addressOf("late");
    assert.equal(address, loadBalancerIP ?? address);
    await this.kubectl("delete", "service", "late");
  }

  /** The node that answers the client for an address; undefined if none does. */
  async announcerOf(address: string): Promise<string | undefined> {
    const [[mac] = []] = await whoHas(this.lab.commandLine("client", []), [address], "first");
    return this.lab.topology.nodes.find((node) => node.mac === mac)?.name;
  }

  /** The name of the speaker's pod on a node. */
  speakerOn(node: string): Promise<string> {
    const selector = ["-l", "component=speaker", `--field-selector=spec.nodeName=${node}`];
    const pods = ["-n", "metallb-system", "get", "pods", ...selector];
    return this.kubectl(...pods, "-o=jsonpath={.items[0].metadata.name}");
  }

  /** Runs a command line in the checkout, as a user types it. */
  shell(line: string): Promise<CommandResult> {
    return this.lab.exec("lan", ["bash", "-c", line]);
  }

  async stop(): Promise<void> {
    await this.lab.stop();
    removeCgroups((name) => name.startsWith(`${basename(this.lab.stateDir)}-`));
  }

  /** The ends of the logs of the nodes' programs. */
  #programLogs(): string[] {
    const { nodes } = this.lab.topology;
    return ["containerd", "kubelet", "kube-proxy"].flatMap((program) =>
      nodes.flatMap(({ name }) => [
        `${program} of ${name}:`,
        logTail(join(this.lab.stateDir, name, `${program}.log`), 5),
      ]),
    );
  }

  /** The state for an error message: pods, events, and the ends of the programs' logs. */
  async report(): Promise<string> {
    const commands = [
      ["get", "nodes,pods,services", "-A", "-o", "wide"],
      ["get", "events", "-A", "--sort-by=.lastTimestamp"],
      ...["controller", "speaker"].map((name) => [
        "logs",
        "--namespace=metallb-system",
        `--selector=component=${name}`,
        "--prefix",
        "--tail=12",
      ]),
    ];
    const parts: string[] = [];
    for (const words of commands) {
      const { stdout, stderr } = await this.lab.exec("lan", ["kubectl", ...words]);
      const lines = `${stdout}${stderr}`.trimEnd().split("\n");
      parts.push(`$ kubectl ${words.join(" ")}`, ...lines.slice(-25));
    }
    return parts.join("\n");
  }
}
