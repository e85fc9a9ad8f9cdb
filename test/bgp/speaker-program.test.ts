/** The speaker as a program, with the ConfigMap of MetalLB's BGP tutorial, and FRR as the router. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { startMetallb } from "../support/metallb-process.ts";
import { whyNoRouter } from "../support/routers/index.ts";
import { callApi, runOnNode, startApi } from "./node-end.ts";
import { setAddress } from "./one-service.ts";
import {
  neighbourLines,
  nodeAddress,
  startCable,
  startFrr,
  torConfiguration,
  webPrefix,
} from "./router-and-speaker.ts";

const services = "/api/v1/namespaces/default/services";
const gone = "- {peer-address: 10.99.0.9, peer-asn: 64513, my-asn: 64512}\n";
const config = `
peers:
- {peer-address: 10.99.0.1, peer-asn: 64513, my-asn: 64512}
${gone}address-pools:
- name: default
  protocol: bgp
  addresses: [203.0.113.0/24]
  bgp-advertisements:
  - {aggregation-length: 32, communities: [no-export]}
  - {aggregation-length: 24}
bgp-communities: {no-export: "65535:65281"}
`;

async function start(t: TestContext) {
  const wire = await startCable(t);
  const [frr, { kubeconfig }] = await Promise.all([
    startFrr(t, wire.on("client"), torConfiguration(...neighbourLines(nodeAddress))),
    startApi(t, wire),
  ]);
  const slice = {
    metadata: { name: "web-1", labels: { "kubernetes.io/service-name": "web" } },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.1.0.1"], nodeName: "n1", conditions: { ready: true } }],
  };
  const status = { loadBalancer: { ingress: [{ ip: "203.0.113.5" }] } };
  callApi(wire, [
    ["POST", "/api/v1/namespaces", { metadata: { name: "metallb-system" } }],
    ["POST", "/api/v1/nodes", { metadata: { name: "n1" } }],
    [
      "POST",
      "/api/v1/namespaces/metallb-system/configmaps",
      { metadata: { name: "config" }, data: { config } },
    ],
    [
      "POST",
      services,
      { metadata: { name: "web" }, spec: { type: "LoadBalancer", ports: [{ port: 80 }] } },
    ],
    ["PATCH", `${services}/web/status`, { status }],
    ["POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice],
  ]);
  const place = ["--kubeconfig", kubeconfig, "--namespace=metallb-system", "--config=config"];
  const speaker = await startMetallb(["speaker", ...place, "--port=17472", "--host=127.0.0.1"], {
    launcher: wire.on("node"),
    env: { METALLB_NODE_NAME: "n1" },
  });
  t.after(() => speaker.stop("SIGKILL"));
  const get = (path: string): string =>
    runOnNode(wire, `console.log(await (await fetch("http://127.0.0.1:17472${path}")).text())`);
  return { wire, frr, speaker, get };
}

// oxlint-disable-next-line max-lines-per-function -- the steps of one story
it("the speaker announces over BGP", { skip: whyNoRouter("frr"), timeout: 170_000 }, async (t) => {
  const { wire, frr, speaker, get } = await start(t);

  await t.test(
    "BGP-39, BGP-66, BGP-101, BGP-102, BGP-103, BGP-104, OLD-5: the router has the routes, and the metrics show the session",
    async () => {
      await frr.expectRoute(webPrefix, { text: /no-export|65535:65281/i });
      await frr.expectRoute("203.0.113.0/24", { nextHops: [nodeAddress] });
      const metrics = get("/metrics");
      const peer = '{peer="10.99.0.1:179"}';
      for (const line of [
        `metallb_bgp_session_up${peer} 1`,
        `metallb_bgp_announced_prefixes_total${peer} 2`,
        `metallb_bgp_pending_prefixes_total${peer} 2`,
        `metallb_bgp_updates_total${peer} 2`,
        'metallb_speaker_announced{service="default/web",protocol="bgp",node="n1",ip="203.0.113.5"} 1',
      ]) {
        assert.ok(metrics.includes(line), `${line}\n${metrics}`);
      }
    },
  );

  await t.test(
    "BGP-58: the endpoint /bgp has the routes, and which of them the router took",
    async () => {
      // A route with no-export goes to no other AS, so it does not come back either.
      const [sent, taken] = [["203.0.113.0/24", "203.0.113.5/32"], ["203.0.113.0/24"]];
      await frr.expect(() => {
        const { peer1 } = JSON.parse(get("/bgp")).sessions;
        assert.deepEqual([peer1.sent.sort(), peer1.taken.sort()], [sent, taken]);
      });
    },
  );

  await t.test("BGP-87: nothing listens on the port of BGP", () => {
    const sockets = runOnNode(
      wire,
      `import { readFileSync } from "node:fs";
      console.log(readFileSync("/proc/net/tcp", "utf8") + readFileSync("/proc/net/tcp6", "utf8"));`,
    );
    // A state of 0A is that of a listener.
    assert.match(sockets, /:[0-9A-F]{4} 0+:0000 0A/);
    assert.doesNotMatch(sockets, /:00B3 0+:0000 0A/);
  });

  await t.test(
    "BGP-105: the series of a removed peer vanish at once, and another peer's session goes on",
    async () => {
      const sessions = (): string[] =>
        get("/metrics")
          .split("\n")
          .filter((line) => line.startsWith("metallb_bgp_session_up{"));
      const [up, down] = [`metallb_bgp_session_up{peer="10.99.0.1:179"} 1`, "10.99.0.9:179"];
      assert.ok(sessions().some((line) => line.includes(down)));
      const path = "/api/v1/namespaces/metallb-system/configmaps/config";
      callApi(wire, [["PATCH", path, { data: { config: config.replace(gone, "") } }]]);
      await frr.expect(() => assert.deepEqual(sessions(), [up]));
      assert.equal(await frr.sessionCount(nodeAddress), 1);
    },
  );

  await t.test("BGP-38: a Service without address is withdrawn", async () => {
    setAddress(wire, undefined);
    for (const prefix of [webPrefix, "203.0.113.0/24"]) await frr.expectNoRoute(prefix);
  });

  await t.test(
    "BGP-49, BGP-78: a speaker that stops sends its routes as last resort, and says that it goes",
    async () => {
      const updates = async () => (await frr.neighbour(nodeAddress)).messageStats.updatesRecv;
      setAddress(wire, "203.0.113.5");
      for (const prefix of [webPrefix, "203.0.113.0/24"]) await frr.expectRoute(prefix);
      const before = await updates();
      await speaker.stop();
      await frr.expect(async () => {
        const neighbour = JSON.stringify(await frr.neighbour(nodeAddress));
        assert.match(neighbour, /the speaker of this node stops|Administrative Shutdown/i);
      });
      // One for each of the two routes, as they have other communities.
      assert.equal(await updates(), before + 2);
    },
  );
});
