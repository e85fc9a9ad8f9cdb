/** Three nodes announce one Service to one router, and a client behind it sends requests all the time. */
import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";
import { eventually } from "../support/eventually.ts";
import { LineProgram } from "../support/index.ts";
import { startRouter, whyNoRouter } from "../support/routers/index.ts";
import type { BgpSpeaker } from "./bgp-speaker.ts";
import { frrSetup } from "./matrix/frr-setup.ts";
import { node } from "./node-end.ts";
import { routedNode, type RoutedNode, serviceAddress, startRoutedNodes } from "./routed-nodes.ts";
import { startSpeaker, web, webPrefix } from "./router-and-speaker.ts";
import type { Traffic } from "./udp-client-program.ts";

const version = whyNoRouter("frr", "current") === false ? "current" : "installed";
const skip = whyNoRouter("frr", version);
const nodes = [routedNode(1), routedNode(2), routedNode(3)] as const;
const [n1, n2, n3] = nodes;
const configuration = frrSetup.configuration(
  nodes.map(({ name, address }) => {
    return { name, address, asn: 64512, families: [4], hasBfd: true, keepsRoutes: true };
  }),
);

/** The test allows no lost request, and with the usual 3 a router on a busy machine may pause for only 180 ms. */
const detectMultiplier = 30;
const profile = {
  name: "patient",
  receiveIntervalMs: 60,
  transmitIntervalMs: 60,
  detectMultiplier,
};

async function start(t: TestContext) {
  const net = await startRoutedNodes(t, nodes);
  const router = await startRouter("frr", { launcher: net.on("router"), version, configuration });
  t.after(() => router.stop());
  await router.configure("bfd", "profile quick", `detect-multiplier ${detectMultiplier}`);
  /** Resolves at its first line. */
  const startProgram = async (host: string, name: string): Promise<LineProgram> => {
    const file = `${import.meta.dirname}/udp-${name}-program.ts`;
    const program = new LineProgram(net.on(host, [...node, file, serviceAddress, host]));
    t.after(() => program.stop("SIGKILL"));
    await program.line(Boolean);
    return program;
  };
  const announceFrom = ({ name, gateway }: RoutedNode): BgpSpeaker => {
    const speaker = startSpeaker(t, net, name);
    const more = { bfdProfile: profile.name, gracefulRestart: true, connectTimeSeconds: 1 };
    const peers = [{ name: "tor", address: gateway, ...more }];
    speaker.order({ profiles: [profile], peers, announce: web });
    return speaker;
  };
  /** The kernel of the router sends new connections to these. */
  const spreadsOver = (...wanted: readonly RoutedNode[]): Promise<void> =>
    router.expect(() => {
      const route = net.ip("router", `route show ${serviceAddress}`);
      assert.deepEqual(
        nodes.filter(({ address }) => route.includes(`via ${address} `)),
        wanted,
      );
    });
  const speakers = [announceFrom(n1), announceFrom(n2), announceFrom(n3)] as const;
  await Promise.all(nodes.map(({ name }) => startProgram(name, "server")));
  // FRR makes its BFD session anew when BGP comes up, which may end the session once more.
  for (const speaker of speakers) {
    await speaker.until(
      ({ state, bfd, forSeconds }) => state === "established" && bfd === "up" && forSeconds > 1,
    );
  }
  await spreadsOver(...nodes);
  return {
    net,
    router,
    speakers,
    announceFrom,
    spreadsOver,
    client: await startProgram("client", "client"),
  };
}

it("one Service on three nodes", { skip, timeout: 170_000 }, async (t) => {
  const { net, router, speakers, announceFrom, spreadsOver, client } = await start(t);
  const [first, second, third] = speakers;
  const traffic = (): Traffic => JSON.parse(client.lines.at(-1) ?? "{}");
  /** All requests from now on are answered, by these nodes. */
  const isServedBy = async (...wanted: readonly RoutedNode[]): Promise<void> => {
    // The last report is older than this call, and does not count the requests since then.
    client.write("");
    const from: Traffic = JSON.parse(
      await client.line((line) => line.includes("isRequested"), client.lines.length),
    );
    // Those that were under way may have come from others.
    const { sent, answers } = await eventually(traffic, ({ settled }) => settled > from.sent);
    const later = await eventually(traffic, ({ settled }) => settled > sent + 100);
    assert.deepEqual(
      nodes.filter(({ name }) => (later.answers[name] ?? 0) > (answers[name] ?? 0)),
      wanted,
    );
    assert.ok(later.lastLost <= from.sent, `request ${later.lastLost} after ${from.sent}`);
  };

  await t.test("the router spreads the client's connections over all of them", () =>
    isServedBy(n1, n2, n3),
  );

  await t.test("nodes that are drained get no new connections, and no packet is lost", async () => {
    const { sent } = traffic();
    second.order({ withdraw: web.service });
    await spreadsOver(n1, n3);
    await isServedBy(n1, n3);
    third.order({ withdraw: web.service });
    await spreadsOver(n1);
    await isServedBy(n1);
    assert.ok(traffic().lastLost <= sent, `request ${traffic().lastLost} after ${sent}`);
  });

  await t.test(
    "BGP-76: the speaker of the only node that is left restarts, and no packet is lost",
    async () => {
      const { sent } = traffic();
      await first.stop("SIGTERM");
      await announceFrom(n1).established();
      await router.expectRoute(webPrefix, { text: /^(?!.*stale)/ });
      await isServedBy(n1);
      assert.ok(traffic().lastLost <= sent, `request ${traffic().lastLost} after ${sent}`);
    },
  );

  await t.test(
    "BFD-8: a node that is killed leaves the router's table, and the others serve",
    async () => {
      for (const speaker of [second, third]) speaker.order({ announce: web });
      await spreadsOver(n1, n2, n3);
      await router.expectBfd(...nodes.map(({ address }) => address));
      net.ip(n3.name, "link set eth0 down");
      await third.stop("SIGKILL");
      await spreadsOver(n1, n2);
      await isServedBy(n1, n2);
    },
  );
});
