/** What the speaker and `explain` say about each address of a dual-stack Service, beside the table of a real BIRD. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { metallbCommand, startMetallb } from "../support/metallb-process.ts";
import { startRouter, whyNoRouter } from "../support/routers/index.ts";
import { variants } from "../support/variants.ts";
import { lacksFamily } from "../../src/model/speaker-api/index.ts";
import { callApi, runOnNode, startApi } from "./node-end.ts";
import { createService, service, system } from "./one-service.ts";
import { nodeAddress, startCable, webPrefix } from "./router-and-speaker.ts";

const six = "2001:db8:1::5";
const own = (version: string, object: string): string =>
  `/apis/metallb.io/${version}/namespaces/${system}/${object}`;
const configuration = (channel: string): string => `
log stderr all;
router id 10.99.0.1;
protocol device { scan time 1; }
protocol kernel { ipv4 { export all; }; }
protocol kernel { ipv6 { export all; }; }
protocol bgp node {
  local 10.99.0.1 as 64513; neighbor ${nodeAddress} as 64512; connect delay time 1; error wait time 1, 2;
  ipv4 { import all; export none; }; ${channel}
}`;

async function start(t: TestContext) {
  const wire = await startCable(t, [`${nodeAddress}/24`, "fd00:99::10/64"]);
  const { kubeconfig } = await startApi(t, wire, { isDualStack: true });
  createService(wire, { pods: ["speaker-x"] });
  const slice = {
    metadata: { name: "web-6", labels: { "kubernetes.io/service-name": "web" } },
    addressType: "IPv6",
    endpoints: [{ addresses: ["fd00:a::1"], nodeName: "n1" }],
  };
  const addresses = ["203.0.113.0/24", "2001:db8:1::/112"];
  const ingress = [{ ip: "203.0.113.5" }, { ip: six }];
  callApi(wire, [
    ["PATCH", own("v1beta1", "ipaddresspools/lan"), { spec: { addresses } }],
    ["POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice],
    ["PATCH", service, { spec: { ipFamilyPolicy: "RequireDualStack" } }],
    ["PATCH", `${service}/status`, { status: { loadBalancer: { ingress } } }],
  ]);
  return { wire, kubeconfig };
}

const options = { skip: whyNoRouter("bird"), timeout: 300_000 };

async function reportsUntilRouted(t: TestContext): Promise<void> {
  const { wire, kubeconfig } = await start(t);
  const startBird = async (channel: string) => {
    const launcher = wire.on("client");
    const bird = await startRouter("bird", { launcher, configuration: configuration(channel) });
    t.after(() => bird.stop());
    return bird;
  };
  const oldBird = await startBird("");
  const place = ["--kubeconfig", kubeconfig];
  const speaker = await startMetallb(["speaker", ...place, `--namespace=${system}`], {
    launcher: wire.on("node"),
    env: { METALLB_NODE_NAME: "n1", METALLB_POD_NAME: "speaker-x" },
    holds: { unannouncedMs: 200 },
  });
  t.after(() => speaker.stop("SIGKILL"));
  const get = (url: string): string =>
    runOnNode(wire, `console.log(await (await fetch("http://127.0.0.1:${url}")).text())`);
  const explain = (): string =>
    wire.run("node", [...metallbCommand, "explain", "service", "default/web", ...place]).stdout;
  const warning = /no node announces 2001:db8:1::5: n1: .*dualStackAddressFamily: true/;

  await oldBird.expectRoute(webPrefix, { nextHops: [nodeAddress] });
  await oldBird.expect(() => assert.match(get("16443/api/v1/events"), warning));
  await oldBird.expectNoRoute(`${six}/128`);
  assert.match(explain(), warning);

  const both = { spec: { dualStackAddressFamily: true } };
  callApi(wire, [["PATCH", own("v1beta2", "bgppeers/tor"), both]]);
  await oldBird.expect(() => assert.ok(lacksFamily(JSON.parse(get("17472/status")).bgp.tor, 6)));
  await oldBird.stop();

  const bird = await startBird("ipv6 { import all; export none; };");
  await bird.expectRoute(`${six}/128`, { nextHops: ["fd00:99::10"] });
  assert.doesNotMatch(explain(), /no node announces|no route to/);
}

// Quick tests have each of its steps, so it runs only with all variants.
if (variants({ few: false, all: true }))
  it(
    "L2-243: the IPv6 address is reported until the router has its route",
    options,
    reportsUntilRouted,
  );
