import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, before, beforeEach, describe, it, type TestContext } from "node:test";
import { namespace, own } from "../../../test/support/doctor-world.ts";
import { failEachRequest } from "../../../test/support/interruptions.ts";
import {
  type PlayedProcess,
  refusal,
  speakerPod,
  VerbRig,
} from "../../../test/support/verb-rig.ts";
import { findPlace } from "./find-namespace.ts";
import { clusterWord, readPlanInput } from "./plan-input.ts";
import { readCluster } from "./read-cluster.ts";
import { askForRings, withRing } from "./read-node-states.ts";
import { readClusterSetup } from "./read-setup.ts";
import { ClusterSnapshot } from "../../model/kube/index.ts";
import { http } from "../../platform/http/node-http.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { askSpeakers } from "./ask-speakers.ts";
import { runMembers } from "../members/members.ts";
import { readRing } from "./read-ring.ts";
import { readSessions } from "./read-sessions.ts";
import { listSpeakerPods } from "./speaker-pods.ts";
import { runStatus } from "../status/status.ts";

const directory = mkdtempSync(join(tmpdir(), "metallb-speakers-"));
after(() => rmSync(directory, { recursive: true }));

const pod = (node: string, phase = "Running", args: string[] = []) => ({
  metadata: { name: `speaker-${node}`, labels: { component: "speaker" } },
  spec: { nodeName: node, containers: [{ name: "speaker", args }] },
  status: { phase, hostIP: "192.0.2.1" },
});
const controller = { metadata: { name: "controller", labels: { component: "controller" } } };

/**
 * Replaces kubectl, and records its arguments. As `exec` it prints the file with the name of the pod. As `port-forward` it
 * names the port in the file `forward`, and is forbidden without one.
 */
const kubectl = `#!/bin/sh
echo "$*" >> ${directory}/calls
echo 'E1223 13:48:24.795258 memcache.go:265] "Unhandled Error"' >&2
case "$*" in *port-forward*)
  [ -s ${directory}/forward ] || { echo 'error: pods "speaker" is forbidden' >&2; exit 1; }
  echo $$ > ${directory}/pid
  echo "Forwarding from 127.0.0.1:$(cat ${directory}/forward) -> 17472"
  exec sleep 60
esac
while [ "$1" != exec ]; do shift; done
cat ${directory}/$2
`;

describe("the speakers of a cluster", () => {
  let pods: object[];
  let nodes: object[];
  let statusOfNodes: number;
  let url: string;
  const kubeconfig = join(directory, "kubeconfig");
  const env = { PATH: [directory, process.env["PATH"]].join(delimiter), KUBECONFIG: kubeconfig };
  const server = createServer((request, response) => {
    const isOfNodes = request.url?.startsWith("/api/v1/nodes?") === true;
    const isList = request.url === "/api/v1/namespaces/metallb-system/pods";
    response.statusCode = isOfNodes ? statusOfNodes : isList ? 200 : 404;
    response.end(JSON.stringify({ items: isOfNodes ? nodes : pods }));
  });

  before(async () => {
    writeFileSync(join(directory, "kubectl"), kubectl);
    chmodSync(join(directory, "kubectl"), 0o755);
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const contexts = [{ name: "lab", context: { cluster: "lab" } }];
    const clusters = [{ name: "lab", cluster: { server: url } }];
    writeFileSync(kubeconfig, JSON.stringify({ "current-context": "lab", contexts, clusters }));
  });
  after(() => server.close());
  beforeEach(() => {
    pods = [pod("n2"), controller, pod("n1")];
    nodes = [];
    statusOfNodes = 200;
    writeFileSync(join(directory, "calls"), "");
    writeFileSync(join(directory, "forward"), "");
  });

  const calls = () => readFileSync(join(directory, "calls"), "utf8").trim().split("\n");
  /** Makes `port-forward` lead to a server that answers so. */
  const forwardTo = async (context: TestContext, answer: RequestListener): Promise<void> => {
    const speaker = createServer(answer);
    await new Promise<void>((listening) => speaker.listen(0, "127.0.0.1", listening));
    context.after(() => void speaker.close());
    writeFileSync(join(directory, "forward"), String((speaker.address() as AddressInfo).port));
  };
  const show = (node: string, page: unknown) =>
    writeFileSync(join(directory, `speaker-${node}`), JSON.stringify(page));
  const run = async (verb: typeof runStatus, ...argv: string[]) => {
    let [out, err] = ["", ""];
    const output = {
      out: (text: string) => void (out += text),
      err: (text: string) => void (err += text),
      hasColours: false,
    };
    const status = await verb([...argv, "--context", "lab"], env, output);
    return { status, out, err };
  };

  it("ST-63: status names evacuated nodes, also one without a speaker, and ends with 0", async () => {
    const labels = { "node.kubernetes.io/exclude-from-external-load-balancers": "" };
    const annotations = { "metallb-ts/evacuated": "2026-01-02T03:04:05Z" };
    nodes = ["n2", "off"].map((name) => ({ metadata: { name, labels, annotations } }));
    nodes.push({ metadata: { name: "n1", labels } });
    for (const self of ["n1", "n2"]) show(self, [{ self }]);
    const { status, out } = await run(runStatus);
    assert.equal(status, 0);
    assert.match(
      out,
      /\n\nnode n2 is evacuated since 2026-.* metallb restore n2\nnode off is .*\n$/,
    );
    const views = JSON.parse((await run(runStatus, "-o", "json")).out);
    assert.deepEqual(views, [
      { self: "n1" },
      { self: "n2", evacuatedSince: "2026-01-02T03:04:05Z" },
    ]);
  });

  it("ST-63: status shows the speakers although the Nodes cannot be listed, and says what is missing", async () => {
    statusOfNodes = 500;
    show("n1", [{ self: "n1" }]);
    show("n2", [{ self: "n2", evacuatedSince: "2026-01-02T03:04:05Z" }]);
    const { status, out, err } = await run(runStatus);
    assert.equal(status, 0);
    assert.match(out, /^NODE .*\nn1 .*\nn2 .*\n\nnode n2 is evacuated since 2026-/);
    assert.match(
      err,
      /^metallb status: evacuated nodes without a speaker are not shown: .*nodes.*\n$/,
    );
  });

  it("are asked for their status by kubectl, and shown in a table, with details of those that have a problem", async () => {
    const protocols = [
      { protocol: "arp", interfaces: ["eth0"], addresses: 2, answers: 7, drops: {} },
    ];
    const layer2 = { way: "packet", reason: "chosen", explanation: "it was chosen", protocols };
    const wire = { off: "no" };
    show("n1", [{ self: "n1", layer2, wire }]);
    show("n2", [{ self: "n2", layer2, wire }]);
    const calm = await run(runStatus);
    assert.deepEqual([calm.status, calm.err], [0, ""]);
    assert.match(calm.out, /^NODE .*\nn1 +packet sockets +2 +7 +not looked at: no\nn2 .*\n$/);
    show("n2", [{ self: "n2", advice: "set strictARP", layer2, wire }]);
    const withFindings = await run(runStatus);
    assert.equal(withFindings.status, 1);
    assert.match(withFindings.out, /\n\nspeaker of node n2\n {2}set strictARP\n/);
    assert.match((await run(runStatus, "--node", "n1")).out, /^speaker of node n1\n/);
    const json = await run(runStatus, "-o", "json");
    assert.deepEqual(
      JSON.parse(json.out).map(({ self }: { self: string }) => self),
      ["n1", "n2"],
    );
  });

  it("ST-60: are asked through a forwarded port, each on its own, and nothing starts in their pods", async (context) => {
    await forwardTo(context, (request, response) =>
      response.end(JSON.stringify({ self: request.url })),
    );
    const args = [[], ["--config", "config", "--port", "7473"], ["--health-probe-port=9000"]];
    pods = args.map((words, index) => pod(`n${index}`, "Running", words));
    const { status, out } = await run(runStatus, "-o=json");
    assert.deepEqual([status, JSON.parse(out)], [0, args.map(() => ({ self: "/status" }))]);
    assert.deepEqual(
      calls()
        .map((call) => call.replace(/.* port-forward --address=127.0.0.1 /, ""))
        .sort(),
      ["pod/speaker-n0 :17472", "pod/speaker-n1 :7473", "pod/speaker-n2 :9000"],
    );
    const pid = readFileSync(join(directory, "pid"), "utf8").trim();
    await eventually(
      () => existsSync(`/proc/${pid}`),
      (isRunning) => !isRunning,
    );
  });

  it("ST-60: get no second process if they are reached and refuse", async (context) => {
    await forwardTo(context, (_request, response) => response.writeHead(404).end("no such page"));
    const { status, err } = await run(runStatus, "--node=n1");
    assert.deepEqual([status, calls().length], [2, 1]);
    assert.match(err, /pod speaker-n1: status 404/);
  });

  it("ST-60: are asked by exec if nothing listens behind the forwarded port", async (context) => {
    await forwardTo(context, (request) => request.socket.destroy());
    show("n1", [{ self: "n1" }]);
    const { status, out } = await run(runStatus, "--node=n1");
    assert.deepEqual([status, out], [0, "speaker of node n1\n"]);
  });

  it("are compared in what they see of the ring", async () => {
    const member = (name: string, state = "alive") => ({ name, state });
    show("n1", { self: "n1", members: [member("n1"), member("n2"), member("n3", "dead")] });
    show("n2", { self: "n2", fastFailover: true, members: [member("n2")] });
    const { status, out } = await run(runMembers);
    assert.equal(status, 1);
    assert.match(out, /\nn1 +2 +off +n3 \(dead\)\nn2 +1 +on +n1 \(unknown\)\n$/);
    const ring = join(directory, "ring.json");
    writeFileSync(ring, (await run(runMembers, "-o=json")).out);
    assert.deepEqual((await readRing(ring))?.alive, new Set(["n1", "n2"]));
  });

  it("are asked for the ring through the cluster if a URL names their node, as the page is only for the node itself", async () => {
    const members = ["n1", "n2"].map((name) => ({ name, state: "alive" }));
    pods = [{ ...pod("n1"), status: { phase: "Running", hostIP: "127.0.0.1" } }];
    show("n1", { self: "n1", members });
    const place = { kubeconfig, context: undefined, namespace: "metallb-system" };
    const ring = await readRing(`${url}/members`, place, env);
    assert.deepEqual(ring?.alive, new Set(["n1", "n2"]));
    pods = [pod("n1")];
    await assert.rejects(readRing(`${url}/members`, place, env), /\/members: .*404/);
  });

  it("are listed with the reason if one cannot be asked, and the status is 2", async () => {
    pods = [pod("n1", "Pending"), pod("n2"), pod("n3")];
    show("n2", [{ self: "n2" }]);
    const { status, out, err } = await run(runStatus);
    assert.deepEqual([status, out], [2, "speaker of node n2\n"]);
    assert.match(err, /^metallb status: speaker of node n1, pod speaker-n1: its pod is Pending\n/);
    assert.match(err, /\nmetallb status: speaker of node n3, pod speaker-n3: .*No such file.*\n$/);
    const unknown = await run(runStatus, "--node", "n9");
    assert.match(
      unknown.err,
      /no speaker to ask in namespace metallb-system \(nodes: n1, n2, n3\)/,
    );
  });

  it("are asked where this node has none, each where its pages are", async () => {
    pods = [pod("n1", "Running", ["--port=7473", "--config=config"])];
    show("n1", [{ self: "n1" }]);
    const choice = { urls: [], node: [], namespace: "", kubeconfig: "", context: "" };
    const { answers, place } = await askSpeakers("status", choice, env, `${url}/status`);
    assert.deepEqual([answers.length, place?.namespace], [1, "metallb-system"]);
    const [, call] = calls();
    const words = "exec speaker-n1 --container speaker -- metallb status --output json";
    const expected = `--namespace metallb-system ${words} --url http://192.0.2.1:7473/status`;
    assert.equal(call, expected);
  });

  it("are compared for each BGP peer, so that the nodes without a session stand out", async () => {
    const up = { peer: "192.0.2.1:179", state: "established", forSeconds: 60, prefixesTaken: 0 };
    const down = { ...up, state: "active", lastError: "it closes the connection at once" };
    pods = [pod("n1"), pod("n2"), pod("n3")];
    for (const [node, tor] of [
      ["n1", up],
      ["n2", down],
      ["n3", up],
    ] as const) {
      show(node, [{ self: node, wire: { off: "no" }, bgp: { tor } }]);
    }
    const { out } = await run(runStatus);
    assert.match(
      out,
      /^BGPPeer tor: 2 of 3 nodes have a session; not n2 \(it closes the connection at once\)$/m,
    );
  });

  it("report what became of each planned BGP route", async () => {
    const session = { peer: "192.0.2.1:179", state: "established", forSeconds: 60 };
    const routes = { sent: ["10.0.0.1/32", "10.0.0.2/32"], taken: ["10.0.0.1/32"] };
    const down = { state: "active", forSeconds: 9, lastError: "no answer", sent: [], taken: [] };
    show("n1", [{ self: "n1", sessions: { tor: { ...session, ...routes }, attic: down } }]);
    show("n2", [{ self: "n2", off: "FRR has the sessions" }]);
    const planned = [
      ["n1", "tor", "10.0.0.1/32"],
      ["n1", "tor", "10.0.0.2/32"],
      ["n1", "attic", "10.0.0.1/32"],
      ["n2", "tor", "10.0.0.1/32"],
    ].map(([node = "", peer = "", prefix = ""]) => ({ node, peer, prefix }));
    const place = { kubeconfig, context: "lab", namespace: "metallb-system" };
    const found = await readSessions(planned, place, env);
    assert.deepEqual(
      found.map((report) => [report.session, report.isSent, report.isTaken, report.reason]),
      [
        ["up", true, true, null],
        ["up", true, null, null],
        ["down", false, null, "no answer"],
        ["unknown", false, null, "FRR has the sessions"],
      ],
    );
    assert.match(readFileSync(join(directory, "calls"), "utf8"), /--url \S+:17472\/bgp/);
  });
});

describe("the limits and times of reading a cluster", () => {
  const env = { HOME: "/nonexistent", KUBERNETES_SERVICE_HOST: "api" };
  const place = { kubeconfig: undefined, context: undefined, namespace };
  const names = ["n1", "n10", "n11", "n12"];
  const pods = names.map((name) => speakerPod(name));
  const podOf = ({ words }: { words: readonly string[] }): string =>
    words.at(-2)!.slice("pod/".length);

  it("ST-60: asks eight speakers at a time and three about those, gives each 15 s, keeps their order, and leaves no kubectl and no listener", async (context) => {
    const rig = new VerbRig(context);
    const many = Array.from({ length: 17 }, (_, at) => `n${at}`).sort();
    rig.reset(...many.map((name) => speakerPod(name)));
    const listeners = process.listenerCount("SIGINT");
    rig.play = (child) => (podOf(child) === "n10" ? child.end(1) : undefined);
    const asking = askSpeakers("status", { ...place, node: [], isPassive: true }, env);
    const counts: number[] = [];
    for (const ms of [14_999, 1, 15_000]) {
      await rig.clock.pass(ms);
      counts.push(rig.processes.length, rig.processes.filter(({ isRunning }) => isRunning).length);
      assert.equal(process.listenerCount("SIGINT"), listeners + Math.sign(counts.at(-1)!));
    }
    assert.deepEqual([counts, rig.clock.pending], [[12, 11, 20, 11, 20, 0], 0]);
    assert.deepEqual(
      (await asking).answers.map(({ node }) => node),
      many,
    );
  });

  it("ST-60: Ctrl-C ends every kubectl that forwards a port", async (context) => {
    const rig = new VerbRig(context);
    rig.reset(...pods);
    rig.play = (child) => (podOf(child) === "n1" ? child.end(1) : undefined);
    const raised: unknown[] = [];
    rig.standIns.put(process, { kill: (_pid: number, signal: string) => raised.push(signal) });
    const asking = askSpeakers("status", { ...place, node: [], isPassive: true }, env);
    await rig.clock.pass(100);
    process.emit("SIGHUP", "SIGHUP");
    await rig.clock.result(asking);
    assert.deepEqual(
      [rig.processes.some(({ isRunning }) => isRunning), raised],
      [false, ["SIGHUP"]],
    );
  });

  it("ST-60: reads a port that comes in two parts, leaves no timer, and stops forwarding only after a refusal", async (context) => {
    const rig = new VerbRig(context);
    rig.reset(...Array.from({ length: 10 }, (_, at) => speakerPod(`n${at}`)));
    const urls = new Set<string>();
    rig.standIns.put(http, {
      get: (url: string) => {
        urls.add(url);
        throw new Error("busy");
      },
    });
    const plays = [
      (child: PlayedProcess) =>
        ["Forwarding from 127.0.0.1:45", "678 -> 1\n"].forEach((it) =>
          child.stdout.emit("data", it),
        ),
      (child: PlayedProcess) => child.end(1, "", "connection refused"),
      (child: PlayedProcess) => child.end(1, "", "Forbidden"),
    ];
    const counts = [];
    for (rig.play of plays) {
      await rig.clock.result(askSpeakers("status", { ...place, node: [] }, env));
      counts.push(rig.processes.splice(0).length);
    }
    assert.deepEqual(
      [[...urls], counts, rig.clock.pending],
      [["http://127.0.0.1:45678/status"], [10, 10, 8], 0],
    );
  });

  it("ST-60: asks no pod that ends, reaches an earlier speaker by IPv6, and reads the routes of 16 nodes", async (context) => {
    const rig = new VerbRig(context);
    const [ending, earlier] = [speakerPod("n1"), speakerPod("n10")];
    ending.metadata.deletionTimestamp = "now";
    earlier.spec.containers = [{ name: "speaker", args: ["--port=7000", "--config=config"] }];
    earlier.status.hostIP = "fd00::1";
    rig.reset(ending, earlier);
    assert.deepEqual(
      (await listSpeakerPods(place, env)).map(({ error, endpointsAt }) => error ?? endpointsAt),
      ["its pod is Terminating", "http://[fd00::1]:7000"],
    );
    const routes = Array.from({ length: 34 }, (_, at) => ({
      node: `n${at >> 1}`,
      peer: "tor",
      prefix: "",
    }));
    assert.equal((await rig.finish(readSessions(routes, place, env))).length, 32);
  });

  it("ST-66: plans by the largest ring, and by none that lacks a node which runs", async (context) => {
    const rig = new VerbRig(context);
    const status = { conditions: [{ type: "Ready", status: "True" }] };
    rig.reset(...pods, ...names.map((name) => ({ kind: "Node", metadata: { name }, status })));
    const { view } = await rig.finish(
      readPlanInput([clusterWord], { ...place, bgpType: undefined }, env),
    );
    const aliveWith = async (rings: Record<string, string[]>) => {
      rig.speakerShows = (self) => ({
        members: (rings[self] ?? [self]).map((name) => ({ name, state: "alive" })),
      });
      return (await rig.finish(withRing(view, place, env))).ring?.alive.size;
    };
    assert.deepEqual(
      [await aliveWith({ n10: names }), await aliveWith({ n10: ["n10", "n12"] })],
      [4, undefined],
    );
  });

  it("ST-64: takes the answer of a speaker beside an evicted pod, and none of a speaker that is being replaced", async (context) => {
    const rig = new VerbRig(context);
    const status = { conditions: [{ type: "Ready", status: "True" }] };
    const evicted = (name: string) => ({
      ...pods[0],
      metadata: { ...pods[0].metadata, name },
      status: { phase: "Failed" },
    });
    const starting = speakerPod("n10", false);
    starting.metadata.creationTimestamp = new Date().toISOString();
    const containers = [{ name: "speaker", image: "x" }];
    rig.reset(
      ...names.map((name) => ({ kind: "Node", metadata: { name }, status })),
      {
        ...speakerPod("speaker"),
        kind: "DaemonSet",
        spec: { template: { spec: { containers } } },
        status: { observedGeneration: 1 },
      },
      evicted("a"),
      ...pods.with(1, starting),
      evicted("z"),
    );
    const network = { interfaces: [], settings: {}, defaultRoutes: [] };
    const ports = { reached: {}, checks: [], undecided: [{ service: "a/b" }] };
    rig.speakerShows = (self, endpoint) =>
      `${self} ${endpoint}` === "n12 status"
        ? undefined
        : [{ self, clockMs: 0, bgpType: "native", network, ports }];
    const { facts, statuses, skipped } = await rig.finish(
      readClusterSetup({ ...place, isPassive: true }, env),
    );
    assert.deepEqual(
      [
        facts.nodes.map(({ self }) => self),
        statuses.map(({ self }) => self),
        skipped.map(({ object }) => object),
        rig.clock.nowMs,
      ],
      [["n1", "n11", "n12"], ["n1", "n11"], ["Node n12", "Node n10"], 0],
    );
  });

  it("the doctor skips only the checks of a request that is forbidden, and all of the cluster if one fails", async (context) => {
    const rig = new VerbRig(context);
    const cases = [
      [/^get configmaps kube-system/, 403, ["ConfigMap kube-system/kube-proxy"]],
      [/^list deployments/, 403, ["controllers of other namespaces"]],
      [/^list servicecidrs/, 403, []],
      [/^create ipaddresspools/, 403, ["webhooks"]],
      [/^create ipaddresspools/, 409, []],
      [/^list deployments/, 500, ["cluster"]],
    ] as const;
    for (const [request, code, expected] of cases) {
      rig.reset(pods[0], own("IPAddressPool", "lan", { addresses: ["192.0.2.0/24"] })).around =
        async (line, act) =>
          request.test(line)
            ? Promise.reject(refusal(code))
            : line.startsWith("create")
              ? ({} as never)
              : act();
      const { skipped } = await rig.finish(readClusterSetup(place, env));
      const objects = skipped.map(({ object }) => object).filter((object) => object !== "Node n1");
      assert.deepEqual([request, objects], [request, expected]);
    }
  });

  it("ST-60, VIEW-5: a lost node gets 2.5 s, and only a verb that is not passive goes on by exec", async (context) => {
    const rig = new VerbRig(context);
    const lost = {
      kind: "Node",
      metadata: { name: "n1" },
      status: { conditions: [{ type: "Ready", status: "Unknown" }] },
    };
    rig.reset(lost, speakerPod("n1", false), ...pods.slice(1));
    rig.speakerShows = (self) => ({ self });
    rig.play = (child) => {
      if (!["n1", "n11"].includes(podOf(child))) rig.clock.after(5000, () => child.end(1));
    };
    for (const isPassive of [false, true]) {
      const [beganMs, seen] = [rig.clock.nowMs, [] as string[]];
      const onAnswer = (answer: object): void =>
        void seen.push(`${rig.clock.nowMs - beganMs} ${"text" in answer}`);
      await rig.finish(
        askSpeakers("status", { ...place, node: ["n1", "n10", "n12"], isPassive, onAnswer }, env),
      );
      assert.deepEqual(seen, ["2500 false", `5000 ${!isPassive}`, `5000 ${!isPassive}`]);
      assert.equal(rig.clock.pending, 0);
    }
  });

  it("ST-66: asks three speakers for the ring, and the others get 2 s more only if the first hears nobody", async (context) => {
    const rig = new VerbRig(context);
    rig.reset(...pods);
    rig.play = (child) => (podOf(child) === "n10" ? child.end(1) : undefined);
    for (const [state, expectedMs] of [
      ["alive", 0],
      ["dead", 2000],
    ] as const) {
      const beganMs = rig.clock.nowMs;
      rig.speakerShows = () => ({
        members: [
          { name: "n10", state: "alive" },
          { name: "n1", state },
        ],
      });
      const { length } = await rig.finish(askForRings(names, place, env));
      const asked = rig.processes.splice(0).map(podOf);
      assert.deepEqual(
        [length, rig.clock.nowMs - beganMs, asked],
        [1, expectedMs, names.slice(0, 3)],
      );
    }
  });

  it("ST-64: asks once more after 3 s for ports without a result, and not a speaker that gave no answer", async (context) => {
    const rig = new VerbRig(context);
    rig.reset(...pods.slice(0, 3));
    const asked: string[] = [];
    const network = { interfaces: [], settings: {}, defaultRoutes: [] };
    const ports = { reached: {}, checks: [], undecided: [{ service: "a/b" }] };
    rig.speakerShows = (self, endpoint) => {
      if (endpoint === "status") asked.push(`${rig.clock.nowMs} ${self}`);
      return self === "n10" ? undefined : [{ self, clockMs: 0, bgpType: "native", network, ports }];
    };
    await rig.finish(readClusterSetup({ ...place, isPassive: true }, env));
    assert.deepEqual(asked, ["0 n1", "0 n11", "3000 n1", "3000 n11"]);
  });

  it("ST-62: a list that fails is an error, closes its client, and does not count as empty in the snapshot", async (context) => {
    const rig = new VerbRig(context);
    const objects = pods.map((it) => ({ ...it, metadata: { ...it.metadata, namespace: "lb" } }));
    const found = await failEachRequest(context, async (run) => {
      const client = rig.reset(...objects, { kind: "Node", metadata: { name: "n1" } });
      let open = 0;
      rig.connect = () => (open++, client);
      client.close = async () => void open--;
      rig.disturb(run, { status: 500 });
      const given = { ...place, namespace: undefined, snapshot: new ClusterSnapshot() };
      const read = async () => readCluster(await findPlace(given, env), env);
      const first = await read().catch(({ name }: Error) => assert.equal(name, "UnreadableError"));
      await run.calm();
      return [(first ?? (await read())).map(({ metadata }) => metadata.name), open];
    });
    assert.deepEqual(found, [["n1", ...names], 0]);
    rig.client.around = async (line, act) =>
      line.startsWith("list secrets") ? Promise.reject(refusal(403)) : act();
    assert.equal((await readCluster(place, env)).length, 1);
  });
});
