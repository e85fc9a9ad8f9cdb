/** Which of two nodes a router without any filter puts into its kernel, and with which weights. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { BgpPath } from "../../src/announce/routes/index.ts";
import { eventually } from "../support/eventually.ts";
import { whyNoNamespaces } from "../support/index.ts";
import { BgpSpeaker } from "./bgp-speaker.ts";
import { RoutedNodes } from "./routed-nodes.ts";
import { Bird, Frr, type Router } from "./routers.ts";

const skip = whyNoNamespaces("setpriv", "vtysh", "bird", "birdc") ?? false;
const routerAsn = 64_513;
const nodes = [
  { name: "n1", address: "10.99.1.9", gateway: "10.99.1.1" },
  { name: "n2", address: "10.99.2.9", gateway: "10.99.2.1" },
] as const;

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

/** A router and two speakers in the AS `asn`, for the tests of one suite. */
function scene(kind: string, asn: number) {
  const prefix = "203.0.113.5/32";
  let net: RoutedNodes;
  let router: Router | undefined;
  let speakers: readonly BgpSpeaker[] = [];

  before(async () => {
    net = new RoutedNodes();
    const on = (place: "router" | "n1" | "n2") => ({
      at: (_: string, command: readonly string[]) => net.at(place, command),
    });
    speakers = nodes.map(({ name }) => new BgpSpeaker(on(name)));
    router = await (kind === "FRR"
      ? Frr.start(on("router"), frrText(asn))
      : Bird.start(on("router"), birdText(asn)));
    const session = { name: "tor", localAsn: asn, peerAsn: routerAsn, connectTimeSeconds: 1 };
    for (const [at, { gateway }] of nodes.entries()) {
      speakers[at]?.order({ peers: [{ ...session, address: gateway }] });
    }
  });
  after(async () => {
    for (const speaker of speakers) await speaker.stop();
    await router?.stop();
    net.remove();
  });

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
      eventually(() => {
        assert.equal(router?.route(prefix)?.nextHops.length, 2);
        const [route] = JSON.parse(net.ip("router", `-json route show ${prefix}`));
        const hops: readonly NextHop[] = route?.nexthops ?? [{ ...route, weight: 1 }];
        const weights = nodes.map(
          ({ address }) => hops.find(({ gateway }) => gateway === address)?.weight ?? 0,
        );
        const sum = weights.reduce((a, b) => a + b);
        assert.deepEqual(
          weights.map((one) => Math.round((100 * one) / sum)),
          wanted,
        );
      }),
  };
}

for (const kind of ["FRR", "BIRD"]) {
  for (const [session, asn] of Object.entries({ eBGP: 64_512, iBGP: routerAsn })) {
    describe(`two nodes and ${kind} by ${session}`, { skip, timeout: 120_000 }, () => {
      const { announce, firstLeaves, shares } = scene(kind, asn);

      it("BGP-145: a node that leaves gets no traffic, and keeps its route", async () => {
        announce({}, {});
        await shares(50, 50);
        firstLeaves();
        await shares(0, 100);
      });

      it("BGP-140, BGP-141, BGP-145: a standby node gets traffic only when the other one leaves", async () => {
        const ways: readonly (readonly [Attributes, Attributes])[] = [
          [{}, { med: 100 }],
          ...(session === "eBGP" ? [[{ standbyPrepends: 3 }, { prepends: 3 }] as const] : []),
        ];
        for (const [preferred, standby] of ways) {
          announce({}, {});
          await shares(50, 50);
          announce(preferred, standby);
          await shares(100, 0);
          firstLeaves();
          await shares(0, 100);
        }
      });

      // BIRD 2.0 does not read link bandwidths.
      if (kind !== "FRR") return;
      it("BGP-143: the shares follow the weights", async () => {
        announce({ weight: 3 }, { weight: 1 });
        await shares(75, 25);
        announce({ weight: 3 }, { weight: 12 });
        await shares(20, 80);
      });
    });
  }
}
