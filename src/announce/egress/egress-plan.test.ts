import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ethernet } from "../../../test/support/feature-rig.ts";
import { poolOf } from "../../../test/support/layer2-config.ts";
import { type BgpAdvertisement, egressRequest } from "../../model/config/index.ts";
import { parseAddress, parsePrefix } from "../../protocols/ip/index.ts";
import { knownService } from "../announcing/known-service.ts";
import { Balancers, subnetTag } from "../balancing/index.ts";
import { Electorate, ModernElection } from "../election/index.ts";
import { type EgressNode, type EgressService, planEgress, PodMacs, staleFlows } from "./index.ts";

const ip = (text: string) => parseAddress(text)!;
const pool = { ...poolOf("lan", ["192.168.1.240/28"]), allowsEgress: true } as const;
const eth0 = ethernet(2, "192.168.1.1/24");
const [ports, destinations] = ["metallb-ts/egress-ports", "metallb-ts/egress-destinations"];

/** The pod of nX is 10.1.X.9. */
function mail(
  more: Partial<EgressService> = {},
  annotations = {},
  nodes = ["n1", "n2"],
  policy = "Cluster",
): EgressService {
  const endpoints = nodes.map((nodeName) => ({ nodeName, isReady: true, canServe: true }));
  const service = knownService({
    metadata: { name: "mail", annotations: { "metallb-ts/egress": "true", ...annotations } },
    spec: { externalTrafficPolicy: policy },
  });
  const slices = [
    {
      key: "",
      addressType: "IPv4",
      ports: [],
      endpoints,
      addresses: nodes.map((name) => `10.1.${name[1]}.9`),
    },
  ];
  return {
    key: "shop/mail",
    service,
    ips: [ip("192.168.1.240")],
    pool,
    generation: "modern",
    endpoints,
    slices,
    owner: "n1",
    isAnnouncedHere: false,
    ...more,
  };
}

function plan(service: EgressService, more: Partial<EgressNode> = {}) {
  const nodes = ["192.168.1.1", "192.168.1.2", "192.168.7.3"].map(
    (text, at) =>
      [
        `n${at + 1}`,
        {
          addresses: [ip(text)],
          podRanges: [parsePrefix(`10.1.${at + 1}.0/24`)!],
          isReady: true,
          isLeaving: false,
        },
      ] as const,
  );
  return planEgress([service], {
    self: "n1",
    nodes: new Map(nodes),
    interfaces: [eth0, ethernet(3, "10.0.0.1/24")],
    speakers: undefined,
    balancers: new Balancers([]),
    defaultInterfaceIndex: () => 2,
    macOf: () => "02:00:00:00:00:01",
    ...more,
  });
}

function outcome(...given: Parameters<typeof plan>): string {
  const { pods, rules } = plan(...given);
  const sources = rules.sources.map(
    ({ interfaces, sourcePorts }) =>
      `by ${interfaces.join()} from ${sourcePorts?.join("-") ?? "any port"}`,
  );
  return [
    ...sources,
    ...pods.flatMap(({ pod, uncovered }) => (uncovered ? `${pod}: ${uncovered.problem}` : [])),
  ].join("; ");
}

describe("the plan of egress", () => {
  it("EGR-3: the owner keeps ports, and other nodes share a range", () => {
    assert.equal(outcome(mail(), { balancers: undefined }), "by eth0 from any port");
    assert.equal(outcome(mail({ owner: "n2" })), "by eth0 from 16384-23191");
    assert.equal(outcome(mail(), { self: "n2" }), "by eth0 from 23192-29999");
  });

  const failing = new Balancers(
    ["n2"],
    new Map([["n2", `${subnetTag(parsePrefix("192.168.1.0/24")!)}-`]]),
  );
  for (const [why, service, node] of [
    ["the address is not announced", { owner: undefined }, {}],
    ["replies arrive at node n3, and", { owner: "n3" }, {}],
    ["replies arrive at node n2, which", { owner: "n2" }, { balancers: undefined }],
    ["n2 cannot forward", { owner: "n2" }, { balancers: failing }],
    ["the address belongs to eth0", {}, { defaultInterfaceIndex: () => 3 }],
    ["Cilium", {}, { interfaces: [eth0, { ...ethernet(3), name: "cilium_host" }] }],
    ["the pod uses the node's network", {}, { interfaces: [eth0, ethernet(3, "10.1.1.9/24")] }],
  ] as const) {
    it(`EGR-3: there is no rule if it says: ${why}`, () =>
      assert.match(outcome(mail(service), node), new RegExp(`^10.1.1.9: ${why}`)));
  }

  it("EGR-3: a second network works with named destinations, and those of another family leave the address out", () => {
    assert.equal(
      outcome(mail({}, { [destinations]: "192.168.1.77" }), { defaultInterfaceIndex: () => 3 }),
      "by eth0 from any port",
    );
    assert.equal(outcome(mail({}, { [destinations]: "fd00::/8" })), "");
  });

  it("EGR-3: with BGP, replies arrive at each node that has a route", () => {
    const routed = (aggregationLength: number, policy: string) => {
      const bgpAdvertisements = [{ aggregationLength } as BgpAdvertisement];
      return outcome(
        mail(
          {
            owner: undefined,
            isAnnouncedHere: true,
            ips: [ip("203.0.113.1")],
            pool: { ...pool, bgpAdvertisements },
          },
          {},
          ["n1"],
          policy,
        ),
      );
    };
    assert.equal(routed(32, "Local"), "by eth0,eth1 from any port");
    for (const text of [routed(24, "Local"), routed(32, "Cluster")])
      assert.match(text, /^10.1.1.9: replies arrive at node n3/);
  });

  it("EGR-7: the owner reports pods without a speaker", () => {
    assert.match(
      outcome(mail(), { speakers: new Set(["n1"]) }),
      /any port; 10.1.2.9: no metallb-ts speaker/,
    );
  });

  it("EGR-1: a pool that does not allow it, and any wrong limit, switch it off", () => {
    assert.equal(outcome(mail({ pool: poolOf("lan", []) })), "");
    for (const value of ["0", "65536", "9-1", "sctp/1", "smtp", 25, "1,".repeat(257)])
      assert.equal(outcome(mail({}, { [ports]: value })), "");
    for (const value of ["example.com", "10.0.0.0/33", "!"])
      assert.equal(outcome(mail({}, { [destinations]: value })), "");
    assert.match(
      egressRequest({ [ports]: "25" }).problem!.message,
      /metallb-ts\/egress is missing/,
    );
  });

  it("EGR-4: a node with a pod is elected, unless other speakers or Services would disagree", () => {
    const owners = ({ service, ...rest }: EgressService, metallbSpeakers: string[] = []) => {
      const electorate = new Electorate(false);
      electorate.setMembers(new Set(["n1", "n2", "n3"]), undefined, new Set(metallbSpeakers));
      const election = new ModernElection(electorate);
      const all = Array.from(
        { length: 40 },
        (_, last) =>
          election.elect({ ...rest, service: service.view, ip: ip(`192.0.2.${last}`) }).owner,
      );
      return [...new Set(all)].sort().join();
    };
    assert.equal(owners(mail()), "n1,n2");
    const others = [
      mail({ pool: poolOf("lan", []) }),
      mail({}, { "metallb.io/allow-shared-ip": "k" }),
      mail({}, {}, ["n9"]),
    ];
    for (const found of [owners(mail(), ["n1"]), ...others.map((service) => owners(service))])
      assert.equal(found, "n1,n2,n3");
  });

  it("EGR-5: the next pod with an address gets no rule, until the endpoint becomes ready again", () => {
    let current: string | undefined;
    const macs = new PodMacs(() => current);
    const next = (mac: string | undefined, isReady: boolean) => {
      current = mac;
      macs.beginPlan();
      const found = macs.of({ service: "mail", ip: ip("10.1.1.9"), isReady });
      return typeof found === "string" ? found : macs.isAsking;
    };
    const seen = [
      next(undefined, true),
      next("a", true),
      next(undefined, true),
      next("b", true),
      next("b", false),
      next("b", true),
    ];
    assert.deepEqual(seen, [true, "a", "a", false, false, "b"]);
    macs.beginPlan();
    assert.equal(next("c", true), "c");
  });

  it("EGR-5: a pod that could not be asked is not reported as silent", () => {
    const unasked = { problem: "no route", fix: "add one" };
    const found = [unasked, "a", unasked];
    const macs = new PodMacs(() => found.shift());
    const seen = [1, 2, 3].map(() => {
      macs.beginPlan();
      return macs.of({ service: "mail", ip: ip("10.1.1.9"), isReady: true });
    });
    assert.deepEqual(seen, [unasked, "a", "a"]);
  });

  it("EGR-6: only UDP flows with another source than a new one are stale", () => {
    const limits = { [ports]: "udp:5060-5061,tcp/25", [destinations]: "0.0.0.0/0 !192.0.2.9" };
    const [direct, forwarded, none] = ["n1", "n2", undefined].map(
      (owner) => plan(mail({ owner }, limits)).rules,
    );
    const flow = {
      source: ip("10.1.1.9"),
      destination: ip("192.0.2.1"),
      port: 5060,
      shownAddress: ip("192.168.1.1"),
      shownPort: 5060,
    };
    const translated = { ...flow, shownAddress: ip("192.168.1.240") };
    const others = [
      { port: 25 },
      { port: 5062 },
      { source: ip("10.1.1.8") },
      ...["192.0.2.9", "10.1.2.9", "192.168.1.2"].map((text) => ({ destination: ip(text) })),
    ];
    const all = [flow, translated, ...others.map((more) => ({ ...flow, ...more }))];
    assert.deepEqual(all.filter(staleFlows(undefined, direct!)), [flow]);
    assert.deepEqual(
      [...all, { ...translated, shownPort: 20_000 }].filter(staleFlows(direct, forwarded!)),
      [flow, translated],
    );
    assert.deepEqual(all.filter(staleFlows(direct, none!)), [translated]);
  });
});
