/** Which of two nodes a router without any filter puts into its kernel, and with which weights. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import type { BgpPath } from "../../src/announce/routes/index.ts";
import { startRouter, whyNoRouter } from "../support/routers/index.ts";
import { routedNode, startRoutedNodes } from "./routed-nodes.ts";
import { startSpeaker } from "./router-and-speaker.ts";

const routerAsn = 64_513;
const nodes = [routedNode(1), routedNode(2)];

const frrText = (asn: number): string => `
router bgp ${routerAsn}
 bgp router-id 10.99.0.1
 no bgp ebgp-requires-policy
${nodes.map(({ address }) => ` neighbor ${address} remote-as ${asn}\n neighbor ${address} passive`).join("\n")}`;

const birdText = (asn: number): string => `
router id 10.99.0.1;
protocol device {}
protocol kernel { merge paths on; ipv4 { export all; }; }
template bgp nodes { local as ${routerAsn}; direct; passive; ipv4 { import all; export none; }; }
${nodes.map(({ name, address }) => `protocol bgp ${name} from nodes { neighbor ${address} as ${asn}; }`).join("\n")}`;

type Attributes = Partial<Omit<BgpPath, "prefix">>;

interface NextHop {
  readonly gateway?: string;
  readonly weight?: number;
}

/** A router and two speakers in the AS `asn`. */
async function start(t: TestContext, kind: "frr" | "bird", asn: number) {
  const prefix = "203.0.113.5/32";
  const net = await startRoutedNodes(t, nodes);
  const speakers = nodes.map(({ name }) => startSpeaker(t, net, name));
  const configuration = kind === "frr" ? frrText(asn) : birdText(asn);
  const router = await startRouter(kind, { launcher: net.on("router"), configuration });
  t.after(() => router.stop());
  const session = { name: "tor", localAsn: asn, peerAsn: routerAsn, connectTimeSeconds: 1 };
  for (const [at, { gateway }] of nodes.entries()) {
    speakers[at]?.order({ peers: [{ ...session, address: gateway }] });
  }

  return {
    announce: (...ofNodes: readonly [Attributes, Attributes]): void => {
      for (const [at, attributes] of ofNodes.entries()) {
        const announce = { service: "shop/web", to: ["tor"], prefixes: [prefix], attributes };
        speakers[at]?.order({ announce });
      }
    },
    firstLeaves: (): void => speakers[0]?.order({ handOver: "shop/web" }),
    /** Waits until the router has both paths, and its kernel gives the nodes these percentages. */
    shares: (...wanted: readonly [number, number]): Promise<void> =>
      router.expect(async () => {
        assert.equal((await router.route(prefix))?.nextHops.length, 2);
        const [route] = JSON.parse(net.ip("router", `-json route show ${prefix}`));
        const hops: readonly NextHop[] = route?.nexthops ?? [{ ...route, weight: 1 }];
        const weights = nodes.map(
          ({ address }) => hops.find(({ gateway }) => gateway === address)?.weight ?? 0,
        );
        const sum = weights.reduce((a, b) => a + b);
        assert.deepEqual(
          weights.map((weight) => Math.round((100 * weight) / sum)),
          wanted,
        );
      }),
  };
}

for (const kind of ["frr", "bird"] as const) {
  for (const [session, asn] of Object.entries({ eBGP: 64_512, iBGP: routerAsn })) {
    describe(
      `two nodes and ${kind.toUpperCase()} by ${session}`,
      { skip: whyNoRouter(kind), concurrency: 3, timeout: 120_000 },
      () => {
        it("BGP-145: a node that leaves gets no traffic, and keeps its route", async (t) => {
          const { announce, firstLeaves, shares } = await start(t, kind, asn);
          announce({}, {});
          await shares(50, 50);
          firstLeaves();
          await shares(0, 100);
        });

        it("BGP-140, BGP-141, BGP-145: a standby node gets traffic only when the other one leaves", async (t) => {
          const { announce, firstLeaves, shares } = await start(t, kind, asn);
          const cases: readonly (readonly [Attributes, Attributes])[] = [
            [{}, { med: 100 }],
            ...(session === "eBGP" ? [[{ standbyPrepends: 3 }, { prepends: 3 }] as const] : []),
          ];
          for (const [preferred, standby] of cases) {
            announce({}, {});
            await shares(50, 50);
            announce(preferred, standby);
            await shares(100, 0);
            firstLeaves();
            await shares(0, 100);
          }
        });

        // BIRD 2.0 does not read link bandwidths.
        if (kind !== "frr") return;
        it("BGP-143: the shares follow the weights", async (t) => {
          const { announce, shares } = await start(t, kind, asn);
          announce({ weight: 3 }, { weight: 1 });
          await shares(75, 25);
          announce({ weight: 3 }, { weight: 12 });
          await shares(20, 80);
        });
      },
    );
  }
}
