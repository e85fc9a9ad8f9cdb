import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import { eventually } from "../support/eventually.ts";
import { type LineProgram, responderNeeds, whyNot } from "../support/index.ts";
import { metallbCommand } from "../support/metallb-process.ts";
import { SingleNode } from "./single-node.ts";
import { responder } from "./wire-rig.ts";
import type { StatusResponse } from "../../src/model/speaker-api/index.ts";

const metricsUrl = "http://127.0.0.1:17472";
const secret = "correct-horse-battery-staple";
/** A program that does not stop fails its test, and does not block the suite. */
const limit = { timeout: 120_000 };
const services = "/api/v1/namespaces/default/services";
/** Service -> its address; there is one of each family. */
const serviceAddresses = { web: "10.99.0.240", "web-six": "fd00:99::240" };

interface KubeEvent {
  reason: string;
  message: string;
  count: number;
  source: { component: string };
  involvedObject: { name: string };
}

type Call = readonly [method: string, path: string, body?: object | undefined];

const suite = (mode: string) => () => {
  let wire: SingleNode;
  let server: LineProgram;
  let speaker: LineProgram;
  const kube = (...call: Call) => wire.kube(...call);
  const scrape = (): Promise<string> => wire.fetch(`${metricsUrl}/metrics`);

  function startSpeaker(nodeName = "n1", port = 17472, wanted = mode): LineProgram {
    const flags = [
      `--layer2-responder=${wanted}`,
      `--port=${port}`,
      "--host=127.0.0.1",
      "--config=config",
    ];
    // Linux before 6.6 and most containers do not allow this, and then the kernel cannot answer.
    const launcher = wanted === "auto" ? ["setpriv", "--bounding-set=-bpf,-sys_admin", "--"] : [];
    const env = { METALLB_NODE_NAME: nodeName, METALLB_ML_SECRET_KEY: secret };
    return wire.spawnSpeaker(flags, { launcher, env });
  }

  const is = (event: string, service: string) => ({ event, service: `default/${service}` });
  const announcements = (service: string) => speaker.log.all(is("serviceAnnounced", service));
  /** Waits until both Services were announced this many times. */
  async function announced(times: number, by = speaker): Promise<void> {
    for (const service of ["web", "web-six"])
      await by.log.expect(is("serviceAnnounced", service), times);
  }
  async function withdrawn(by = speaker): Promise<void> {
    for (const service of ["web", "web-six"]) await by.log.expect(is("serviceWithdrawn", service));
  }
  /** The Services whose address is answered. */
  async function answered(): Promise<string[]> {
    const found = await wire.answered(Object.values(serviceAddresses));
    return Object.entries(serviceAddresses).flatMap(([service, ip]) =>
      found.includes(ip) ? service : [],
    );
  }

  async function createWorld(): Promise<void> {
    const config = [
      "address-pools:",
      "- {name: lan, protocol: layer2, addresses: [10.99.0.240-10.99.0.250]}",
      '- {name: lan6, protocol: layer2, addresses: ["fd00:99::240-fd00:99::250"]}',
    ].join("\n");
    const requests: Call[] = [
      ["POST", "/api/v1/namespaces", { metadata: { name: "metallb-system" } }],
      ...["n1", "n2"].map((name): Call => ["POST", "/api/v1/nodes", { metadata: { name } }]),
      [
        "POST",
        "/api/v1/namespaces/metallb-system/configmaps",
        { metadata: { name: "config" }, data: { config } },
      ],
      ...Object.entries(serviceAddresses).flatMap(([name, ip]) => serviceRequests(name, ip)),
    ];
    for (const request of requests) await kube(...request);
  }

  function serviceRequests(name: string, ip: string): Call[] {
    const spec = {
      type: "LoadBalancer",
      ports: [{ port: 80 }],
      allocateLoadBalancerNodePorts: false,
    };
    const slice = {
      metadata: { name: `${name}-1`, labels: { "kubernetes.io/service-name": name } },
      addressType: "IPv4",
      endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1", conditions: { ready: true } }],
    };
    return [
      ["POST", services, { metadata: { name }, spec }],
      ["PATCH", `${services}/${name}/status`, { status: { loadBalancer: { ingress: [{ ip }] } } }],
      ["POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice],
    ];
  }

  beforeEach(async () => {
    wire = await SingleNode.create();
    server = await wire.startServer();
    await createWorld();
    speaker = startSpeaker();
    await announced(1);
    await speaker.log.expect(responder("created", "NDP"));
    await speaker.log.expect({ op: "startup", msg: "serving" });
  });
  afterEach(() => wire?.close());

  /** The speaker writes it after its log record. */
  function firstEventOf(service: string): Promise<KubeEvent | undefined> {
    const find = async (): Promise<KubeEvent | undefined> => {
      const { items } = await kube("GET", "/api/v1/namespaces/default/events");
      return items.find(({ involvedObject }: KubeEvent) => involvedObject.name === service);
    };
    return eventually(find, Boolean);
  }

  it("L2-10 L2-143 L2-145 L2-150 LC-42: a Service is announced and answered, with an event and metrics", async () => {
    assert.deepEqual(await answered(), ["web", "web-six"]);
    const metrics = await scrape();
    for (const [service, ip] of Object.entries(serviceAddresses)) {
      const event = await firstEventOf(service);
      assert.equal(event?.reason, "nodeAssigned");
      assert.equal(event?.message, 'announcing from node "n1"');
      assert.equal(event?.source.component, "metallb-speaker");
      const labels = `service="default/${service}",protocol="layer2",node="n1",ip="${ip}"`;
      assert.ok(metrics.includes(`metallb_speaker_announced{${labels}} 1`), metrics);
      for (const name of ["requests_received", "responses_sent", "gratuitous_sent"]) {
        assert.match(metrics, new RegExp(`metallb_layer2_${name}\\{ip="${ip}"\\} [1-9]`));
      }
    }
    assert.match(metrics, /metallb_k8s_client_config_loaded_bool 1/);
    assert.match(metrics, /metallb_speaker_layer2_responders\{protocol="ndp"\} 1/);
    assert.match(
      metrics,
      /metallb_speaker_layer2_dropped_total\{protocol="ndp",reason="hop-limit"\} 0/,
    );
  });

  it("INS-18 FL-3: the log begins with the version, and the memberlist secret is nowhere in it", () => {
    const first = JSON.parse(speaker.lines[0] ?? "") as Record<string, string>;
    assert.match(first["msg"] ?? "", /^MetalLB speaker starting/);
    for (const key of ["version", "commit", "branch", "goversion"]) assert.ok(first[key], key);
    assert.ok(speaker.lines.every((line) => !line.includes(secret)));
  });

  it("L2-140 L2-141: says which responder answers and why, in the log, the metrics and metallb status, and counts its answers", async () => {
    assert.deepEqual(await answered(), ["web", "web-six"]);
    const reported = speaker.log.all({ op: "layer2Responder" });
    assert.equal(reported.length, 1);
    assert.partialDeepStrictEqual(reported[0], { mode, way: mode, reason: "forced" });
    const metrics = await scrape();
    const info = `metallb_speaker_layer2_responder_info{mode="${mode}",way="${mode}",reason="forced"} 1`;
    assert.ok(metrics.includes(info), metrics);
    const command = [...metallbCommand, "status", "--url", `${metricsUrl}/status`, "-o", "json"];
    const { status, stdout } = wire.run("node", command);
    assert.equal(status, 0);
    const [{ self, layer2 }] = JSON.parse(stdout) as [StatusResponse];
    assert.deepEqual([self, layer2?.mode, layer2?.way], ["n1", mode, mode]);
    assert.equal(layer2?.kernel?.heartbeat.holdsMs, mode === "kernel" ? 3000 : undefined);
    for (const { interfaces, addresses, answers, answersInKernel } of layer2?.protocols ?? []) {
      assert.deepEqual([interfaces, addresses], [["eth0"], 1]);
      assert.ok(answers >= 1);
      assert.ok(mode === "kernel" ? answersInKernel >= 1 : answersInKernel === 0);
    }
  });

  it("L2-163: without the permissions for the kernel, auto answers with packet sockets and says once what is missing", async () => {
    await speaker.stop();
    speaker = startSpeaker("n1", 17472, "auto");
    await announced(1);
    await speaker.log.expect(responder("created", "NDP"));
    assert.deepEqual(await answered(), ["web", "web-six"]);
    const reported = speaker.log.all((record) => JSON.stringify(record).includes("CAP_BPF"));
    assert.equal(reported.length, 1);
    assert.partialDeepStrictEqual(reported[0], { way: "packet", reason: "EPERM" });
    assert.match(String(reported[0]?.["msg"]), /capabilities\.add/);
  });

  it("L2-40 L2-172: of two speakers one announces, and the other when that one's node is dead", async () => {
    const second = startSpeaker("n2", 17473);
    const endpoints = ["n1", "n2"].map((nodeName) => ({ addresses: ["10.1.0.1"], nodeName }));
    await second.log.expect(responder("created", "NDP"));
    for (const service of ["web", "web-six"]) {
      const path = `/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/${service}-1`;
      await kube("PATCH", path, { endpoints });
    }
    // SHA-256 of "n2#default/web" and of "n2#default/web-six" is the smaller one.
    await announced(1, second);
    await withdrawn();
    const conditions = [{ type: "Ready", status: "Unknown" }];
    await kube("PATCH", "/api/v1/nodes/n2/status", { status: { conditions } });
    await withdrawn(second);
    await announced(2);
    assert.deepEqual(await answered(), ["web", "web-six"]);
  });

  it("L2-175 L2-138: a restart of the API server neither loses nor repeats the announcement", async () => {
    await server.stop("SIGKILL");
    assert.deepEqual(await answered(), ["web", "web-six"]);
    await wire.startServer();
    for (const service of ["web", "web-six"]) {
      await kube("PATCH", `${services}/${service}`, {
        metadata: { annotations: { touched: "yes" } },
      });
    }
    await announced(2);
    // The only pass is that of the change, and the event shows the same: two passes in all.
    assert.deepEqual([announcements("web").length, announcements("web-six").length], [2, 2]);
    assert.deepEqual(await answered(), ["web", "web-six"]);
  });

  it("L2-1 L2-143: a deleted service is silent at once and leaves the gauge, not the counters", async () => {
    await kube("DELETE", `${services}/web`);
    await kube("DELETE", `${services}/web-six`);
    await withdrawn();
    assert.deepEqual(await answered(), []);
    const metrics = await scrape();
    assert.ok(!metrics.includes("metallb_speaker_announced{"));
    for (const ip of Object.values(serviceAddresses)) {
      assert.match(metrics, new RegExp(`metallb_layer2_gratuitous_sent\\{ip="${ip}"\\} [1-9]`));
    }
  });

  it("L2-22: the owner hands over while its node is not ready, and takes the address back afterwards", async () => {
    const ready = async (status: string) => {
      const conditions = [{ type: "Ready", status }];
      await kube("PATCH", "/api/v1/nodes/n1/status", { status: { conditions } });
    };
    await ready("Unknown");
    await withdrawn();
    assert.deepEqual(await answered(), []);
    await ready("True");
    await announced(2);
    assert.deepEqual(await answered(), ["web", "web-six"]);
  });

  it("L2-161 L2-162 LC-43: SIGTERM ends the program with status 0, and it answers no more", async () => {
    assert.equal(await speaker.stop(), 0);
    assert.deepEqual(await answered(), []);
  });

  it("L2-162: SIGTERM ends the program also while the API server hangs", limit, async () => {
    server.signal("SIGSTOP");
    try {
      assert.equal(await speaker.stop(), 0);
    } finally {
      server.signal("SIGCONT");
    }
  });

  it("L2-198: with kube-ipvs0 and lax ARP the program warns once, with the fix", async () => {
    // Only its name matters, as some kernels have no dummy devices.
    wire.ip("node", "link add kube-ipvs0 type bridge");
    const warning = { msg: /strictARP: true/ };
    await speaker.log.expect(warning);
    wire.ip("node", "link set kube-ipvs0 mtu 1400");
    wire.ip("node", "link del kube-ipvs0");
    wire.ip("node", "link add later0 type bridge");
    wire.ip("node", "link set later0 up");
    await speaker.log.expect({ interface: "later0" });
    assert.equal(speaker.log.all(warning).length, 1);
  });

  it("L2-220 LC-43: without a node name the program ends with status 1 and says how to give one", async () => {
    const nameless = startSpeaker("");
    const record = await nameless.log.expect({ op: "startup" });
    assert.match(JSON.stringify(record), /METALLB_NODE_NAME/);
    assert.equal(await nameless.ended(), 1);
  });

  it("LC-42: a metrics port that is taken gives one clear error, and announcing goes on", async () => {
    const second = startSpeaker();
    const record = await second.log.expect({ error: /cannot serve metrics/ });
    assert.match(JSON.stringify(record), /17472/);
    await second.log.expect({ event: "serviceAnnounced" });
    assert.equal(await second.stop(), 0);
  });
};

for (const mode of ["packet", "kernel"]) {
  const title = `the speaker as a program, which answers in the mode ${mode}`;
  describe(title, { skip: whyNot(responderNeeds(mode)) }, suite(mode));
}
