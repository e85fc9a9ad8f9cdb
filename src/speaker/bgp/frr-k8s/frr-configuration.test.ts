/** The object for frr-k8s, compared as a whole with what MetalLB writes. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { BfdProfile, Peer } from "../../../model/config/index.ts";
import type { BgpPath } from "../../../announce/routes/index.ts";
import {
  parseAddress,
  parsePrefix,
  type IpAddress,
  type Prefix,
} from "../../../protocols/ip/index.ts";
import { frrProblem, frrSpec, withoutEmpty } from "./frr-configuration.ts";

const ip = (text: string) => parseAddress(text) as IpAddress;
const path = (text: string, more: Partial<BgpPath> = {}): BgpPath => ({
  prefix: parsePrefix(text) as Prefix,
  localPref: 0,
  communities: [],
  largeCommunities: [],
  ...more,
});
const peer = (name: string, more: Partial<Peer>): Peer => ({
  name,
  localAsn: 64512,
  peerAsn: 64513,
  port: 179,
  nodeSelectors: [[]],
  password: "",
  ebgpMultiHop: false,
  ...more,
});
const community = 64512 * 65536 + 9;

const full = peer("tor", {
  address: ip("192.0.2.1"),
  sourceAddress: ip("192.0.2.10"),
  shownAsn: 65410,
  routerId: ip("10.0.0.9"),
  holdTimeSeconds: 90,
  keepaliveTimeSeconds: 3.75,
  connectTimeSeconds: 10,
  password: "secret",
  passwordSecret: "pw",
  bfdProfile: "fast",
  ebgpMultiHop: true,
  gracefulRestart: true,
});
const eth1 = { interface: "eth1", peerAsn: 0, dynamicAsn: "external", routerId: ip("10.0.0.9") };
const red = { address: ip("2001:db8::1"), localAsn: 64513, vrf: "red", password: "plain" };
const fast: BfdProfile = {
  name: "fast",
  receiveIntervalMs: 50,
  echoMode: false,
  passiveMode: true,
};

const routes = new Map<string, readonly BgpPath[]>([
  [
    "tor",
    [
      path("203.0.113.5/32", {
        localPref: 100,
        communities: [community],
        largeCommunities: ["64512:1:2"],
      }),
      path("203.0.113.0/24", { localPref: 20 }),
    ],
  ],
  ["eth1", [path("2001:db8:f::5/128"), path("203.0.113.5/32")]],
]);
const needs = {
  nodeName: "node-1",
  peers: [peer("red", red), peer("eth1", eth1 as Partial<Peer>), full],
  bfdProfiles: new Map([["fast", fast]]),
  routesOf: (name: string) => routes.get(name) ?? [],
  secretsIn: "metallb-system",
};

describe("the FRRConfiguration of a node", () => {
  it("FRK-1, FRK-7, FRK-9: E58 has routers, neighbours and prefixes in MetalLB's order", () => {
    assert.deepEqual(frrSpec(needs), {
      nodeSelector: { matchLabels: { "kubernetes.io/hostname": "node-1" } },
      bgp: {
        routers: [
          {
            asn: 64512,
            id: "10.0.0.9",
            neighbors: [
              {
                asn: 64513,
                localASN: 65410,
                sourceaddress: "192.0.2.10",
                address: "192.0.2.1",
                port: 179,
                passwordSecret: { name: "pw", namespace: "metallb-system" },
                holdTime: "1m30s",
                keepaliveTime: "3.75s",
                connectTime: "10s",
                ebgpMultiHop: true,
                bfdProfile: "fast",
                enableGracefulRestart: true,
                toAdvertise: {
                  allowed: { prefixes: ["203.0.113.0/24", "203.0.113.5/32"] },
                  withLocalPref: [
                    { prefixes: ["203.0.113.0/24"], localPref: 20 },
                    { prefixes: ["203.0.113.5/32"], localPref: 100 },
                  ],
                  withCommunity: [
                    { prefixes: ["203.0.113.5/32"], community: "64512:9" },
                    { prefixes: ["203.0.113.5/32"], community: "large:64512:1:2" },
                  ],
                },
              },
              {
                dynamicASN: "external",
                interface: "eth1",
                port: 179,
                toAdvertise: { allowed: { prefixes: ["2001:db8:f::5/128", "203.0.113.5/32"] } },
              },
            ],
            prefixes: ["2001:db8:f::5/128", "203.0.113.0/24", "203.0.113.5/32"],
          },
          {
            asn: 64513,
            vrf: "red",
            neighbors: [{ asn: 64513, address: "2001:db8::1", port: 179, password: "plain" }],
          },
        ],
        bfdProfiles: [{ name: "fast", receiveInterval: 50, echoMode: false, passiveMode: true }],
      },
    });
  });

  it("FRK-9: a frr-k8s that cannot read MetalLB's Secrets is given the text", () => {
    const text = JSON.stringify(frrSpec({ ...needs, secretsIn: undefined }));
    assert.match(text, /"password":"secret"/);
    assert.doesNotMatch(text, /passwordSecret/);
  });

  it("BGP-145: writes the preference 0 for a last resort only, as FRR sends 100 without one", () => {
    const routesOf = () => [path("203.0.113.5/32", { isLastResort: true }), path("203.0.113.6/32")];
    assert.match(
      JSON.stringify(frrSpec({ ...needs, routesOf })),
      /"withLocalPref":\[{"prefixes":\["203\.0\.113\.5\/32"\],"localPref":0}\]/,
    );
  });

  it("FRK-5: says which path has more communities than frr-k8s takes", () => {
    assert.equal(frrProblem(needs), undefined);
    const many = Array.from({ length: 64 }, (_, index) => index);
    const routesOf = () => [path("203.0.113.5/32", { communities: many })];
    assert.match(frrProblem({ ...needs, routesOf }) ?? "", /203\.0\.113\.5\/32 has 64 .* red/);
  });

  it("is the same whether empty fields are written or not", () => {
    const written = { raw: {}, bgp: { routers: [{ asn: 1, neighbors: [], id: "" }] } };
    assert.deepEqual(withoutEmpty(written), { bgp: { routers: [{ asn: 1, id: "" }] } });
  });
});
