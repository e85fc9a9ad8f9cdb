/** Three nodes announce one Service to one router, and a client behind it asks all the time. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { inDebianRouters, noDebianRouters } from "../../tools/debian-routers.ts";
import { eventually } from "../support/eventually.ts";
import { LineProgram, whyNoNamespaces } from "../support/index.ts";
import { BgpSpeaker } from "./bgp-speaker.ts";
import { FrrRouter } from "./matrix/frr-router.ts";
import { node } from "./node-end.ts";
import { type NodeName, nodeNames, RoutedNodes, serviceAddress } from "./routed-nodes.ts";
import type { Traffic } from "./udp-client-program.ts";

const asInstalled = (command: readonly string[]) => command;
const installation = noDebianRouters() === false ? inDebianRouters : asInstalled;
const skip =
  whyNoNamespaces("setpriv") ??
  (installation === asInstalled ? (whyNoNamespaces("vtysh") ?? false) : false);

const program = (name: string): string[] => [
  ...node,
  fileURLToPath(new URL(`${name}.ts`, import.meta.url)),
];
const networkOf = (name: NodeName): string => `10.99.${nodeNames.indexOf(name) + 1}`;
const neighbours = nodeNames.map((name) => ({
  name,
  address: `${networkOf(name)}.9`,
  asn: 64512,
  families: [4] as const,
  hasBfd: true,
  keepsRoutes: true,
}));

describe("one Service on three nodes", { skip, timeout: 170_000 }, () => {
  let net: RoutedNodes;
  let router: FrrRouter;
  let client: LineProgram;
  const speakers = new Map<NodeName, BgpSpeaker>();
  const servers: LineProgram[] = [];

  const announce = (name: NodeName): void => {
    const prefixes = [`${serviceAddress}/32`];
    speakers.get(name)?.order({ announce: { service: "shop/web", to: ["tor"], prefixes } });
  };
  const startSpeaker = (name: NodeName): void => {
    const speaker = new BgpSpeaker({ at: (_, command) => net.at(name, command) });
    speakers.set(name, speaker);
    const address = `${networkOf(name)}.1`;
    const more = { bfdProfile: "fast", gracefulRestart: true, connectTimeSeconds: 1 };
    speaker.order({ peers: [{ name: "tor", address, ...more }] });
    announce(name);
  };
  const traffic = (): Traffic => JSON.parse(client.lines.at(-1) ?? "{}");
  /** The kernel of the router sends new connections to these. */
  const spreadsOver = (...names: readonly NodeName[]): Promise<void> =>
    eventually(() => {
      const route = net.ip("router", `route show ${serviceAddress}`);
      const hops = nodeNames.filter((name) => route.includes(`via ${networkOf(name)}.9 `));
      assert.deepEqual(hops, names);
    });
  /** All requests from now on are answered, by these nodes. */
  const isServedBy = async (...names: readonly NodeName[]): Promise<void> => {
    const from = traffic();
    const answeredBy = ({ answers }: Traffic): string[] =>
      nodeNames.filter((name) => (answers[name] ?? 0) > (from.answers[name] ?? 0));
    // Those that were under way may have come from others.
    const { sent, answers } = await eventually(traffic, ({ settled }) => settled > from.sent);
    Object.assign(from, { answers });
    const later = await eventually(traffic, ({ settled }) => settled > sent + 100);
    assert.deepEqual(answeredBy(later), names);
    assert.ok(later.lastLost <= from.sent, `question ${later.lastLost} after ${from.sent}`);
  };

  before(async () => {
    net = new RoutedNodes();
    router = new FrrRouter({ at: (_, command) => net.at("router", command) }, installation);
    for (const name of nodeNames) {
      const command = [...program("udp-server-program"), serviceAddress, name];
      servers.push(new LineProgram(net.at(name, command)));
    }
    await router.start(neighbours);
    for (const name of nodeNames) startSpeaker(name);
    await spreadsOver("n1", "n2", "n3");
    client = new LineProgram(net.at("client", [...program("udp-client-program"), serviceAddress]));
    await client.line(Boolean);
  });
  after(async () => {
    for (const one of [client, ...servers, ...speakers.values()]) await one.stop("SIGKILL");
    await router.remove();
    net.remove();
  });

  it("the router spreads the client's connections over all of them", () =>
    isServedBy("n1", "n2", "n3"));

  it("nodes that are drained get no new connections, and no packet is lost", async () => {
    const { sent } = traffic();
    speakers.get("n2")?.order({ withdraw: "shop/web" });
    await spreadsOver("n1", "n3");
    await isServedBy("n1", "n3");
    speakers.get("n3")?.order({ withdraw: "shop/web" });
    await spreadsOver("n1");
    await isServedBy("n1");
    assert.ok(traffic().lastLost <= sent, `question ${traffic().lastLost} after ${sent}`);
  });

  it("BGP-76: the speaker of the only node that is left restarts, and no packet is lost", async () => {
    const { sent } = traffic();
    await speakers.get("n1")?.stop("SIGTERM");
    startSpeaker("n1");
    await speakers.get("n1")?.established("tor");
    await isServedBy("n1");
    assert.ok(traffic().lastLost <= sent, `question ${traffic().lastLost} after ${sent}`);
  });

  it("BFD-8: a node that is killed leaves the router's table, and the others serve", async () => {
    for (const name of ["n2", "n3"] as const) announce(name);
    await spreadsOver("n1", "n2", "n3");
    net.ip("n3", "link set eth0 down");
    await speakers.get("n3")?.stop("SIGKILL");
    await spreadsOver("n1", "n2");
    await isServedBy("n1", "n2");
  });
});
