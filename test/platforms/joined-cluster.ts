/** The cluster of docs/guides/control-plane.md, as its administrator and its clients see it. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { ControlPlaneStatus } from "../../src/model/speaker-api/index.ts";
import { commandsOf, follow } from "../cluster/manual.ts";
import type { RealCluster } from "../cluster/real-cluster.ts";
import { LineProgram, whoHas } from "../support/index.ts";
import type { ApiClientCount } from "./api-client-program.ts";
import { patiently } from "./site.ts";

export const address = "192.168.1.200";
export const servers = ["node1", "node2", "node3"];
export const serversBut = (name: string): string[] => servers.filter((other) => other !== name);
export const guide = (heading: string): string =>
  commandsOf("guides/control-plane.md", heading).join("");

export class JoinedCluster {
  readonly cluster: RealCluster;

  constructor(cluster: RealCluster) {
    this.cluster = cluster;
  }

  /** Runs commands as root, in /etc/kubernetes. */
  on(name: string, commands: string): Promise<string> {
    const script = `sudo() { "$@"; }; cd /etc/kubernetes; ${commands}`;
    return this.cluster.machine(name).run(["sh", "-ec", script]);
  }

  print(flags = ""): Promise<string> {
    return follow(this.cluster, guide("Print the pod").replace(" >", ` ${flags} >`));
  }

  putOn(name: string): Promise<string> {
    return this.on(name, `cd ${join(this.cluster.lab.stateDir, "user")}; ${guide("Put it")}`);
  }

  /** Replaces the pod on one node after the other. Nothing may move. */
  async replacePods(flags: string): Promise<void> {
    const owner = await this.settled();
    await this.print(flags);
    for (const name of servers) {
      const before = await this.podField(name, ".metadata.uid");
      await this.putOn(name);
      await patiently(async () =>
        assert.notEqual(await this.podField(name, ".metadata.uid"), before),
      );
      await this.podIsReady(name, true);
      assert.equal(await this.settled(), owner);
    }
  }

  podField(name: string, path: string): Promise<string> {
    const pod = `pod/metallb-control-plane-${name}`;
    return this.cluster.kubectl("-n=kube-system", "get", pod, `-o=jsonpath={${path}}`);
  }

  podIsReady(name: string, isReady: boolean): Promise<void> {
    const path = '.status.conditions[?(@.type=="Ready")].status';
    return patiently(async () =>
      assert.equal(await this.podField(name, path), isReady ? "True" : "False"),
    );
  }

  async statusOf(name: string): Promise<ControlPlaneStatus> {
    return JSON.parse(await this.cluster.lab.run(name, ["sh", "-c", guide("Check it")]));
  }

  /** Waits until the pod has a problem that matches as "CODE: MESSAGE: FIX". */
  reports(name: string, problem: RegExp): Promise<void> {
    return patiently(async () => {
      const { problems = [] } = await this.statusOf(name);
      const lines = problems.map(({ code, message, fix }) => `${code}: ${message}: ${fix}`);
      assert.match(lines.join("\n"), problem);
    });
  }

  /** Waits until these nodes are ready members and kubectl works. Returns the one that answers ARP. */
  settled(names = servers): Promise<string> {
    const { lab } = this.cluster;
    return patiently(async () => {
      const { owner, members = [] } = await this.statusOf(names[0]!);
      assert.deepEqual(
        members.map(({ name, state }) => `${name} ${state}`).sort(),
        names.map((name) => `${name} ready`),
      );
      const { mac } = lab.topology.nodes.find(({ name }) => name === owner)!;
      assert.deepEqual(await whoHas(lab.commandLine("client", []), [address]), [[mac]]);
      await this.cluster.kubectl("--request-timeout=5s", "get", "nodes");
      return owner!;
    });
  }

  async moveTo(name: string): Promise<void> {
    await this.on(await this.settled(), `${guide("Move it").trim()}?to=${name}`);
    assert.equal(await this.settled(), name);
  }

  watchNamespaces(): LineProgram {
    const { lab } = this.cluster;
    const words = [`--kubeconfig=${lab.kubeconfig}`, "get", "--raw=/api/v1/namespaces?watch=1"];
    return new LineProgram(lab.commandLine("client", ["kubectl", ...words]));
  }

  async stillSees(watch: LineProgram, namespace: string): Promise<void> {
    await this.cluster.kubectl("create", "namespace", namespace);
    await watch.line((line) => line.includes(namespace));
  }

  /** What a client gets from the start of the action until it has been served for 5 s after the end. */
  async clientDuring(action: () => Promise<unknown>, timeoutMs = 2000): Promise<ApiClientCount> {
    const { lab } = this.cluster;
    const program = join(import.meta.dirname, "api-client-program.ts");
    const argv = [process.execPath, "--no-warnings", program, lab.kubeconfig, `${timeoutMs}`];
    const client = new LineProgram(lab.commandLine("client", argv));
    const served = async (count: number, from: number): Promise<ApiClientCount> =>
      JSON.parse(await client.line((line) => JSON.parse(line).servedSince >= count, from));
    try {
      assert.deepEqual((await served(5, 0)).failures, {});
      await action();
      return await served(50, client.lines.length + 10);
    } finally {
      client.endInput();
    }
  }

  /** The answers may be slow, as the nodes share few cores. */
  async failsNoRequest(action: () => Promise<unknown>): Promise<ApiClientCount> {
    const count = await this.clientDuring(action, 15_000);
    assert.deepEqual(count.failures, {});
    return count;
  }
}
