/**
 * A hostile client on the LAN without a key or a token. It makes all attacks in the table of SECURITY.md at the same
 * time until standard input ends, and then prints what it did as one line of JSON. It runs in a namespace of the
 * benchmark, against the programs there. The rates leave two CPUs enough time to serve the others.
 */
import { createSocket } from "node:dgram";
import { request as httpRequest } from "node:http";
import { Agent, request as httpsRequest, type RequestOptions } from "node:https";
import { connect } from "node:net";
import { parseAddress } from "../../src/protocols/ip/index.ts";
import type { Service } from "../../src/model/kube/index.ts";
import { KubeClient, loadKubeConnection, type ResourceRef } from "../../src/platform/kube/index.ts";
import { PacketSocket, scanNetworkInterfaces } from "../../src/platform/linux/index.ts";
import { arpRequests } from "../../test/support/lan-questions.ts";
import type { CallerSettings } from "./callers-program.ts";

export type StrangerSettings = Omit<CallerSettings, "token" | "secret">;

const { controller, speakers, service, kubeconfig } = JSON.parse(
  process.env["SETTINGS"] ?? "",
) as StrangerSettings;

const did: Record<string, number> = {};
const count = (what: string): void => {
  did[what] = (did[what] ?? 0) + 1;
};
process.stdin.resume().on("end", () => {
  process.stdout.write(`${JSON.stringify(did)}\n`, () => process.exit());
});

function often(aSecond: number, act: () => void): void {
  setInterval(act, 1000 / aSecond);
}

/** Opens the connection again whenever the other side closes it. */
function holdOpen(port: number, host: string): void {
  const socket = connect(port, host, () => count("silent connections"));
  socket.on("error", () => undefined);
  socket.on("close", () => setTimeout(holdOpen, 500, port, host));
}

function ask(options: RequestOptions, body?: string | Buffer): void {
  const request = httpsRequest({ rejectUnauthorized: false, agent: false, ...options });
  request.on("error", () => count("requests cut off"));
  request.on("response", (answer) => {
    count(`requests answered ${answer.statusCode}`);
    answer.resume();
  });
  request.end(body);
}

/** Connections that stay open after an answer. */
function keepAlive(port: number, host: string, count: number): void {
  const agent = new Agent({ keepAlive: true, maxSockets: count, maxFreeSockets: count });
  const askAll = (): void => {
    for (let index = 0; index < count; index++) ask({ host, port, path: "/", agent });
  };
  askAll();
  setInterval(askAll, 20_000);
}

for (const host of speakers) {
  for (let index = 0; index < 200; index++) holdOpen(7946, host);
  keepAlive(9120, host, 150);
  const datagrams = createSocket("udp4");
  often(200, () => datagrams.send(Buffer.alloc(1000, Math.random() * 256), 7946, host));
  const path = "/probe";
  often(5, () => ask({ host, port: 9120, path, method: "POST" }, Buffer.alloc(16_000, 65)));
}
for (const port of [9120, 9443]) keepAlive(port, controller, 150);
for (const host of [controller, ...speakers]) {
  const invented = (): string => `Bearer ${Math.random()}`;
  const page = { host, port: 9120, path: "/metrics" };
  often(10, () => ask({ ...page, headers: { authorization: invented() } }));
}

const review = JSON.stringify({
  apiVersion: "admission.k8s.io/v1",
  kind: "AdmissionReview",
  request: {
    uid: "1",
    kind: { group: "metallb.io", version: "v1beta1", kind: "IPAddressPool" },
    operation: "CREATE",
    object: { metadata: { name: "x" }, spec: { addresses: ["192.168.7.0/24"] } },
  },
});
const headers = { "content-type": "application/json" };
const webhook = { host: controller, port: 9443, method: "POST", headers };
const path = "/validate-metallb-io-v1beta1-ipaddresspool";
often(10, () => ask({ ...webhook, path }, review));
/** Bodies of 7 MiB, most of which are never sent. */
often(1, () => {
  const long = { ...headers, "content-length": 7 * 1024 * 1024 };
  const request = httpsRequest({
    ...webhook,
    path,
    headers: long,
    agent: false,
    rejectUnauthorized: false,
  });
  request.on("error", () => count("bodies cut off")).write(Buffer.alloc(1024 * 1024, 32));
});

for (let index = 0; index < 100; index++) holdOpen(17_472, controller);
often(10, () => {
  const request = httpRequest({ host: controller, port: 17_472, path: "/healthz", agent: false });
  request.on("error", () => undefined).on("response", (answer) => answer.resume());
  request.end();
});

const eth0 = scanNetworkInterfaces().find(({ name }) => name === "eth0");
const target = parseAddress(service);
if (eth0?.mac === undefined || target === undefined) throw new Error("no eth0, or no address");
const requests = arpRequests(target, eth0.mac);
const frames = new PacketSocket({
  interfaceIndex: eth0.index,
  etherType: requests.etherType,
  filter: [[0x06, 0, 0, 0]],
  onFrame: () => undefined,
  onFailure: (error) => process.stderr.write(`${error.message}\n`),
});
let asked = 0;
often(100, () => {
  for (let index = 0; index < 20; index++) frames.send(requests.ask(asked++ % 65_535));
});

/** A user with permission to create Services: sixty wait forever, and one of them changes all the time. */
const services: ResourceRef = {
  group: "",
  version: "v1",
  plural: "services",
  namespace: "default",
};
const client = new KubeClient(loadKubeConnection({ kubeconfig, env: {} }));
for (let index = 0; index < 60; index++) {
  const annotations = { "metallb.io/address-pool": "x".repeat(250_000) };
  const metadata = { name: `waiting-${index}`, annotations };
  const spec = { type: "LoadBalancer", ports: [{ port: 80 }] };
  await client.create<Service>(services, { metadata, spec });
}
let port = 1000;
often(0.2, () => {
  const spec = { ports: [{ port: port++ }] };
  client.patch(services, "waiting-0", { spec }, { type: "merge" }).catch(({ message }: Error) => {
    process.stderr.write(`${message}\n`);
  });
});
