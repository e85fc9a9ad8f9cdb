/** The faults of a cluster's life. Each repairs what it breaks, and allows the losses of docs/reference/faults.md. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { startLanDhcp } from "../../../test/cluster/lan-dhcp.ts";
import { sessionsDuring } from "../../../test/cluster/sessions.ts";
import { webService } from "../../../test/platforms/application.ts";
import { patiently } from "../../../test/platforms/site.ts";
import { floodAtRest, floodDuringMove } from "./floods.ts";
import type { Allowance, Life } from "./life.ts";

/** The node that a fault hits, and a Service that it announces. */
export interface Victim {
  readonly node: string;
  readonly service: string;
}

const ns = "--namespace=metallb-system";
/** The least that dnsmasq gives. */
export const leaseSeconds = 120;

const anything: Allowance = () => true;
/** Only connections that a pod had when it exited. New ones have left it by then (FWD-14). */
const ofEndedPods: Allowance = ({ pod }, pods) => pod !== undefined && !pods.includes(pod);

async function reboot(life: Life, node: string, hasSavedRules: boolean): Promise<void> {
  const { site } = life;
  const { cluster } = site;
  const saved = join(cluster.lab.stateDir, "saved.nft");
  await cluster.lab.run(node, ["sh", "-ec", 'nft list ruleset >"$0"', saved]);
  await cluster.cutPower(node);
  await site.served();
  await life.lostOnly(anything);
  await life.doctorFinds(new RegExp(`^DOC-19 .*${node}`));
  await life.historyHas(new RegExp(`"${node}" stopped responding`));
  await cluster.restorePower(
    node,
    async () => hasSavedRules && cluster.lab.run(node, ["nft", "-f", saved]),
  );
  await site.balanced();
  await cluster.rolledOut();
}

async function drain(life: Life): Promise<void> {
  const { site } = life;
  const node = await site.ownerOf("local");
  await site.cluster.kubectl(
    "drain",
    node,
    "--ignore-daemonsets",
    "--delete-emptydir-data",
    "--timeout=180s",
  );
  await life.historyHas(new RegExp(`"${node}" may not announce it any more`));
  await site.cluster.kubectl("uncordon", node);
  await site.applicationRuns();
  await life.lostOnly(ofEndedPods);
}

async function rollOutAll(life: Life): Promise<void> {
  const { cluster } = life.site;
  await cluster.kubectl(ns, "rollout", "restart", "daemonset/speaker", "deployment/controller");
  await cluster.kubectl("rollout", "restart", "deployment/web");
  await Promise.all([cluster.rolledOut(), life.site.applicationRuns()]);
  await life.historyHas(/SpeakerReturned/);
  await life.lostOnly(ofEndedPods);
}

async function keepSpeakerAway(life: Life, { node, service }: Victim): Promise<void> {
  const { site } = life;
  const { cluster } = site;
  const pod = await cluster.speakerOn(node);
  await cluster.kubectl(ns, "set", "image", `pod/${pod}`, "speaker=registry.test/missing:1");
  const isAway = new RegExp(`^DOC-19 .*${node}`);
  await life.doctorFinds(isAway);
  await life.lostOnly(() => false);
  // The restart grace, as a balanced address does not wait for its end.
  await delay(120_000);
  await site.ownerOf(service, node);
  await site.served();
  await life.historyHas(new RegExp(`from node "${node}"`));
  await life.lostOnly(({ kind }) => kind === "open" || kind === "egress");
  await cluster.kubectl(ns, "delete", "pod", pod);
  await cluster.rolledOut();
  await life.doctorFinds();
  await life.lostOnly(({ kind }) => kind === "egress");
}

async function killKubeProxy(life: Life, { node }: Victim): Promise<void> {
  const { site } = life;
  const machine = site.cluster.machine(node);
  await machine.kill("kube-proxy");
  // Its rules serve until the pods change.
  await site.served();
  await life.lostOnly(() => false);
  await site.cluster.kubectl("rollout", "restart", "deployment/web");
  await site.applicationRuns();
  await life.historyHas(new RegExp(`"${node}" cannot answer: its kube-proxy does not work`));
  await site.served();
  await life.lostOnly(anything);
  await life.doctorFinds(new RegExp(`^DOC-46 Node ${node}`));
  await machine.start("kube-proxy");
}

async function forgetLeases(life: Life): Promise<void> {
  await life.dhcp.stop();
  life.dhcp = await startLanDhcp(life.site.cluster, leaseSeconds);
  const { address } = life.site.targetsOf("shop")[0]!;
  await patiently(async () => assert.ok(life.dhcp.leases.includes(` ${address} `), life.dhcp.log));
}

/** A Service that exists for a moment gets an address of its own, and is served. */
async function serveAnother(life: Life, afterCreation?: () => Promise<unknown>): Promise<void> {
  const { cluster } = life.site;
  await cluster.apply(webService("another"));
  await afterCreation?.();
  const address = await patiently(() => cluster.addressOf("another"));
  await life.expectDistinctAddresses();
  await patiently(() => life.site.pages("client", `http://${address}/`, 3));
  await life.historyHas(/default\/another/);
  await cluster.kubectl("delete", "service/another");
}

async function removeControllers(life: Life): Promise<void> {
  const { cluster } = life.site;
  await cluster.kubectl(ns, "scale", "deployment/controller", "--replicas=0");
  await cluster.kubectl(
    ns,
    "wait",
    "--for=delete",
    "pods",
    "-l=component=controller",
    "--timeout=90s",
  );
  await life.doctorFinds(/^DOC-19 .*controller/);
  await serveAnother(life, () =>
    cluster.kubectl(ns, "scale", "deployment/controller", "--replicas=2"),
  );
  await cluster.rolledOut();
}

/** Its machine sends no FIN and no reset until a new server runs. */
async function loseApiServer(life: Life): Promise<void> {
  const { cluster } = life.site;
  const silence =
    "table inet silence { chain out { type filter hook output priority 0; oifname br-lan meta l4proto tcp drop; }; }";
  await cluster.lab.run("lan", ["nft", silence]);
  await cluster.order("stop API server");
  await delay(10_000);
  await cluster.order("start API server");
  await cluster.lab.run("lan", ["nft", "delete table inet silence"]);
  await serveAnother(life);
}

/** Each node in turn, so that it hits the owners of both Services, and nodes that only have a pod. */
async function standStill(life: Life): Promise<void> {
  const { site } = life;
  const { cluster } = site;
  await cluster.apply(webService("sticky", { sessionAffinity: "ClientIP" }));
  const sticky = await cluster.addressOf("sticky");
  await patiently(() => site.pages("client", `http://${sticky}/`, 20));
  const targets = { sticky, udp: site.targetsOf("cluster")[0]!.address };
  const losses = await sessionsDuring(cluster.lab, targets, async () => {
    for (const seconds of [0.3, 1, 3]) {
      for (const node of cluster.nodeNames) {
        await cluster.standStill(node, seconds);
        await patiently(() => site.metallb("members"));
        await life.lostOnly(() => false);
      }
    }
  });
  life.counts["strayed"] = losses.sticky.strayed + losses.udp.strayed;
  assert.deepEqual([losses.sticky.lost, losses.udp.lost], [0, 0], "sessions lost their pod");
  await cluster.kubectl("delete", "service/sticky");
}

/** The pods that were there hold their connections meanwhile. */
async function scaleEgress(life: Life): Promise<void> {
  await life.egress.scale(3);
  // The new pod begins when it is asked for its losses.
  await life.lostOnly(() => false);
  await life.expectHealthy();
  await life.egress.scale(2);
}

export const clusterFaults: Readonly<
  Record<string, (life: Life, victim: Victim) => Promise<void>>
> = {
  reboot: (life, { node }) => reboot(life, node, false),
  "reboot-with-saved-rules": (life, { node }) => reboot(life, node, true),
  drain,
  rollouts: rollOutAll,
  "absent-speaker": keepSpeakerAway,
  "dead-kube-proxy": killKubeProxy,
  "forgetful-dhcp": forgetLeases,
  "no-controllers": removeControllers,
  "silent-api-server": loseApiServer,
  stalls: standStill,
  flood: floodAtRest,
  "flood-during-move": floodDuringMove,
  "egress-scale-out": scaleEgress,
};
