/** Pods on several nodes that send from their Service's address all the time (egress-program.ts), and the server outside. */
import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import { commandsOf, follow } from "../../../test/cluster/manual.ts";
import type { RealCluster } from "../../../test/cluster/real-cluster.ts";
import { ports, webService } from "../../../test/platforms/application.ts";
import type { ClientReport } from "../../../test/platforms/clients.ts";
import { LineProgram } from "../../../test/support/index.ts";

const labels = { app: "mail" };

/** At most one pod on each node. */
function deployment(): string {
  const file = join(import.meta.dirname, "egress-program.ts");
  const program = stripTypeScriptTypes(readFileSync(file, "utf8"));
  const apart = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: labels } };
  const container = {
    name: "mail",
    image: "registry.test/web:1",
    command: ["/bin/node", "--input-type=module", "-e", program],
    readinessProbe: { tcpSocket: { port: 3000 }, periodSeconds: 2 },
  };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [apart] } };
  const template = { metadata: { labels }, spec: { affinity, containers: [container] } };
  const spec = { replicas: 2, selector: { matchLabels: labels }, template };
  return JSON.stringify({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "mail" },
    spec,
  });
}

export class EgressClients {
  readonly #cluster: RealCluster;
  readonly #server: LineProgram;
  /** What the pods are asked for. */
  #path = "";

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
    const program = join(import.meta.dirname, "../../../test/platforms/source-server.ts");
    this.#server = new LineProgram(
      cluster.lab.commandLine("lan", [process.execPath, program, "25"]),
    );
  }

  /** The pods begin at the first `take`. */
  async deploy(): Promise<void> {
    const cluster = this.#cluster;
    await this.#server.line(Boolean);
    await cluster.apply(deployment());
    await cluster.apply(webService("mail", { selector: labels, ports: ports.slice(0, 1) }));
    await follow(cluster, commandsOf("guides/egress.md", "Switch it on").join(""));
    await cluster.addressOf("mail");
    const sources = await cluster.kubectl("get", "service/mail", "-o=jsonpath={..ingress[*].ip}");
    const { address, address6 } = cluster.lab.topology.server;
    const pairs = sources.split(" ").map((ip) => `${ip.includes(":") ? address6 : address}=${ip}`);
    this.#path = pairs.join();
    await this.scale(2);
  }

  async scale(pods: number): Promise<void> {
    await this.#cluster.kubectl("scale", "deployment/mail", `--replicas=${pods}`);
    await this.#cluster.kubectl("rollout", "status", "deployment/mail", "--timeout=300s");
  }

  /** What the ready pods have seen since the last call. One that does not tell counts as a loss. */
  async take(): Promise<ClientReport[]> {
    const each =
      '{.metadata.deletionTimestamp}{.status.conditions[?(@.type=="Ready")].status} {.status.podIP}{"\\n"}';
    const path = `-o=jsonpath={range .items[*]}${each}{end}`;
    const lines = await this.#cluster.kubectl("get", "pods", "-l=app=mail", path);
    return Promise.all((lines.match(/(?<=^True )\S+/gm) ?? []).map((pod) => this.#takeOf(pod)));
  }

  async #takeOf(address: string): Promise<ClientReport> {
    const curl = ["curl", "-sSg", "--connect-timeout", "5", "--max-time", "30"];
    const url = `http://${address}:3000/${this.#path}`;
    const { status, stdout, stderr: error } = await this.#cluster.lab.exec("lan", [...curl, url]);
    if (status === 0) return JSON.parse(stdout) as ClientReport;
    const at = new Date().toISOString();
    return {
      attempts: 1,
      losses: [{ at, service: "mail", address, kind: "egress", error, pod: undefined }],
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.endInput();
    await this.#server.ended();
  }
}
