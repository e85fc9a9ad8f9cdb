/** Pools that pass the webhook, and all kinds of Services over layer 2. */
import assert from "node:assert/strict";
import { scenario } from "../support/scenario.ts";
import { eventually } from "../support/eventually.ts";
import { pool } from "./installs.ts";
import { answer } from "./probe.ts";
import type { RealCluster } from "./real-cluster.ts";

const bothFamilies = pool("both", "192.168.1.200-192.168.1.209", "fd00:1::200-fd00:1::209");

export async function serveWeb(cluster: RealCluster): Promise<void> {
  await cluster.apply(bothFamilies);
  await cluster.kubectl("apply", "-f", "test/cluster/web.yaml");
  await cluster.kubectl("rollout", "status", "deployment/web", "--timeout=60s");
}

export function serviceCases(cluster: RealCluster): void {
  const step = scenario("pools, and then Services of all kinds");

  step("refuses a pool that overlaps another, and takes one with both families", async () => {
    await assert.rejects(
      cluster.apply(pool("second", "192.168.1.245-192.168.1.252")),
      /admission webhook .* denied the request: .*overlaps/s,
    );
    await cluster.apply(bothFamilies);
  });

  step("serves a Service from every node's pods", async () => {
    await serveWeb(cluster);
    const url = `http://${await cluster.addressOf("web")}/`;
    const nodes = new Set<string | undefined>();
    await eventually(async () => {
      nodes.add(/node=(\S+)/.exec(await answer(cluster.lab, url))?.[1]);
      assert.equal(nodes.size, 3);
    });
  });

  step(
    "shows the ring and all speakers to a workstation, by metallb members and status",
    async () => {
      for (const verb of ["members", "status"]) {
        const { stdout, stderr } = await cluster.shell(`bin/metallb.mjs ${verb}`);
        for (const { name } of cluster.lab.topology.nodes) {
          assert.match(stdout, new RegExp(`\\b${name}\\b`), stderr);
        }
      }
    },
  );

  step(
    "PORT-1, PORT-5: checks ports through kube-proxy, and says why some are not reached",
    async () => {
      const ports = (...targets: (number | string)[]) =>
        targets.map((targetPort, at) => ({ name: `p${at}`, port: 80 + at, targetPort }));
      const faults = {
        refused: { ports: ports(3001) },
        portless: { ports: ports(3000, "missing") },
        office: { ports: ports(3000), loadBalancerSourceRanges: ["198.51.100.0/24"] },
      };
      const apply = (name: string, more: object) => {
        const spec = { type: "LoadBalancer", selector: { app: "web" }, ...more };
        return cluster.apply(
          JSON.stringify({ apiVersion: "v1", kind: "Service", metadata: { name }, spec }),
        );
      };
      const reached = (name: string, reason: string) =>
        cluster.kubectl(
          "-n",
          "metallb-system",
          "wait",
          "servicel2status",
          `-l=metallb.io/service-name=${name}`,
          "--timeout=90s",
          `--for=jsonpath={.status.conditions[?(@.type=="Reached")].reason}=${reason}`,
        );
      for (const [name, spec] of Object.entries(faults)) await apply(name, spec);
      for (const name of ["web", "web-local", "web-dual"]) await reached(name, "PodAnswers");
      await cluster.eventSays(/PortNotReached +service\/refused .* targetPort 3001/, "default");
      await reached("portless", "NoEndpoint");
      await reached("office", "SourceRanges");
      const { stdout } = await cluster.shell("bin/metallb.mjs explain service default/refused");
      assert.match(stdout, /Reached +False +Refused /);
      for (const name of Object.keys(faults)) await apply(name, { ports: ports(3000) });
      for (const name of Object.keys(faults)) await reached(name, "PodAnswers");
      await cluster.kubectl("delete", "service", ...Object.keys(faults));
    },
  );

  step(
    "has one fault for metallb doctor, the advertisement of the refused pool, and none without it",
    async () => {
      assert.match(
        (await cluster.shell("bin/metallb.mjs doctor")).stdout,
        /second: warning HINT-2.*\n0 errors, 1 warning/s,
      );
      await cluster.kubectl("-n", "metallb-system", "delete", "l2advertisement", "second");
      // It gives no verdict until each port has had its first check.
      const { stdout, stderr } = await eventually(
        () => cluster.shell("bin/metallb.mjs doctor"),
        (result) => !result.stdout.includes("not checked: DOC-25"),
      );
      assert.match(stdout, /^no faults found/m, stdout + stderr);
      assert.doesNotMatch(stdout, /not checked.*Node/);
    },
  );

  step("keeps the client's address where the traffic policy is Local", async () => {
    const url = `http://${await cluster.addressOf("web-local")}/`;
    assert.match(await answer(cluster.lab, url), /client=(::ffff:)?192\.168\.1\.50\b/);
  });

  step("serves both families of a dual-stack Service", async () => {
    await cluster.addressOf("web-dual");
    const path = "-o=jsonpath={.status.loadBalancer.ingress[*].ip}";
    const addresses = (await cluster.kubectl("get", "service", "web-dual", path)).split(" ");
    assert.equal(addresses.length, 2);
    for (const address of addresses) {
      const host = address.includes(":") ? `[${address}]` : address;
      assert.match(await answer(cluster.lab, `http://${host}/`), /^pod=web-/);
    }
  });
}
