/** A whole speaker on n1 beside three API servers: fronts of the embedded one, whose `/readyz` the test sets. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request, type Server } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe } from "node:test";
import { parseAllDocuments } from "yaml";
import { excludeLabel } from "../../src/announce/election/index.ts";
import { eventually } from "../support/eventually.ts";
import type { LineProgram } from "../support/line-program.ts";
import { type MetallbCluster, startMetallbCluster } from "../support/metallb-cluster.ts";
import { startMetallb } from "../support/metallb-process.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";
import { scenario } from "../support/scenario.ts";

const annotation = "metallb-ts/api-server";
const home = "namespaces/metallb-system";
const slices = (place: string): string => `/apis/discovery.k8s.io/v1/${place}/endpointslices`;
const addressOf = (node: string): string => `192.0.2.${node.slice(1)}`;
/** In the order of the election for this address n1 is first. */
const [nodes, address] = [["n1", "n2", "n3"], "192.0.2.240"];

describe("the address of the API servers", { skip: whyNoNamespaces(), timeout: 300_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), "api-servers-"));
  const fronts: Server[] = [];
  const unready = new Set<string>();
  /** All requests that the speaker sends to the address of an API server. */
  const seen: string[] = [];
  let refusesWrites = false;
  let cluster: MetallbCluster;
  let speaker: LineProgram;

  async function send(method: string, path: string, body?: object): Promise<void> {
    const answer = await cluster.request(method, path, body);
    assert.ok(answer.status < 300, answer.body.message);
  }

  async function addServer(node: string): Promise<void> {
    execFileSync("ip", ["address", "add", addressOf(node), "dev", "lo"]);
    const front = createServer((from, to) => {
      const { method, headers, url } = from;
      seen.push(`${method} ${url}`);
      if (url === "/readyz") to.writeHead(unready.has(node) ? 500 : 200).end("[-]shutdown failed");
      else if (refusesWrites) to.writeHead(503).end();
      else
        from.pipe(
          request(cluster.url + url, { method, headers }, (answer) =>
            answer.pipe(to.writeHead(answer.statusCode!, answer.headers)),
          ),
        );
    });
    fronts.push(front.listen(6443, addressOf(node)));
    await once(front, "listening");
    await send("POST", "/api/v1/nodes", {
      metadata: { name: node, labels: { [excludeLabel]: "" } },
    });
    const addresses = [{ type: "InternalIP", address: addressOf(node) }];
    await send("PATCH", `/api/v1/nodes/${node}/status`, { status: { addresses } });
  }

  const source = (listed: readonly string[]) => ({
    metadata: { name: "kubernetes", labels: { "kubernetes.io/service-name": "kubernetes" } },
    addressType: "IPv4",
    ports: [{ name: "https", port: 6443 }],
    endpoints: listed.map((node) => ({ addresses: [addressOf(node)] })),
  });

  const addService = (place: string): Promise<void> =>
    send("POST", `/api/v1/${place}/services`, {
      metadata: { name: "api", annotations: { [annotation]: "true" } },
      spec: { type: "LoadBalancer", ports: [{ name: "api", port: 443 }] },
    });
  const annotate = (value: string | null): Promise<void> =>
    send("PATCH", `/api/v1/${home}/services/api`, {
      metadata: { annotations: { [annotation]: value } },
    });
  const slice = () => cluster.request("GET", `${slices(home)}/api-api-servers`);
  const endpointsAre = (wanted: string) =>
    eventually(async () => {
      const { endpoints = [] } = (await slice()).body as {
        endpoints?: { nodeName: string; conditions: { ready: boolean } }[];
      };
      assert.equal(
        endpoints
          .map((endpoint) => `${endpoint.conditions.ready ? "" : "!"}${endpoint.nodeName}`)
          .join(" "),
        wanted,
      );
    });
  const eventSays = (place: string, what: RegExp) =>
    eventually(async () =>
      assert.match(
        JSON.stringify((await cluster.request("GET", `/api/v1/${place}/events`)).body),
        what,
      ),
    );

  async function startSpeaker(): Promise<void> {
    const place = ["--namespace=metallb-system", "--node-name=n1", "--pod-name=speaker"];
    speaker = await startMetallb(
      ["speaker", `--kubeconfig=${join(directory, "kubeconfig")}`, ...place],
      { holds: { apiServerReturnMs: 500 } },
    );
  }

  before(async () => {
    enterPrivateNetwork();
    cluster = await startMetallbCluster();
    for (const node of nodes) await addServer(node);
    await cluster.request("DELETE", `${slices("namespaces/default")}/kubernetes`);
    await send("POST", slices("namespaces/default"), source(nodes));
    const containers = [{ name: "speaker", image: "speaker" }];
    await send("POST", `/api/v1/${home}/pods`, {
      metadata: { name: "speaker" },
      spec: { containers },
    });
    const [config, metadata] = [`/apis/metallb.io/v1beta1/${home}`, { name: "lan" }];
    const own = { apiVersion: "metallb.io/v1beta1", metadata };
    await send("POST", `${config}/ipaddresspools`, {
      ...own,
      kind: "IPAddressPool",
      spec: { addresses: [`${address}/32`] },
    });
    await send("POST", `${config}/l2advertisements`, { ...own, kind: "L2Advertisement", spec: {} });
    const kubeconfig = {
      clusters: [{ name: "c", cluster: { server: cluster.url } }],
      users: [{ name: "u", user: { token: cluster.tokens.speaker } }],
      contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
      "current-context": "c",
    };
    writeFileSync(join(directory, "kubeconfig"), JSON.stringify(kubeconfig));
    await startSpeaker();
  });

  after(async () => {
    await speaker?.stop("SIGKILL");
    for (const front of fronts) front.close().closeAllConnections();
    await cluster?.close();
    rmSync(directory, { recursive: true });
  });

  const step = scenario("a Service follows the API servers");

  step("CP-1: a Service of another namespace gets an event, and causes no request", async () => {
    await addService("namespaces/default");
    await eventSays("namespaces/default", /not in namespace metallb-system/);
    assert.deepEqual(seen, []);
  });

  step("CTL-17: so does a new Service under its name", async () => {
    const path = "/api/v1/namespaces/default/services/api";
    // No round of the speaker may lie between the two.
    speaker.signal("SIGSTOP");
    await send("DELETE", path, {});
    await addService("namespaces/default");
    speaker.signal("SIGCONT");
    const { uid } = (await cluster.request("GET", path)).body.metadata;
    await eventSays("namespaces/default", new RegExp(`${uid}[^}]*}[^}]*ApiServersNotFollowed`));
  });

  step(
    "CP-3: an event names the missing right, and with it the ready servers are the endpoints",
    async () => {
      unready.add("n3");
      await addService(home);
      await eventSays(home, /may not write its EndpointSlice: kubectl apply/);
      const text = readFileSync(
        new URL("../../manifests/api-server-address.yaml", import.meta.url),
        "utf8",
      );
      for (const object of parseAllDocuments(text).map((document) => document.toJS()))
        await send(
          "POST",
          `/apis/${object.apiVersion}/${home}/${object.kind.toLowerCase()}s`,
          object,
        );
      // A change ends the pause after a refusal.
      await send("PATCH", `${slices("namespaces/default")}/kubernetes`, source(["n1", "n3"]));
      await endpointsAre("n1 !n3");
      assert.deepEqual((await slice()).body.ports, [{ name: "api", port: 6443, protocol: "TCP" }]);
    },
  );

  step("CP-1, CP-2: servers join and get ready, also after a typo in the annotation", async () => {
    await annotate("True");
    unready.clear();
    await send("PATCH", `${slices("namespaces/default")}/kubernetes`, source(nodes));
    await endpointsAre("n1 n2 n3");
  });

  step(
    "CP-5: the owner gives the address up when its server is not ready, without a write",
    async () => {
      await send("PATCH", `/api/v1/${home}/services/api/status`, {
        status: { loadBalancer: { ingress: [{ ip: address }] } },
      });
      await speaker.log.expect({ event: "serviceAnnounced" });
      refusesWrites = true;
      unready.add("n1");
      await speaker.log.expect({ event: "serviceWithdrawn" });
      await endpointsAre("n1 n2 n3");
      refusesWrites = false;
      await endpointsAre("!n1 n2 n3");
    },
  );

  step("CP-3: the slice goes if the annotation was removed while no speaker ran", async () => {
    assert.equal(await speaker.stop(), 0);
    await annotate(null);
    await startSpeaker();
    await eventually(slice, ({ status }) => status === 404);
  });
});
