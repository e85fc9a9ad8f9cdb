/** What a speaker keeps for frr-k8s in the API server. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, it } from "node:test";
import type { Peer } from "../../../model/config/index.ts";
import {
  parseAddress,
  parsePrefix,
  type IpAddress,
  type Prefix,
} from "../../../protocols/ip/index.ts";
import type { KubeObject } from "../../../model/kube/index.ts";
import { createLogger, type Logger } from "../../../platform/process/index.ts";
import { KubeClient } from "../../../platform/kube/index.ts";
import { type MetallbCluster, startMetallbCluster } from "../../../../test/support/index.ts";
import { eventually } from "../../../../test/support/eventually.ts";
import { LogRecords } from "../../../../test/support/log-records.ts";
import { FrrK8sEdge } from "./frr-k8s-edge.ts";

const group = "frrk8s.metallb.io";
const objects = `/apis/${group}/v1beta1/namespaces/frr-k8s-system/frrconfigurations`;
const definition = {
  metadata: { name: `frrconfigurations.${group}` },
  spec: {
    group,
    scope: "Namespaced",
    names: { kind: "FRRConfiguration", plural: "frrconfigurations", singular: "frrconfiguration" },
    versions: [
      {
        name: "v1beta1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: {
            type: "object",
            "x-kubernetes-preserve-unknown-fields": true,
            properties: {
              spec: {
                type: "object",
                "x-kubernetes-preserve-unknown-fields": true,
                // The real definition has defaults too, deeper inside.
                properties: { mode: { type: "string", default: "filtered" } },
              },
            },
          },
        },
      },
    ],
  },
};
const tor: Peer = {
  name: "tor",
  localAsn: 64512,
  peerAsn: 64513,
  address: parseAddress("192.0.2.1") as IpAddress,
  port: 179,
  nodeSelectors: [[]],
  password: "",
  ebgpMultiHop: false,
};

describe("the speaker with frr-k8s", () => {
  let cluster: MetallbCluster;
  let client: KubeClient;
  let edge: FrrK8sEdge;

  let logger: Logger;
  let log: LogRecords;
  const open = (): FrrK8sEdge =>
    new FrrK8sEdge({
      client,
      logger,
      nodeName: "n1",
      namespace: "frr-k8s-system",
      secretsIn: undefined,
      pauseMs: 1,
    });
  const announce = (prefix: string): void => {
    const path = { localPref: 0, communities: [], largeCommunities: [] };
    const routes = new Map([["tor", [{ prefix: parsePrefix(prefix) as Prefix, ...path }]]]);
    edge.announce("shop/web", {
      ips: [],
      pool: "lan",
      protocol: "bgp",
      payload: routes,
    });
  };
  /** The prefixes that the object lists, once they are these. */
  const prefixesBecome = (...wanted: string[]): Promise<void> =>
    eventually(async () => {
      const { body } = await cluster.request("GET", `${objects}/metallb-n1`);
      assert.ok(body.spec);
      assert.deepEqual(body.spec.bgp?.routers?.[0]?.prefixes ?? [], wanted);
    });

  beforeEach(async () => {
    let text = "";
    logger = createLogger({ form: "modern", write: (line) => void (text += line) });
    log = LogRecords.ofText(() => text);
    cluster = await startMetallbCluster();
    client = new KubeClient({
      server: cluster.url,
      origin: "the test",
      token: () => cluster.tokens.admin,
    });
    const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    await cluster.request("POST", definitions, definition);
    await cluster.request("POST", "/api/v1/namespaces", { metadata: { name: "frr-k8s-system" } });
    edge = open();
    edge.setPeers([tor], new Map());
  });
  afterEach(async () => {
    edge.close();
    await client.close();
    await cluster.close();
  });

  it("FRK-2: has what it announces in its object, whatever others do to that", async () => {
    announce("203.0.113.5/32");
    edge.passedAll();
    await prefixesBecome("203.0.113.5/32");
    announce("203.0.113.6/32");
    await prefixesBecome("203.0.113.6/32");
    const { body } = await cluster.request("GET", `${objects}/metallb-n1`);
    await cluster.request("PUT", `${objects}/metallb-n1`, { ...body, spec: { bgp: {} } });
    await prefixesBecome("203.0.113.6/32");
    await cluster.request("DELETE", `${objects}/metallb-n1`);
    await prefixesBecome("203.0.113.6/32");
    edge.withdraw("shop/web");
    await prefixesBecome();
  });

  it("FRK-2: writes once for each change, whatever defaults the API server adds", async () => {
    announce("203.0.113.5/32");
    edge.passedAll();
    await prefixesBecome("203.0.113.5/32");
    announce("203.0.113.6/32");
    await prefixesBecome("203.0.113.6/32");
    // The line follows the answer to the write, which may come after that to the test.
    await log.expect({ event: "frrConfigured" }, 2);
    assert.equal(log.all({ event: "frrConfigured" }).length, 2);
  });

  it("FRK-11: writes a neighbour's password into its object, and into no line of the log", async () => {
    edge.setPeers([{ ...tor, password: "correct horse" }], new Map());
    announce("203.0.113.5/32");
    edge.passedAll();
    await prefixesBecome("203.0.113.5/32");
    const { body } = await cluster.request("GET", `${objects}/metallb-n1`);
    assert.equal(body.spec.bgp.routers[0].neighbors[0].password, "correct horse");
    await log.expect({ event: "frrConfigured" });
    assert.doesNotMatch(log.text(), /correct horse/);
  });

  it("FRK-3, FRK-4: a speaker that starts again touches nothing before it knows all Services", async () => {
    announce("203.0.113.5/32");
    edge.passedAll();
    await prefixesBecome("203.0.113.5/32");
    const type = { apiVersion: `${group}/v1beta1`, kind: "FRRConfiguration" };
    const other = { ...type, metadata: { name: "metallb-n2" }, spec: { bgp: {} } };
    await cluster.request("POST", objects, other);
    edge.close();
    edge = open();
    edge.setPeers([], new Map());
    edge.setPeers([tor], new Map());
    announce("203.0.113.5/32");
    edge.passedAll();
    edge.setPeers([{ ...tor }], new Map());
    announce("203.0.113.7/32");
    await prefixesBecome("203.0.113.7/32");
    const { body } = await cluster.request("GET", objects);
    const generations = body.items.map(({ metadata }: KubeObject) => metadata.generation);
    assert.deepEqual(generations, [2, 1]);
  });

  it("BGP-146, FRK-10: a session has the group of its peer, by address and VRF", async () => {
    const names = { kind: "BGPSessionState", plural: "bgpsessionstates" };
    await cluster.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
      metadata: { name: `${names.plural}.${group}` },
      spec: { ...definition.spec, names },
    });
    const states = [
      { peer: "192.0.2.1" },
      { peer: "192.0.2.1", vrf: "red" },
      { peer: "2001-0db8-0000-0000-0000-0000-0000-0001" },
    ];
    for (const [at, status] of states.entries()) {
      await cluster.request("POST", objects.replace("frrconfigurations", names.plural), {
        apiVersion: `${group}/v1beta1`,
        kind: names.kind,
        metadata: { name: `n1-${at}`, labels: { [`${group}/node`]: "n1" } },
        status,
      });
    }
    const six = { ...tor, name: "six", address: parseAddress("2001:db8::1") as IpAddress };
    edge.setPeers(
      [
        { ...tor, vrf: "red", group: "a" },
        { ...six, group: "b" },
      ],
      new Map(),
    );
    edge.passedAll();
    await eventually(() => {
      const shown = edge
        .status()
        .sessions?.map((session) => `${session.vrf ?? "-"} ${session.group ?? "-"}`);
      assert.deepEqual(shown?.sort(), ["- -", "- b", "red a"]);
    });
  });
});
