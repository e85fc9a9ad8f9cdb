/** metallb-recommended.yaml while things go wrong around it. A client connects and holds connections throughout. */
import assert from "node:assert/strict";
import { afterEach, it } from "node:test";
import { secondNetwork, secondRanges } from "../gateways/second-network.ts";
import { eventually } from "../support/eventually.ts";
import { HeldConnections } from "../support/held-connections.ts";
import { pool } from "./installs.ts";
import { startLanDhcp } from "./lan-dhcp.ts";
import { commandsOf, follow } from "./manual.ts";
import { answer, losesNothing } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

const ns = ["-n", "metallb-system"];

const webService = (name: string, fields: object = {}): string =>
  JSON.stringify({
    apiVersion: "v1",
    kind: "Service",
    metadata: { name },
    spec: {
      type: "LoadBalancer",
      selector: { app: "web" },
      ports: [{ port: 80, targetPort: 3000 }],
      ...fields,
    },
  });

/** Runs a script in which `$pid` is the process of a pod. */
async function withProcessOf(cluster: RealCluster, pod: string, script: string): Promise<void> {
  const find = `pid=$(grep -lszx METALLB_POD_NAME=${pod} /proc/[0-9]*/environ | cut -d/ -f3); [ -n "$pid" ]`;
  await cluster.lab.run("lan", ["bash", "-ec", `${find}\n${script}`]);
}

/** Drops the packets of the process's connections to the API server, as a proxy does whose server has died. */
const silenceConnections = `
ports=$(nsenter -t $pid -n ss -Htnp state established 'dport = 443' | grep "pid=$pid," | awk '{sub(/.*:/, "", $3); print $3}' | paste -sd,)
[ -n "$ports" ]
nsenter -t $pid -n nft "add table inet silence
add chain inet silence out { type filter hook output priority -500; }
add chain inet silence in { type filter hook input priority -500; }
add rule inet silence out tcp sport { $ports } drop
add rule inet silence in tcp dport { $ports } drop"`;

/** Loads the speaker's tables as they were saved, as `systemctl reload nftables` does. */
const reloadTables = `
nft list tables | grep metallb-ts | while read -r table; do echo "delete $table"; nft list $table; done >"$0"
grep -q metallb-ts-forwarding "$0"
nft -f "$0"`;

async function serving(cluster: RealCluster, fault: () => Promise<unknown>): Promise<void> {
  const { lab } = cluster;
  const hosts = [await cluster.addressOf("web"), await cluster.addressOf("web-local")];
  const urls = hosts.map((host) => `http://${host}/`);
  for (const url of urls) await answer(lab, url);
  const client = lab.commandLine("client", []);
  const held = await Promise.all(hosts.map((host) => HeldConnections.open(client, { host })));
  await losesNothing(lab, urls, fault);
  for (const connections of held) assert.equal(await connections.broken(), 0);
  assert.deepEqual([await cluster.addressOf("web"), await cluster.addressOf("web-local")], hosts);
}

async function expectServed(cluster: RealCluster, name: string): Promise<string> {
  await cluster.apply(webService(name));
  const address = await cluster.addressOf(name);
  assert.match(await answer(cluster.lab, `http://${address}/`), /^pod=web-/);
  return address;
}

async function silenceApiServer(cluster: RealCluster): Promise<void> {
  const names = await cluster.kubectl(...ns, "get", "pods", "-o=jsonpath={..metadata.name}");
  const pods = names.split(" ").filter((name) => /^(controller|speaker)-/.test(name));
  assert.equal(pods.length, 2 + cluster.nodeNames.length);
  for (const pod of pods) await withProcessOf(cluster, pod, silenceConnections);
  await expectServed(cluster, "unseen");
  await cluster.kubectl("delete", "service", "unseen");
}

async function pauseLeader(cluster: RealCluster): Promise<void> {
  const holder = ["get", "lease/metallb-controller", "-o=jsonpath={.spec.holderIdentity}"];
  const [leader = ""] = (await cluster.kubectl(...ns, ...holder)).split("_");
  await withProcessOf(cluster, leader, "kill -STOP $pid");
  const during = await expectServed(cluster, "during").finally(() =>
    withProcessOf(cluster, leader, "kill -CONT $pid"),
  );
  assert.notEqual(await expectServed(cluster, "after"), during);
  assert.equal(await cluster.addressOf("during"), during);
  await cluster.kubectl("delete", "service", "during", "after");
}

async function deleteLeasedServiceUnseen(cluster: RealCluster): Promise<void> {
  const server = await startLanDhcp(cluster);
  try {
    await follow(cluster, commandsOf("guides/dhcp.md", "Set it up")[0]);
    const address = await cluster.addressOf("shop");
    await eventually(
      () => cluster.kubectl(...ns, "get", "configmap/metallb-ts-dhcp-leases", "-o=yaml"),
      (leases) => leases.includes(address),
    );
    await cluster.kubectl(...ns, "scale", "deployment/controller", "--replicas=0");
    await cluster.kubectl(...ns, "wait", "--for=delete", "pods", "-l=component=controller");
    await cluster.kubectl("delete", "service", "shop");
    await cluster.kubectl(...ns, "scale", "deployment/controller", "--replicas=2");
    await server.expectLog(new RegExp(`DHCPRELEASE\\(br-lan\\) ${address} `));
    await cluster.rolledOut();
  } finally {
    await server.stop();
  }
}

async function useSpeakersToken(cluster: RealCluster): Promise<void> {
  const pod = await cluster.speakerOn("node1");
  const bound = ["--bound-object-kind=Pod", `--bound-object-name=${pod}`];
  const takeOut = [{ op: "replace", path: "/endpoints/0/conditions", value: { ready: false } }];
  const { status, stderr } = await cluster.shell(`
    cp "$KUBECONFIG" ${cluster.lab.stateDir}/speaker.kubeconfig
    token=$(kubectl -n metallb-system create token speaker ${bound.join(" ")})
    export KUBECONFIG=${cluster.lab.stateDir}/speaker.kubeconfig
    kubectl config set-credentials speaker --token="$token"
    kubectl --user=speaker patch endpointslice kubernetes --type=json -p '${JSON.stringify(takeOut)}'`);
  assert.equal(status, 1);
  assert.match(stderr, /ValidatingAdmissionPolicy/);
}

/** Only node1 has the network. The election gives some of the addresses to other nodes. */
async function addSecondNetwork(cluster: RealCluster): Promise<void> {
  await cluster.lab.addNetwork(secondNetwork("client", ["node1"]));
  await cluster.apply(pool("second", secondRanges[0]));
  for (const last of [240, 241, 242, 243])
    await cluster.apply(webService(`second-${last}`, { loadBalancerIP: `192.168.2.${last}` }));
  await eventually(async () =>
    assert.match((await cluster.shell("bin/metallb.mjs doctor")).stdout, /DOC-40[^]*subnet-aware/),
  );
}

export function badPathCases(cluster: RealCluster): void {
  afterEach(() => HeldConnections.stopAll());
  const survives = (title: string, fault: (cluster: RealCluster) => Promise<unknown>): void =>
    void it(title, () => serving(cluster, () => fault(cluster)));

  it("ST-20: status objects have an owner, though the API server enforces permissions on owners", async () => {
    await follow(cluster, commandsOf("concepts/balancing.md", "Balance a Service")[0]);
    const kinds = "-o=jsonpath={.items[*].metadata.ownerReferences[0].kind}";
    await eventually(async () =>
      assert.match(await cluster.kubectl(...ns, "get", "servicel2statuses", kinds), /^Pod( Pod)+$/),
    );
  });

  survives("K8S-24: all programs leave silent connections to the API server", silenceApiServer);
  survives("K8S-10, K8S-25: a leader that was paused gives no address twice", pauseLeader);

  survives("CTL-17: a Service that is created again and again gets no warning", async () => {
    for (let round = 0; round < 6; round++) await cluster.allocates();
    const events = await cluster.kubectl(
      "get",
      "events",
      "--field-selector=involvedObject.name=late",
    );
    assert.match(events, /IPAllocated/);
    assert.doesNotMatch(events, /StatusOverwritten|AddressMoved/);
  });

  it("FWD-10: all pods of a balanced Service serve after saved rulesets were loaded", async () => {
    const { lab } = cluster;
    const host = await cluster.addressOf("web");
    const held = await HeldConnections.open(lab.commandLine("client", []), { host });
    for (const node of cluster.nodeNames)
      await lab.run(node, ["bash", "-ec", reloadTables, `${lab.stateDir}/saved.nft`]);
    const curl = ["curl", "-sS", "--max-time", "3", "-H", "Connection: close"];
    const url = `http://${await cluster.addressOf("web-local")}/?[1-60]`;
    await eventually(async () => {
      const pages = await lab.run("client", [...curl, url]);
      assert.equal(new Set(pages.match(/pod=\S+/g)).size, 3);
    });
    assert.equal(await held.broken(), 0);
  });

  survives("NODE-11: a speaker's token cannot take the API server out", useSpeakersToken);
  survives(
    "DHCP-14: a Service that is deleted while no controller runs releases its lease",
    deleteLeasedServiceUnseen,
  );
  survives("DOC-40: doctor reports a network that only one node has", addSecondNetwork);
}
