import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, before, beforeEach, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../support/eventually.ts";
import { CabledNamespaces, LineProgram, whyNoNamespaces } from "../support/index.ts";
import { requireKernelPrograms } from "../support/kernel-rights.ts";
import type { Json } from "./watched-lan.ts";

const api = "http://127.0.0.1:16443";
const nodeCommand = [process.execPath, "--disable-warning=ExperimentalWarning"];
const cli = fileURLToPath(new URL("../../src/cli/main.ts", import.meta.url));
const crds = fileURLToPath(new URL("../../src/model/crds/index.ts", import.meta.url));
const system = "/api/v1/namespaces/metallb-system";
const metallb = "/apis/metallb.io/v1beta1/namespaces/metallb-system";
const services = "/api/v1/namespaces/default/services";
const nodes = "/api/v1/nodes";
/** The addresses of the dual-stack Service, and the pool that contains them. */
const both = ["10.99.0.240", "fd00:99::240"];
const poolRanges = ["10.99.0.240-10.99.0.250", "fd00:99::240-fd00:99::250"];

const suite = (way: string) => () => {
  let wire: CabledNamespaces;
  let folder: string;
  let server: LineProgram;
  let speaker: LineProgram;

  /** Runs JavaScript in the node's namespace, and returns its output. */
  function inside(code: string): string {
    const { status, stdout } = wire.run("node", [
      ...nodeCommand,
      "--input-type=module",
      "-e",
      code,
    ]);
    assert.equal(status, 0, stdout);
    return stdout;
  }

  const send = `const send = async (method, path, body) => {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = { "content-type": type };
    const reply = await fetch("${api}" + path, { method, headers, body: body && JSON.stringify(body) });
    const text = await reply.text();
    if (!reply.ok) throw new Error(method + " " + path + ": " + text);
    return text;
  };`;
  const kube = (method: string, path: string, body?: object): Json =>
    JSON.parse(
      inside(`${send} process.stdout.write(await send(${JSON.stringify(method)},
        ${JSON.stringify(path)}, ${JSON.stringify(body) ?? "undefined"}))`),
    );

  function createWorld(): void {
    const meta = (name: string, rest: object = {}) => ({ metadata: { name, ...rest } });
    const spec = { containers: [{ name: "speaker", image: "none" }] };
    const labels = { "kubernetes.io/service-name": "web" };
    const ready = { conditions: [{ type: "Ready", status: "True" }] };
    const objects: [path: string, body: object][] = [
      ["/api/v1/namespaces", meta("metallb-system")],
      [nodes, { ...meta("n1"), status: ready }],
      [nodes, { ...meta("n2"), status: { conditions: [{ type: "Ready", status: "Unknown" }] } }],
      [`${system}/pods`, { ...meta("speaker-x"), spec }],
      [`${metallb}/ipaddresspools`, { ...pool(...poolRanges), ...meta("lan") }],
      [`${metallb}/l2advertisements`, { ...advertisement(), ...meta("lan") }],
      [
        services,
        {
          ...meta("web"),
          spec: {
            type: "LoadBalancer",
            ports: [{ port: 80 }],
            allocateLoadBalancerNodePorts: false,
          },
        },
      ],
      [
        "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
        {
          ...meta("web-1", { labels }),
          addressType: "IPv4",
          endpoints: [{ addresses: ["10.1.0.1"] }],
        },
      ],
    ];
    inside(`${send}
      const { customResourceDefinitions } = await import(${JSON.stringify(crds)});
      const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
      for (const one of customResourceDefinitions) await send("POST", definitions, one);
      for (const [path, body] of ${JSON.stringify(objects)}) await send("POST", path, body);
      await send("PATCH", "${services}/web/status", ${JSON.stringify(ingress(...both))});`);
  }

  const resource = (kind: string, spec: object) => ({
    apiVersion: "metallb.io/v1beta1",
    kind,
    spec,
  });
  const pool = (...addresses: string[]) => resource("IPAddressPool", { addresses });
  const advertisement = (spec: object = {}) => resource("L2Advertisement", spec);
  const ingress = (...ips: string[]) => ({
    status: { loadBalancer: { ingress: ips.map((ip) => ({ ip })) } },
  });
  const readvertise = (spec: object): void =>
    kube("PATCH", `${metallb}/l2advertisements/lan`, { spec });

  function startSpeaker(env: Record<string, string> = {}): LineProgram {
    const place = ["--kubeconfig", join(folder, "kubeconfig"), "--namespace=metallb-system"];
    const command = [...nodeCommand, cli, "speaker", `--layer2-responder=${way}`, ...place];
    const own = { METALLB_NODE_NAME: "n1", METALLB_POD_NAME: "speaker-x" };
    return new LineProgram(wire.at("node", command), { ...process.env, ...own, ...env });
  }

  const announcements = () =>
    speaker.lines.filter((line) => line.includes('"event":"serviceAnnounced"'));
  const answered = (...ips: string[]): Promise<string[]> => wire.answered(ips);

  /** Repeats the request until the answer fits, because the program writes objects after its log lines. */
  const untilFound = (path: string, fits: (body: Json) => boolean): Promise<Json> =>
    eventually(() => kube("GET", path), fits);
  const statuses = (fits: (items: Json[]) => boolean): Promise<Json> =>
    untilFound(`${metallb}/servicel2statuses`, ({ items }) => fits(items));

  before(() => {
    if (way === "kernel") requireKernelPrograms();
    wire = new CabledNamespaces("l2t-m");
  });
  after(() => wire?.remove());
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "l2t-"));
    const flags = ["--data-file", join(folder, "db"), "--listen", api.slice("http://".length)];
    const out = ["--kubeconfig-out", join(folder, "kubeconfig")];
    server = new LineProgram(wire.at("node", [...nodeCommand, cli, "apiserver", ...flags, ...out]));
    await server.line((line) => line.includes("serving on"));
    createWorld();
    speaker = startSpeaker();
    await speaker.line((line) => line.includes('"event":"serviceAnnounced"'));
    await speaker.line((line) => line.includes("created NDP responder for interface"));
  });
  afterEach(async () => {
    await speaker.stop();
    await server.stop();
    rmSync(folder, { recursive: true });
  });

  it("L2-10 L2-23 L2-150 ST-10 ST-20 MET-1 MET-2: announces, answers, and reports in its objects and pages", async () => {
    assert.deepEqual(await answered(...both), both);
    const events = await untilFound(
      "/api/v1/namespaces/default/events",
      ({ items }) => items.length > 0,
    );
    assert.equal(events.items[0].message, 'announcing from node "n1" with protocol "layer2"');
    const { items } = await statuses((found) => found[0]?.status?.node === "n1");
    const [{ metadata, status }] = items;
    assert.match(metadata.name, /^l2-/);
    assert.deepEqual(metadata.labels, {
      "metallb.io/node": "n1",
      "metallb.io/service-name": "web",
      "metallb.io/service-namespace": "default",
    });
    const [owner] = metadata.ownerReferences;
    assert.deepEqual([owner.kind, owner.name, owner.controller], ["Pod", "speaker-x", undefined]);
    // Conditions follow some seconds later, when it is known which speaker checks the address.
    const { conditions: _, ...announcer } = status;
    assert.deepEqual(announcer, { node: "n1", serviceName: "web", serviceNamespace: "default" });
    await untilFound(
      `${metallb}/configurationstates`,
      ({ items: [state] }) =>
        state?.metadata.name === "speaker-n1" &&
        state.status?.conditions?.[0]?.type === "configReconcilerValid" &&
        state.status.result === "Valid",
    );
    const pages = inside(`process.env.NODE_TLS_REJECT_UNAUTHORIZED = "0";
      const health = await fetch("http://127.0.0.1:17472/healthz");
      const metrics = await fetch("https://127.0.0.1:9120/metrics");
      process.stdout.write([health.status, metrics.status].join());`);
    assert.equal(pages, "200,401");
  });

  it("L2-74 L2-75 L2-86 L2-151 ST-20: announces on the chosen interfaces only, and says when it has none of them", async () => {
    wire.ip("node", "link add other0 type bridge");
    wire.ip("node", "link set other0 up");
    await speaker.line((line) => line.includes('"other0"'));
    readvertise({ interfaces: ["other0", "nowhere0"] });
    await speaker.line(() => announcements().length === 2);
    assert.deepEqual(await answered(...both), []);
    const names = [{ name: "nowhere0" }, { name: "other0" }];
    await statuses(([one]) => JSON.stringify(one?.status?.interfaces) === JSON.stringify(names));
    readvertise({ interfaces: ["late0"] });
    await speaker.line(() => announcements().length === 3);
    await statuses((found) => found.length === 0);
    const events = await untilFound("/api/v1/namespaces/default/events", ({ items }) =>
      items.some(({ reason }: Json) => reason === "announceFailed"),
    );
    for (const ip of both) assert.ok(JSON.stringify(events).includes(`LB IP \\"${ip}\\"`), ip);
    wire.ip("node", "link del other0");
    wire.ip("node", "link add late0 type bridge");
    await statuses((found) => found[0]?.status?.interfaces?.[0]?.name === "late0");
    wire.ip("node", "link del late0");
    readvertise({ interfaces: ["eth0"] });
    const before = announcements().length;
    await speaker.line(() => announcements().length > before);
    assert.deepEqual(await answered(...both), both);
  });

  it("ST-20 L2-154 L2-155: the new owner deletes the objects of a dead node, and keeps those of other programs", async () => {
    await statuses((found) => found[0]?.status?.node === "n1");
    await speaker.stop("SIGKILL");
    const left = (name: string, node: string, service: string): object => ({
      ...resource("ServiceL2Status", {}),
      metadata: {
        name,
        labels: {
          "metallb.io/node": node,
          "metallb.io/service-name": service,
          "metallb.io/service-namespace": "default",
        },
      },
    });
    kube("POST", `${metallb}/servicel2statuses`, left("l2-dead", "n2", "web"));
    kube("POST", `${metallb}/servicel2statuses`, left("l2-other", "n2", "api"));
    kube("POST", `${metallb}/servicel2statuses`, left("l2-stale", "n1", "api"));
    speaker = startSpeaker();
    const labels = ({ metadata }: Json): string =>
      `${metadata.labels["metallb.io/service-name"]} on ${metadata.labels["metallb.io/node"]}`;
    await statuses((found) => found.map(labels).sort().join() === "api on n2,web on n1");
  });

  it("BGP-40 BGP-41: a peer is listed for the service before its session is up, and until it is gone", async () => {
    const names = ({ items }: Json): string => JSON.stringify(items[0]?.status?.peers);
    const peers = (wanted?: string[]): Promise<Json> =>
      untilFound(`${metallb}/servicebgpstatuses`, (list) => names(list) === JSON.stringify(wanted));
    const peer = { myASN: 64512, peerASN: 64513, peerAddress: "10.99.0.2" };
    const router = { ...resource("BGPPeer", peer), apiVersion: "metallb.io/v1beta2" };
    const bgp = metallb.replace("v1beta1", "v1beta2");
    kube("POST", `${metallb}/bgpadvertisements`, {
      ...resource("BGPAdvertisement", {}),
      metadata: { name: "all" },
    });
    kube("POST", `${bgp}/bgppeers`, { ...router, metadata: { name: "tor" } });
    kube("POST", `${bgp}/bgppeers`, {
      ...router,
      spec: { ...peer, peerAddress: "10.99.0.3" },
      metadata: { name: "attic" },
    });
    const { items } = await peers(["attic", "tor"]);
    assert.match(items[0].metadata.name, /^bgp-/);
    assert.equal(items[0].metadata.labels["metallb.io/service-name"], "web");
    kube("DELETE", `${bgp}/bgppeers/attic`);
    await peers(["tor"]);
    kube("DELETE", `${metallb}/bgpadvertisements/all`);
    await peers();
    assert.deepEqual(await answered(...both), both);
  });

  if (way === "packet") {
    it("CFG-60 MET-30: after a restart a faulty pool makes it not ready, and a faulty peer costs no address", async () => {
      const readiness = (): string =>
        inside(`const reply = await fetch("http://127.0.0.1:17472/readyz").catch(() => undefined);
          process.stdout.write(await reply?.text() ?? "");`);
      const spec = {
        myASN: 1,
        peerASN: 2,
        peerAddress: "10.99.0.2",
        passwordSecret: { name: "x" },
      };
      const peer = { apiVersion: "metallb.io/v1beta2", kind: "BGPPeer", spec };
      await speaker.stop();
      kube("POST", `${metallb.replace("v1beta1", "v1beta2")}/bgppeers`, {
        ...peer,
        metadata: { name: "tor" },
      });
      kube("POST", `${metallb}/ipaddresspools`, { ...pool("x"), metadata: { name: "bad" } });
      speaker = startSpeaker();
      await eventually(readiness, (text) =>
        text.startsWith("not ready: the configuration is refused"),
      );
      kube("DELETE", `${metallb}/ipaddresspools/bad`);
      await speaker.line((line) =>
        line.includes("partly refused; left out: BGPPeer metallb-system/tor"),
      );
      await eventually(readiness, (text) => text === "ok");
      assert.deepEqual(await answered(...both), both);
      await untilFound(
        `${metallb}/configurationstates/speaker-n1`,
        ({ status }) => status?.result === "Invalid" && status.errorSummary.includes("left out"),
      );
    });
  }

  it("CFG-53 L2-14: a pool is not taken away under an announced address, until the service was updated", async () => {
    const moved = ["10.99.0.100", "fd00:99::100"];
    const ranges = ["10.99.0.100-10.99.0.110", "fd00:99::100-fd00:99::110"];
    kube("PATCH", `${metallb}/ipaddresspools/lan`, { spec: pool(...ranges).spec });
    const refused = (line: string): boolean => line.includes('"event":"configStale"');
    const line = await speaker.line(refused);
    assert.match(line, /10\.99\.0\.240/);
    assert.deepEqual(await answered(...both), both);
    kube("PATCH", `${services}/web/status`, ingress(...moved));
    await speaker.line((text) => text.includes("10.99.0.100") && text.includes("serviceAnnounced"));
    assert.deepEqual(await answered(...moved, ...both), moved);
  });

  it("L2-24 L2-58: the label that excludes a node withdraws, and without it the address is back", async () => {
    const label = (value: string | null): void =>
      kube("PATCH", `${nodes}/n1`, {
        metadata: { labels: { "node.kubernetes.io/exclude-from-external-load-balancers": value } },
      });
    label("");
    await speaker.line((line) => line.includes('"event":"serviceWithdrawn"'));
    assert.deepEqual(await answered(...both), []);
    await statuses((found) => found.length === 0);
    label(null);
    await speaker.line(() => announcements().length === 2);
    assert.deepEqual(await answered(...both), both);
  });

  it("FL-2 INS-34 ST-10: without its own pod the program ends with status 1 and says how to name it", async () => {
    const lost = startSpeaker({ METALLB_POD_NAME: "" });
    const line = await lost.line((text) => text.includes('"op":"startup"'));
    assert.match(line, /METALLB_POD_NAME/);
    assert.equal(await lost.ended(), 1);
  });

  it("FL-2 L2-161: SIGTERM ends the program with status 0", async () => {
    assert.equal(await speaker.stop(), 0);
    assert.deepEqual(await answered(...both), []);
  });
};

for (const way of ["packet", "kernel"]) {
  const title = `the speaker of v0.16 as a program, which answers by way of ${way}`;
  describe(title, { skip: whyNoNamespaces("setpriv") }, suite(way));
}
