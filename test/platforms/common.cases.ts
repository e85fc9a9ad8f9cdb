/** The cases that every platform runs. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { webService } from "./application.ts";
import { type Platform, workers } from "./platform.ts";
import { patiently, type Site } from "./site.ts";

const excludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";
const onLan = ["cluster", "local", "balanced"];

/** They leave the cluster as it was, and take seconds. */
export function trafficCases(site: Site): void {
  const { cluster } = site;
  const { lab } = cluster;
  const seesClient = /client=(::ffff:192\.168\.1\.50|fd00:1::50)$/;

  it("L2-23: both policies serve both families, and Local keeps the client's address", async () => {
    const targets = site.targetsOf("cluster", "local");
    assert.equal(targets.length, 4);
    await site.served(targets);
    for (const { service, url } of targets) {
      for (const page of await site.pages("client", `${url}large`, 10))
        assert.equal(seesClient.test(page), service === "local", page.slice(-80));
    }
  });

  it("BAL-2: all pods of a balanced Service serve downloads above the MTU", async () => {
    for (const page of await site.balanced("large")) {
      assert.equal(page.indexOf("pod="), 2 ** 18);
      assert.match(page.slice(-80), seesClient);
    }
  });

  it("GW-3: the answers of a second network leave by its gateway", () =>
    site.served(site.targetsOf("dmz")));

  it("PING-1: each address answers ping, without an error beside the replies", async () => {
    for (const { client, address } of site.targets) {
      const ping = ["ping", "-n", "-c3", "-i0.05", "-W2", address];
      await patiently(async () => assert.match(await lab.run(client, ping), / 3 received, 0% /));
    }
  });

  it("FWD-2: pods and nodes reach the addresses", async () => {
    const urls = site.targets.map(({ url }) => url);
    for (const node of workers) for (const url of urls) await site.pages(node, url, 6);
    const script = `for (const url of process.argv.slice(1)) for (let n = 0; n < 6; n++)
      http.get(url, { agent: false, signal: AbortSignal.timeout(20000) }, (reply) => reply.on("data", (data) => console.log(String(data))))`;
    const pages = await cluster.kubectl(
      "exec",
      "deployment/web",
      "--",
      "node",
      "-e",
      script,
      ...urls,
    );
    assert.equal(pages.match(/pod=/g)?.length, 6 * urls.length);
  });

  it("FWD-2: open connections survive while each node in turn gives its addresses away", () =>
    site.losesNothing(async () => {
      for (const node of workers) {
        await cluster.kubectl("label", "node", node, `${excludeLabel}=`);
        try {
          for (const service of onLan) await site.ownerOf(service, node);
          await site.served();
        } finally {
          await cluster.kubectl("label", "node", node, `${excludeLabel}-`);
        }
      }
    }));
}

export function doctorCases(site: Site): void {
  const { cluster } = site;

  it("DOC-25, DOC-31: after five minutes there is no finding, and there was no warning", async () => {
    const created = await cluster.kubectl(
      "get",
      "service/local",
      "-o=jsonpath={..creationTimestamp}",
    );
    // Each periodic check is to run several times.
    await delay(Math.max(0, Date.parse(created) + 300_000 - Date.now()));
    await site.doctorFinds();
    assert.deepEqual(await site.warnings(), []);
  });

  it("DOC-22, DOC-24, DOC-25: doctor finds three planted faults, and nothing else", async () => {
    const single = { ipFamilyPolicy: "SingleStack" };
    const planted = {
      "no-pods": { ...single, selector: { app: "missing" } },
      "wrong-port": { ...single, ports: [{ port: 80, targetPort: 3001 }] },
      taken: single,
    };
    for (const [name, spec] of Object.entries(planted)) await cluster.apply(webService(name, spec));
    const address = [`${await cluster.addressOf("taken")}/32`, "dev", "eth0"];
    await cluster.lab.run("firewall", ["ip", "address", "add", ...address]);
    try {
      await site.doctorFinds(
        /^DOC-22 .*no-pods/,
        /^DOC-24 .*taken/,
        /^DOC-25 .*wrong-port.*targetPort 3001/,
      );
    } finally {
      await cluster.lab.run("firewall", ["ip", "address", "delete", ...address]);
      await cluster.kubectl("delete", "service", ...Object.keys(planted));
    }
  });
}

export function powerCase(site: Site, { boot }: Platform): void {
  const { cluster } = site;

  it("L2-57: all addresses are served after a power cut, and all is well after the reboot", async () => {
    const node = await site.ownerOf("cluster");
    await cluster.cutPower(node);
    await site.served();
    await site.doctorFinds(new RegExp(`^DOC-19 .*${node}`));
    await cluster.restorePower(node);
    await boot?.(cluster, node);
    await site.balanced();
    await patiently(async () => assert.equal(await site.ownerOf("cluster"), node));
    await site.served();
    await site.doctorFinds();
  });
}
