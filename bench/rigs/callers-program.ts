/**
 * Honest clients of controller and speakers. Each repeats its request until standard input ends. Then the program
 * prints the waiting times as one line of JSON. Every request uses a new connection, because an existing one would not
 * show whether a client gets in.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import { request } from "node:https";
import { setTimeout as pass } from "node:timers/promises";
import { gossipKeys, type GossipEvent } from "../../src/protocols/memberlist/index.ts";
import type { Service } from "../../src/model/kube/index.ts";
import { GossipSockets } from "../../src/platform/gossip/index.ts";
import { KubeClient, loadKubeConnection, type ResourceRef } from "../../src/platform/kube/index.ts";

export interface CallerSettings {
  /** The addresses of the controller's pod and of the nodes. */
  readonly controller: string;
  readonly speakers: readonly string[];
  /** The address of a Service with a page. */
  readonly service: string;
  readonly kubeconfig: string;
  /** A token that may read metrics. */
  readonly token: string;
  /** The secret of the speakers, in base64. */
  readonly secret: string;
}

export type Waits = Record<string, { waits: number[]; failures: number; why?: string }>;

const settings = JSON.parse(process.env["SETTINGS"] ?? "") as CallerSettings;
const everyMs = 1000;
const patienceMs = 10_000;
const inSystem = { group: "metallb.io", version: "v1beta1", namespace: "metallb-system" };
const services: ResourceRef = {
  group: "",
  version: "v1",
  plural: "services",
  namespace: "default",
};
const connection = loadKubeConnection({ kubeconfig: settings.kubeconfig, env: {} });
const client = new KubeClient(connection);

async function fetchPage(host: string, path: string, body?: string): Promise<string> {
  const port = path === "/metrics" ? 9120 : 9443;
  const sent = request({
    host,
    port,
    path,
    agent: false,
    rejectUnauthorized: false,
    method: body === undefined ? "GET" : "POST",
    headers: { authorization: `Bearer ${settings.token}`, "content-type": "application/json" },
    signal: AbortSignal.timeout(patienceMs),
  });
  sent.end(body);
  const [answer] = await once(sent, "response");
  let text = "";
  for await (const chunk of answer) text += String(chunk);
  if (answer.statusCode !== 200) throw new Error(`status ${answer.statusCode}: ${text}`);
  return text;
}

async function scrape(host: string): Promise<void> {
  const text = await fetchPage(host, "/metrics");
  if (!text.includes("metallb_")) throw new Error("no metrics of metallb");
}

const addressPool = {
  apiVersion: "metallb.io/v1beta1",
  kind: "IPAddressPool",
  metadata: { name: "another", namespace: inSystem.namespace },
  spec: { addresses: ["192.168.1.100-192.168.1.101"] },
};

async function review(): Promise<void> {
  const kind = { group: "metallb.io", version: "v1beta1", kind: "IPAddressPool" };
  const review = { uid: "1", kind, operation: "CREATE", object: addressPool };
  const body = { apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request: review };
  const path = "/validate-metallb-io-v1beta1-ipaddresspool";
  const text = await fetchPage(settings.controller, path, JSON.stringify(body));
  if (!text.includes('"allowed":true')) throw new Error(text);
}

const events: ((event: GossipEvent) => void)[] = [];
const sockets = await GossipSockets.open({
  address: "192.168.1.2",
  port: 0,
  keys: gossipKeys(Buffer.from(settings.secret, "base64"), 32),
  compresses: true,
  verifiesIncoming: true,
  verifiesOutgoing: true,
  tcpTimeoutMs: patienceMs,
  onEvent: (event) => events.shift()?.(event),
  onProblem: (reason) => process.stderr.write(`gossip: ${reason}\n`),
});

/**
 * The first step of a speaker that joins the ring: an exchange of tables. The table of this client contains no other
 * member.
 */
async function join(address: string): Promise<void> {
  const answered = new Promise<GossipEvent>((resolve) => events.push(resolve));
  const to = { address, port: 7946 };
  const message = {
    kind: "push-pull",
    isJoin: true,
    nodes: [],
    userState: new Uint8Array(),
  } as const;
  sockets.dial({ kind: "dial", stream: "join", to, message, timeoutMs: patienceMs });
  const event = await answered;
  if (event.kind !== "stream-answer") throw new Error(JSON.stringify(event));
}

/** By a client that has to ask for the hardware address. */
async function open(): Promise<void> {
  spawnSync("ip", ["neigh", "del", settings.service, "dev", "br-lan"]);
  const signal = AbortSignal.timeout(patienceMs);
  const [answer] = await once(
    get(`http://${settings.service}/`, { agent: false, signal }),
    "response",
  );
  answer.resume();
  await once(answer, "end");
}

let count = 0;
async function newService(): Promise<void> {
  const name = `new-${process.pid}-${count++}`;
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
  await client.create(services, { metadata: { name }, spec });
  const end = performance.now() + patienceMs;
  try {
    for (;;) {
      const { status } = await client.get<Service>(services, name);
      if (status?.loadBalancer?.ingress !== undefined) return;
      if (performance.now() > end) throw new Error("no address");
      await pass(10);
    }
  } finally {
    await client.delete(services, name);
  }
}

let turn = 0;
const aSpeaker = (): string => settings.speakers[turn++ % settings.speakers.length] ?? "";
const calls: Record<string, () => Promise<void>> = {
  "gossip: join": () => join(aSpeaker()),
  "speaker: /metrics": () => scrape(aSpeaker()),
  "controller: /metrics": () => scrape(settings.controller),
  "controller: webhook": review,
  "Service: page": open,
  "Service: new address": newService,
};

const results: Waits = {};
const calling = { isOver: false };
process.stdin.resume().on("end", () => (calling.isOver = true));
const loops = Object.entries(calls).map(async ([name, call]) => {
  const result: Waits[string] = { waits: [], failures: 0 };
  results[name] = result;
  while (!calling.isOver) {
    const began = performance.now();
    try {
      await call();
      result.waits.push(performance.now() - began);
    } catch (error) {
      result.failures++;
      result.why ??= (error as Error).message.slice(0, 200);
    }
    await pass(Math.max(0, began + everyMs - performance.now()));
  }
});
await Promise.all(loops);
process.stdout.write(`${JSON.stringify(results)}\n`, () => process.exit());
