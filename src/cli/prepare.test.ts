import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, before, beforeEach, describe, it, type TestContext } from "node:test";
import { eventually } from "../../test/support/eventually.ts";
import { startMetallbCluster, type MetallbCluster } from "../../test/support/index.ts";
import { runPrepare } from "./prepare.ts";

const configMap = "/api/v1/namespaces/kube-system/configmaps/kube-proxy";
const daemonSet = "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy";
const text = (mode: string, strict: string): string =>
  `kind: KubeProxyConfiguration\n# by hand\nipvs:\n  strictARP: ${strict}\nmode: "${mode}"\n`;

describe("metallb prepare kube-proxy", () => {
  let cluster: MetallbCluster;
  const directory = mkdtempSync(join(tmpdir(), "metallb-prepare-"));
  const kubeconfig = join(directory, "config");
  after(async () => {
    rmSync(directory, { recursive: true });
    await cluster?.close();
  });

  /** What the last command has printed so far. */
  let printed = "";
  const run = async (...words: string[]) => {
    let err = "";
    printed = "";
    const status = await runPrepare(
      words,
      { KUBECONFIG: kubeconfig, PATH: [directory, process.env["PATH"]].join(delimiter) },
      {
        out: (part) => void (printed += part),
        err: (part) => void (err += part),
        hasColours: false,
      },
    );
    return { status, out: printed, err };
  };
  const collectionOf = (path: string): string => path.slice(0, path.lastIndexOf("/"));
  const create = async (path: string, object: object): Promise<void> => {
    const { status, body } = await cluster.request("POST", collectionOf(path), object);
    assert.ok(status < 300, body.message);
  };
  const configure = async (conf: string): Promise<void> => {
    await cluster.request("DELETE", configMap);
    await create(configMap, { metadata: { name: "kube-proxy" }, data: { "config.conf": conf } });
  };
  const stored = async (path: string) => (await cluster.request("GET", path)).body;
  /** Does what the controller of DaemonSets does: this cluster has none. */
  const rollOut = async (ready: number): Promise<void> => {
    const { metadata } = await stored(daemonSet);
    const status = {
      observedGeneration: metadata.generation,
      currentNumberScheduled: 2,
      numberMisscheduled: 0,
      numberReady: ready,
      desiredNumberScheduled: 2,
      updatedNumberScheduled: 2,
      numberAvailable: ready,
    };
    await cluster.request("PATCH", `${daemonSet}/status`, { status });
  };
  const restartedAt = async (): Promise<string | undefined> =>
    (await stored(daemonSet)).spec.template.metadata.annotations?.[
      "kubectl.kubernetes.io/restartedAt"
    ];
  /** Runs a command that restarts the pods. The former time is removed, as the next one may be in the same second. */
  const withRestart = async <T>(command: () => Promise<T>): Promise<T> => {
    const template = { metadata: { annotations: null } };
    await cluster.request("PATCH", daemonSet, { spec: { template } });
    await rollOut(2);
    const running = command();
    await eventually(restartedAt, (at) => at !== undefined);
    await rollOut(2);
    return running;
  };
  const addSpeaker = async (t: TestContext, nodeName: string): Promise<void> => {
    const name = `speaker-${nodeName}`;
    const pod = `/api/v1/namespaces/metallb-system/pods/${name}`;
    await create(pod, {
      metadata: { name, labels: { component: "speaker" } },
      spec: { nodeName, containers: [{ name: "speaker", image: "x" }] },
    });
    await cluster.request("PATCH", `${pod}/status`, { status: { phase: "Running" } });
    t.after(() => cluster.request("DELETE", `${pod}?gracePeriodSeconds=0`));
  };
  /** Sets the page of the speaker on n1. Other speakers do not answer. */
  const show = (arpIgnore: number): void => {
    const settings = { arp_ignore: arpIgnore };
    const interfaces = ["kube-ipvs0", "eth0"].map((name) => {
      return { name, answers: name === "eth0", subnets: [], settings };
    });
    const network = { interfaces, settings, defaultRoutes: [] };
    const page = { self: "n1", clockMs: Date.now(), bgpType: "native", network };
    writeFileSync(join(directory, "speaker-n1"), JSON.stringify([page]));
  };

  before(async () => {
    cluster = await startMetallbCluster();
    const config = {
      apiVersion: "v1",
      kind: "Config",
      "current-context": "it",
      contexts: [{ name: "it", context: { cluster: "it", user: "it" } }],
      clusters: [{ name: "it", cluster: { server: cluster.url } }],
      users: [{ name: "it", user: { token: cluster.tokens.admin } }],
    };
    writeFileSync(kubeconfig, JSON.stringify(config));
    // There is no kubelet for `kubectl exec`, so this prints what the pod would.
    const kubectl = `#!/bin/sh\nwhile [ "$1" != exec ]; do shift; done\ncat "${directory}/$2"\n`;
    writeFileSync(join(directory, "kubectl"), kubectl);
    chmodSync(join(directory, "kubectl"), 0o755);
  });
  beforeEach(async () => {
    await cluster.request("DELETE", daemonSet);
    const labels = { "k8s-app": "kube-proxy" };
    const containers = [{ name: "kube-proxy", image: "kube-proxy" }];
    const template = { metadata: { labels }, spec: { containers } };
    const spec = { selector: { matchLabels: labels }, template };
    await create(daemonSet, { metadata: { name: "kube-proxy" }, spec });
    await rollOut(2);
  });

  it("says what is wrong with the command line", async () => {
    assert.match((await run()).err, /the only thing to prepare is kube-proxy/);
    assert.match((await run("kube-proxy", "--timeout=soon")).err, /no number of seconds/);
  });

  it("says so where kube-proxy is set up in another way, or not at all", async () => {
    await cluster.request("DELETE", configMap);
    const { status, err } = await run("kube-proxy", "--apply");
    assert.equal(status, 2);
    assert.match(err, /no ConfigMap kube-system\/kube-proxy, so nothing was checked: only IPVS/);
    const labels = { "microk8s.io/cluster": "true" };
    await cluster.request("POST", "/api/v1/nodes", { metadata: { name: "micro", labels } });
    assert.match((await run("kube-proxy")).err, /In IPVS mode: .*\/args\/kube-proxy on each/);
    await cluster.request("DELETE", "/api/v1/nodes/micro");
    await configure("{}");
    assert.match((await run("kube-proxy")).err, /no configuration of kube-proxy under config.conf/);
    await configure("kind: KubeProxyConfiguration\nmode: ipvs\nipvs: &x {a: *x}\n");
    assert.equal((await run("kube-proxy")).status, 2);
  });

  it("needs no change in other modes than ipvs, or with strictARP", async () => {
    await configure(text("", "false"));
    assert.match((await run("kube-proxy", "--apply")).out, /in the default mode, iptables, which/);
    await configure(text("nftables", "false"));
    assert.match((await run("kube-proxy", "--apply")).out, /in mode nftables, which needs no/);
    await configure(text("ipvs", "true"));
    const { status, out } = await run("kube-proxy", "--apply");
    assert.deepEqual([status, await restartedAt()], [0, undefined]);
    assert.match(out, /nothing to change/);
  });

  it("shows the change, and makes it on --apply: only this setting, then a restart of all pods", async () => {
    await configure(text("ipvs", "false"));
    const shown = await run("kube-proxy");
    assert.equal(shown.status, 1);
    assert.match(shown.out, /\n- {3}strictARP: false\n\+ {3}strictARP: true\n/);
    assert.equal((await stored(configMap)).data["config.conf"], text("ipvs", "false"));
    const running = run("kube-proxy", "--apply");
    await eventually(restartedAt, (at) => at !== undefined);
    await rollOut(2);
    const { status, out, err } = await running;
    assert.deepEqual([status, err], [0, ""]);
    assert.match(out, /\nkube-proxy runs with strictARP: true\. No speaker runs yet;/);
    assert.equal((await stored(configMap)).data["config.conf"], text("ipvs", "true"));
  });

  it("asks the speakers whether the kernels of their nodes follow", async (t) => {
    await addSpeaker(t, "n1");
    const apply = async (...words: string[]) => {
      await configure(text("ipvs", "false"));
      return withRestart(() => run("kube-proxy", "--apply", ...words));
    };
    show(0);
    const { status, err } = await apply("--timeout=3");
    assert.equal(status, 1);
    assert.match(err, /still answers ARP for every Service: Node n1\nfix: run metallb doctor/);
    show(1);
    assert.match((await apply()).out, /The speakers of 1 node confirm it\.\n$/);
  });

  it("says which nodes it did not verify, and why", async (t) => {
    const apply = async () => {
      await configure(text("ipvs", "false"));
      const { status, out } = await withRestart(() => run("kube-proxy", "--apply"));
      assert.equal(status, 0);
      return out;
    };
    await addSpeaker(t, "n2");
    const unverified = /\nnot verified: that the kernels follow \(Node n2: .*\)\ncheck on those /;
    const alone = await apply();
    assert.match(alone, unverified);
    assert.doesNotMatch(alone, /No speaker runs|confirm/);
    await addSpeaker(t, "n1");
    show(1);
    const partly = await apply();
    assert.match(partly, unverified);
    assert.match(partly, /The speakers of 1 node confirm it/);
    assert.match((await run("kube-proxy")).out, unverified);
  });

  it("restarts the pods in a second run if the first one changed only the ConfigMap", async () => {
    await configure(text("ipvs", "false"));
    const { spec } = await stored(daemonSet);
    await cluster.request("DELETE", daemonSet);
    assert.equal((await run("kube-proxy", "--apply")).status, 2);
    await create(daemonSet, { metadata: { name: "kube-proxy" }, spec });
    await rollOut(2);
    const shown = await run("kube-proxy");
    assert.deepEqual([shown.status, await restartedAt()], [1, undefined]);
    assert.match(shown.out, /has the settings, but kube-proxy was not restarted after the change/);
    assert.equal((await withRestart(() => run("kube-proxy", "--apply"))).status, 0);
    const last = await run("kube-proxy");
    assert.equal(last.status, 0);
    assert.match(last.out, /nothing to change/);
  });

  it("waits for a rollout that has not ended, and does not begin it again", async () => {
    await configure(text("ipvs", "true"));
    await rollOut(1);
    const shown = await run("kube-proxy");
    assert.equal(shown.status, 1);
    assert.match(shown.out, /has the settings, but 1 of 2 pods of kube-proxy are ready/);
    const running = run("kube-proxy", "--apply");
    await eventually(() => assert.match(printed, /Waiting/));
    await rollOut(2);
    assert.deepEqual([(await running).status, await restartedAt()], [0, undefined]);
  });

  it("restarts the pods if a kernel does not follow a ConfigMap that was edited by hand", async (t) => {
    await configure(text("ipvs", "true"));
    await addSpeaker(t, "n1");
    show(0);
    const shown = await run("kube-proxy");
    assert.equal(shown.status, 1);
    assert.match(shown.out, /but the kernel still answers ARP for every Service: Node n1/);
    const running = run("kube-proxy", "--apply");
    await eventually(restartedAt, (at) => at !== undefined);
    show(1);
    await rollOut(2);
    assert.match((await running).out, /The speakers of 1 node confirm it\.\n$/);
  });

  it("says which pods do not become ready, and which restart only when they are deleted", async () => {
    await configure(text("ipvs", "false"));
    const running = run("kube-proxy", "--apply", "--timeout=3");
    await eventually(restartedAt, (at) => at !== undefined);
    await rollOut(1);
    const { status, err } = await running;
    assert.equal(status, 1);
    assert.match(err, /1 of 2 pods of kube-proxy are ready\nfix: see kubectl rollout status/);
    await configure(text("ipvs", "false"));
    const updateStrategy = { type: "OnDelete", rollingUpdate: null };
    await cluster.request("PATCH", daemonSet, { spec: { updateStrategy } });
    assert.match((await run("kube-proxy", "--apply")).err, /\nfix: kubectl delete pods -n kube-s/);
  });

  it("DOC-18: shortens the period of kube-proxy if the speakers run with --node-failover", async (t) => {
    const containers = [{ name: "speaker", image: "x", args: ["--node-failover"] }];
    const speakers = "/apis/apps/v1/namespaces/metallb-system/daemonsets/speaker";
    const { spec } = await stored(speakers);
    t.after(() => cluster.request("PATCH", speakers, { spec }));
    await cluster.request("PATCH", speakers, { spec: { template: { spec: { containers } } } });
    await configure(text("nftables", "false"));
    const running = run("kube-proxy", "--apply");
    await eventually(restartedAt, (at) => at !== undefined);
    await rollOut(2);
    assert.match((await running).out, /\nkube-proxy runs with minSyncPeriod: 100ms\.\n$/);
    const wanted = `nftables: {minSyncPeriod: 100ms}\n${text("nftables", "false")}`;
    assert.equal((await stored(configMap)).data["config.conf"], wanted);
  });
});
