/**
 * The tutorial and the recommended setup with the real kube-proxy: two emulated nodes with IPVS, a quick one beside them, and a client. Needs root,
 * an x86-64 Debian and some minutes; `npm run test:ipvs` brings the rest.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Lab, startLab, stopLab } from "../../sandbox/lab/index.ts";
import { excludeLabel } from "../../src/announce/election/index.ts";
import { LineProgram, whoHas } from "../support/index.ts";
import { realkubeBinaries } from "../../tools/realkube/index.ts";
import { EmulatedNodes } from "./emulated-nodes.ts";
import { whyNot } from "../support/needs.ts";

const checkout = join(import.meta.dirname, "../..");
const vip = "192.168.1.240";
/** It runs the controller, and its name makes it the speaker that checks the address. */
const quick = "control";
const names = ["node1", "node2"];
/** The commands in the sections of the tutorial, unchanged. */
const [strictArp = "", programs = "", pool = ""] = readFileSync(
  join(checkout, "docs/getting-started/tutorial.md"),
  "utf8",
)
  .split("\n## ")
  .slice(1)
  .map((section) => /```sh\n([^]*?)```/.exec(section)?.[1] ?? "");

const directory = mkdtempSync(join(tmpdir(), "ipvs-"));
const stateDir = join(directory, "lab");
let lab: Lab;
let machines: EmulatedNodes;
let pagesPort = 7472;

function shell(script: string, place = "lan"): Promise<string> {
  return lab.run(place, ["bash", "-c", script]);
}

describe("kube-proxy", { timeout: 1_800_000 }, () => {
  before(async () => {
    const obstacle = whyNoEmulation();
    if (obstacle !== undefined) throw new Error(`npm run test:ipvs ${obstacle}`);
    const found = await realkubeBinaries({ components: ["kube-proxy"] });
    if (!found.ok) throw new Error(found.reason);
    // Emulated kubelets may be silent for long.
    lab = await startLab({ stateDir, nodeNames: [quick], nodeGraceMs: 300_000 });
    for (const commands of [programs, pool]) await shell(`cd ${checkout}\n${commands}`);
    await shell(`kubectl apply -f ${import.meta.dirname}/web.yaml`);
    machines = new EmulatedNodes(lab, names, join(found.dir, "kube-proxy"));
    await machines.start();
    await proxiesFollow();
  });
  after(async () => {
    await stopLab(stateDir);
    rmSync(directory, { recursive: true, force: true });
  });

  it("INS-53: in iptables mode one node answers ARP for a Service's address", async () => {
    await announcerServesAlone();
  });

  it("INS-53: so it is in nftables mode", async () => {
    await editProxy('s/mode: ""/mode: "nftables"/');
    await announcerServesAlone();
    assert.deepEqual(await arpIgnore(), ["0", "0"]);
  });

  it("L2-190: in IPVS mode without strictARP each node has the address, and answers", async () => {
    await editProxy('s/mode: "nftables"/mode: "ipvs"/');
    await addressIsOnEach();
    assert.deepEqual(await arpIgnore(), ["0", "0"]);
    assert.deepEqual(await whoAnswers(), names);
  });

  it("L2-198: each speaker warns of its own kernel", async () => {
    const warning = "kube-ipvs0 exists and arp_ignore is 0 on eth0";
    await machines.until(
      () => machines.onEach(`grep -c '${warning}' /pods/metallb-system_speaker*/speaker.log`),
      (counts) => counts.every((count) => count === "1"),
    );
  });

  it("L2-185: an event on the Service names the node that answers beside the announcing one", async () => {
    const conflict =
      /announced by node "(node[12])", but \S+ of node "(?!\1)node[12]" answers for it.*strictARP/;
    await machines.until(
      () => shell("kubectl describe service web"),
      (reported) => conflict.test(reported),
    );
  });

  it("INS-53: after the tutorial's commands the announcing node alone answers", async () => {
    await shell(strictArp);
    await proxiesFollow();
    await addressIsOnEach();
    assert.deepEqual(await arpIgnore(), ["1", "1"]);
    await announcerServesAlone();
  });

  it("L2-194: strictARP leaves its sysctls when it is switched off", async () => {
    await editProxy("s/strictARP: true/strictARP: false/");
    await addressIsOnEach();
    assert.deepEqual(await arpIgnore(), ["1", "1"]);
    await announcerServesAlone();
  });

  it("PORT-1: in IPVS mode a port check reaches a pod", async () => {
    await machines.until(
      () => shell("curl -sS http://192.168.1.10:7472/metrics", quick),
      (metrics) => /^metallb_speaker_ports\{reason="PodAnswers"\} 1$/m.test(metrics),
    );
  });

  it("EVAC-6: in IPVS mode open connections survive the evacuation of their node", async () => {
    const [owner = ""] = await whoAnnounces();
    // The command itself needs `kubectl exec`, which emulated nodes do not have.
    await shell(`kubectl annotate node ${owner} metallb-ts/evacuating=now`);
    await forwardingIsOn();
    const { end } = await openDownloads(4);
    await moveAwayFrom(owner);
    assert.deepEqual(await end(), Array(4).fill("end\n"));
    await restore(owner);
  });

  it("INS-53: in IPVS mode the recommended setup replaces that of the tutorial", async () => {
    // Emulated nodes have no pod network for a controller.
    await shell(`kubectl cordon ${names.join(" ")}`);
    // With custom resources it could announce without an endpoint, and it has no IPVS.
    await shell(`kubectl label node ${quick} ${excludeLabel}=`);
    // The lab's API server has no admission policies.
    await shell(`cd ${checkout}; kubectl apply -f manifests/metallb-recommended.yaml
      set -e; for workload in daemonset/speaker deployment/controller; do
        kubectl rollout status -n metallb-system $workload --timeout=600s; done
      bin/metallb.mjs migrate --from-cluster | kubectl apply -f -
      kubectl delete configmap config -n metallb-system`);
    pagesPort = 17_472;
    await announcerServesAlone();
  });

  it("PING-8: in IPVS mode the address answers ping, once", async () => {
    await machines.until(
      () => shell(`ping -n -c3 -W20 ${vip} || true`, "client"),
      (output) => output.includes(" 3 received, 0% "),
    );
  });

  it("FWD-2: in IPVS mode open connections survive a move that nobody has prepared", async () => {
    await forwardingIsOn();
    const { end } = await openDownloads(4);
    const [owner = ""] = await whoAnnounces();
    await moveAwayFrom(owner);
    assert.deepEqual(await end(), Array(4).fill("end\n"));
    await restore(owner);
  });

  it("FWD-9: in IPVS mode both nodes serve a balanced Service, and its connections survive a move", async () => {
    const patch = (annotation: string, policy: string) =>
      shell(`kubectl patch service web -p '{"spec": {"externalTrafficPolicy": "${policy}"}}'
        kubectl annotate service web ${annotation}`);
    await patch("metallb-ts/balance=true", "Local");
    await machines.until(
      () => speakerPages("status"),
      (pages) => pages.every((page) => JSON.parse(page).forwarding?.balanced.length === 1),
    );
    // Until kube-proxy has followed, a node also leads connections to the other node's endpoint.
    await machines.until(
      () => machines.onEach("cat /proc/net/ip_vs"),
      (tables) =>
        tables.every((table) => {
          const ofAddress = /C0A801F0:0050.*(?:\n +->.*)+/.exec(table)?.[0];
          return ofAddress?.match(/Masq +1 /g)?.length === 1;
        }),
    );
    const { counts, end } = await openDownloads(20);
    assert.ok(counts.every(Boolean), `the nodes serve ${counts.join(" and ")}`);
    const [owner = ""] = await whoAnnounces();
    await moveAwayFrom(owner);
    assert.deepEqual(await end(), Array(20).fill("end\n"));
    await restore(owner);
    await patch("metallb-ts/balance-", "Cluster");
  });

  it("CLS-1: in IPVS mode a port of the node itself is refused, also without kube-proxy's own rule", async () => {
    await machines.onEach("iptables -I INPUT -j ACCEPT");
    await machines.until(
      () => shell(`curl -sv --max-time 60 http://${vip}:8081 2>&1 || true`, "client"),
      (output) => output.includes("refused"),
    );
    await machines.onEach("iptables -D INPUT -j ACCEPT");
  });

  it("EGR-3: in IPVS mode pods on both nodes send from their Service's address", async (context) => {
    const program = [process.execPath, join(checkout, "test/platforms/source-server.ts"), "25"];
    const server = new LineProgram(lab.commandLine("client", program));
    context.after(() => server.endInput());
    // A namespace on each node stands in for a pod.
    await machines.onEach(`n=$(echo $node | tr -d a-z); mkdir -p /var/run; ip netns add pod
      ip link add veth0 up type veth peer eth0 netns pod; ip address add 10.9.$n.1/24 dev veth0
      ip -n pod address add 10.9.$n.9/24 dev eth0; ip -n pod link set eth0 up; ip -n pod route add default via 10.9.$n.1`);
    await shell(`kubectl annotate ipaddresspool default -n metallb-system metallb-ts/allow-egress=true
      kubectl apply -f ${import.meta.dirname}/mail.yaml
      for n in 1 2; do kubectl get pod mail-$n -o json | sed 's/"phase": "Pending"/"phase": "Running", "podIP": "10.9.'$n'.9"/' |
        kubectl replace --raw /api/v1/namespaces/default/pods/mail-$n/status -f -; done`);
    await machines.until(
      () => machines.onEach("(echo; sleep 2) | ip netns exec pod nc -w 5 192.168.1.50 25"),
      (sources) => sources.every((source) => source === "192.168.1.241"),
    );
    await shell("kubectl delete service mail; kubectl delete pod mail-1 mail-2 --force");
  });

  it("NODE-7: in IPVS mode a detour keeps new connections from a node without a cable", async () => {
    await announcerServesAlone();
    const [owner] = await whoAnnounces();
    await lab.setLink(
      names.find((name) => name !== owner)!,
      "down",
    );
    await machines.until(
      () => shell("kubectl get events --field-selector reason=Detour"),
      (events) => events.includes(`node/${owner}`),
    );
    const pages = await shell(`curl -sS --max-time 60 'http://${vip}/?[1-10]'`, "client");
    assert.equal(pages.match(/hello/g)?.length, 10);
  });
});

function whyNoEmulation(): string | undefined {
  if (process.arch !== "x64") return `needs an x86-64 machine, and this one is ${process.arch}`;
  return whyNot("namespaces", "lab-cluster");
}

/** Changes kube-proxy's ConfigMap and restarts the pods, like the tutorial. */
async function editProxy(edit: string): Promise<void> {
  const read = "kubectl get configmap kube-proxy -n kube-system -o yaml";
  await shell(`${read} | sed -e '${edit}' | kubectl apply -f -
    kubectl delete pod -n kube-system -l k8s-app=kube-proxy`);
  await proxiesFollow();
}

/**
 * Waits until the kube-proxy on each node uses its settings. `kubectl delete` has waited for the end of the earlier
 * pods.
 */
async function proxiesFollow(): Promise<void> {
  await machines.until(
    () => machines.askEach("10256/healthz"),
    (answers) => answers.every((answer) => answer.includes('"healthy":true')),
  );
}

/** Waits until kube-proxy has added the Service's address to kube-ipvs0 on each node. */
async function addressIsOnEach(): Promise<void> {
  await machines.until(
    () => machines.onEach("ip addr show kube-ipvs0"),
    (found) => found.every((addresses) => addresses.includes(`inet ${vip}/32`)),
  );
}

function speakerPages(path: string): Promise<string[]> {
  return machines.onEach(`wget -qO- http://127.0.0.1:${pagesPort}/${path}`);
}

async function forwardingIsOn(): Promise<void> {
  await machines.until(
    () => speakerPages("draining"),
    (pages) => pages.every((page) => page.includes('"isForwarding": true')),
  );
}

/** With the ConfigMap the label counts only on an evacuated node. */
async function moveAwayFrom(owner: string): Promise<void> {
  await shell(`kubectl annotate node ${owner} metallb-ts/evacuated=now
    kubectl label node ${owner} ${excludeLabel}=`);
  await machines.until(whoAnnounces, (nodes) => nodes.length === 1 && nodes[0] !== owner);
  await announcerServesAlone();
}

function restore(node: string): Promise<string> {
  return shell(`kubectl annotate node ${node} metallb-ts/evacuating- metallb-ts/evacuated-
    kubectl label node ${node} ${excludeLabel}-`);
}

/** Resolves when all are open, with their number on each node. `end` returns the last line of each. */
async function openDownloads(count: number) {
  await machines.onEach("rm -f /open /end");
  const stream = "echo >> /open; until [ -e /end ]; do echo more; sleep 1; done; echo end";
  const download = `curl -sS --max-time 600 --data-binary '${stream}' http://${vip}/cgi-bin/run`;
  const downloads = Array.from({ length: count }, () =>
    shell(`${download} 2>&1 | tail -n 1`, "client"),
  );
  const counts = await machines.until(
    async () => (await machines.onEach("cat /open 2>/dev/null | wc -l")).map(Number),
    (open) => open.reduce((sum, count) => sum + count) === count,
  );
  const end = () => machines.onEach("touch /end").then(() => Promise.all(downloads));
  return { counts, end };
}

function arpIgnore(): Promise<string[]> {
  return machines.onEach("cat /proc/sys/net/ipv4/conf/all/arp_ignore");
}

/**
 * Waits until only the owner answers, and the client gets its page. After each move of the address two nodes answer for
 * a moment.
 */
async function announcerServesAlone(): Promise<void> {
  await machines.until(
    async () => ({ announcing: await whoAnnounces(), answering: await whoAnswers() }),
    ({ announcing, answering }) => announcing.length === 1 && answering.join() === announcing[0],
  );
  await machines.until(
    () => shell(`curl -sS --max-time 60 http://${vip} 2>&1 || true`, "client"),
    (page) => page === "hello\n",
  );
}

/** The nodes whose speakers report that they announce the address. */
async function whoAnnounces(): Promise<string[]> {
  if (pagesPort !== 7472) {
    const nodes = await shell(
      "kubectl get servicel2statuses -n metallb-system -o jsonpath={..status.node}",
    );
    return names.filter((name) => nodes.includes(name));
  }
  const metrics = await machines.askEach("7472/metrics");
  return names.filter((_, at) => /^metallb_speaker_announced.* 1$/m.test(metrics[at] ?? ""));
}

/**
 * The nodes that answer the client. They are asked for their own addresses too, and a kernel answers in the order of the
 * requests: one that is silent then does not answer at all.
 */
async function whoAnswers(): Promise<string[]> {
  const asked = [vip, ...machines.nodes.map(({ address }) => address)];
  const [macs = []] = await machines.until(
    () => whoHas(lab.commandLine("client", []), asked),
    (heard) => heard.every((answers) => answers.length > 0),
  );
  return machines.nodes.filter(({ mac }) => macs.includes(mac)).map(({ name }) => name);
}
