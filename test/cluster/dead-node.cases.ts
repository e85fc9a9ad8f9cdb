/** A node dies, and its pods leave all Services before Kubernetes has noticed (docs/concepts/dead-nodes.md). */
import assert from "node:assert/strict";
import { setTimeout as pass } from "node:timers/promises";
import { scenario } from "../support/scenario.ts";
import { eventually } from "../support/eventually.ts";
import { killSpeaker, signalKubelet } from "./faults.ts";
import { commandsOf } from "./manual.ts";
import { losesNothing } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

const ns = ["-n", "metallb-system"];

export function deadNodeCases(cluster: RealCluster): void {
  const { lab } = cluster;
  const readyOf = (kind: string): Promise<string> =>
    cluster.kubectl("get", kind, '-o=jsonpath={.status.conditions[?(@.type=="Ready")].status}');
  /** A node that does not announce the Service, so that only its pods are lost. */
  const otherNode = async (): Promise<string> => {
    const owner = await cluster.announcerOf(await cluster.addressOf("web"));
    return lab.topology.nodes.map(({ name }) => name).find((name) => name !== owner)!;
  };
  const podOn = async (node: string): Promise<string> => {
    const words = ["-l=app=web", `--field-selector=spec.nodeName=${node}`];
    const names = await cluster.kubectl("get", "pods", ...words, "-o=name");
    return names.split("\n")[0]!;
  };
  const servingNodes = (): Promise<string> =>
    cluster.kubectl(
      "get",
      "endpointslices",
      "-l=kubernetes.io/service-name=web",
      "-o=jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].nodeName}",
    );

  const step = scenario("node failover is switched on, nodes fail, and it is switched off");

  step(
    "NODE-6, NODE-9: takes the pods of a node without power out of all Services, and brings them back with it",
    async () => {
      const [commands] = commandsOf("concepts/dead-nodes.md", "Switch it on");
      const { status, stderr } = await cluster.shell(`set -e\n${commands}`);
      assert.equal(status, 0, stderr);
      await cluster.rolledOut();
      const url = `http://${await cluster.addressOf("web")}/`;
      const node = await otherNode();
      const pod = await podOn(node);
      assert.equal(await readyOf(pod), "True");
      // As if the controller manager had run on that node.
      await cluster.order("pause controllers");
      await lab.setLink(node, "down");
      try {
        await cluster.eventSays(
          new RegExp(`NodeDead +node/${node} .* speakers get no answer`),
          "default",
        );
        assert.equal(await readyOf(pod), "False");
        assert.equal(await readyOf(`node/${node}`), "True", "Kubernetes has noticed it already");
        await eventually(servingNodes, (nodes) => !nodes.includes(node));
        // kube-proxy writes its rules at most once a second. The empty chain of an endpoint stays for a while.
        const podIp = await cluster.kubectl("get", pod, "-o=jsonpath={.status.podIP}");
        const rule = new RegExp(`^(?!\\s*chain ).*\\D${podIp}\\b`, "m");
        for (const { name } of lab.topology.nodes.filter((otherNode) => otherNode.name !== node)) {
          await eventually(async () =>
            assert.doesNotMatch(await lab.run(name, ["nft", "list table ip kube-proxy"]), rule),
          );
        }
        await losesNothing(lab, [url], () => pass(1000));
      } finally {
        await cluster.order("resume controllers");
        await lab.setLink(node, "up");
      }
      await cluster.kubectl("wait", pod, "--for=condition=Ready", "--timeout=60s");
      await eventually(servingNodes, (nodes) => nodes.includes(node));
      await cluster.eventSays(new RegExp(`NodeReturned +node/${node} `), "default");
    },
  );

  step("leaves the pods of a node alone whose speaker died", async () => {
    const node = await otherNode();
    const pod = await podOn(node);
    // The kubelet may start a new speaker before the others have found the old one dead.
    await lab.run("lan", ["bash", "-c", signalKubelet(node, "STOP")]);
    try {
      await lab.run("lan", ["bash", "-c", killSpeaker(node)]);
      await cluster.eventSays(new RegExp(`NodeAnswers +node/${node} `), "default");
    } finally {
      await lab.run("lan", ["bash", "-c", signalKubelet(node, "CONT")]);
    }
    assert.equal(await readyOf(pod), "True");
  });

  step(
    "NODE-3, NODE-7: marks no pod if two of three nodes are silent, and the third serves all connections",
    async () => {
      const owner = await cluster.announcerOf(await cluster.addressOf("web"));
      const others = lab.topology.nodes.map(({ name }) => name).filter((name) => name !== owner);
      // The owner needs a pod, and may have been drained before.
      await cluster.kubectl("scale", "deployment/web", "--replicas=6");
      await cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s");
      await eventually(servingNodes, (nodes) => nodes.includes(owner ?? "none"));
      await eventually(async () =>
        assert.equal((await cluster.shell("bin/metallb.mjs members")).status, 0),
      );
      const pods = await Promise.all(others.map(podOn));
      await Promise.all(others.map((node) => lab.setLink(node, "down")));
      try {
        await cluster.eventSays(/NetworkFault +node\/.*2 of 3 nodes are silent at once/, "default");
        await cluster.eventSays(
          new RegExp(`Detour +node/${owner} .*${others.join(", ")}`),
          "default",
        );
        const dual = await cluster.kubectl(
          "get",
          "service/web-dual",
          "-o=jsonpath={..ingress[*].ip}",
        );
        const hosts = dual.split(" ").map((ip) => (ip.includes(":") ? `[${ip}]` : ip));
        const urls = [await cluster.addressOf("web"), ...hosts].map((host) => `http://${host}/`);
        await losesNothing(lab, urls, () => pass(1000));
        for (const pod of pods) assert.equal(await readyOf(pod), "True");
      } finally {
        await Promise.all(others.map((node) => lab.setLink(node, "up")));
      }
      for (const pod of pods) {
        await cluster.kubectl("wait", pod, "--for=condition=Ready", "--timeout=90s");
      }
      await cluster.kubectl(...ns, "set", "env", "daemonset/speaker", "METALLB_NODE_FAILOVER-");
      await cluster.rolledOut();
    },
  );
}
