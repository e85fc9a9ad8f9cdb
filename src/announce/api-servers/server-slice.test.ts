import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inEachOrder, nearAddresses } from "../../../test/support/near-misses.ts";
import type { EndpointSlice, Node } from "../../model/kube/index.ts";
import { apiServersIn, isSameSlice, sliceOf, writerAmong } from "./index.ts";

const nodeWith = (name: string, ...addresses: string[]): Node => ({
  metadata: { name },
  status: { addresses: addresses.map((address) => ({ type: "InternalIP", address })) },
});

describe("the API servers of a cluster", () => {
  const nodes = new Map(
    [
      { metadata: { name: "new" } },
      { metadata: { name: "starting" }, status: {} },
      nodeWith("worker", "fd00::7"),
      nodeWith("control", "control.example", "fd00:0::2"),
    ].map((node) => [node.metadata.name, node]),
  );

  it("CP-1, CP-3: are the endpoints of all slices by address, each with the Node that has it", () => {
    const slices = [
      { addresses: ["fd00::3", "fd00::1"], ports: [{ port: 6443 }, { port: 1 }] },
      { addresses: ["fd00::2"], ports: [{ port: 443 }] },
    ];
    assert.deepEqual(apiServersIn(slices, nodes), [
      { address: "fd00::1", port: 6443 },
      { address: "fd00::2", port: 443, nodeName: "control" },
      { address: "fd00::3", port: 6443 },
    ]);
  });

  it("CP-1: need an address and a port", () => {
    const addresses = ["fd00::2"];
    const slices = [
      { addresses },
      { addresses, ports: [] },
      { addresses, ports: [{}] },
      { addresses: ["api.example"], ports: [{ port: 443 }] },
    ];
    assert.deepEqual(apiServersIn(slices, nodes), []);
  });

  it("CP-3: the writer is the first by name of the speakers beside any of them", () => {
    const servers = ["z", "m"].map((nodeName) => ({ address: "fd00::2", port: 443, nodeName }));
    assert.equal(writerAmong(["z", "m", "a"], servers), "m");
  });
});

describe("the slice of the API servers", () => {
  const ports = [
    { port: 443 },
    { port: 53, protocol: "UDP", name: "dns" },
    { port: 8443, protocol: "TCP", name: "alt" },
  ];
  const service = { name: "api", namespace: "metallb-system", uid: "u1", ports };
  const first = { address: "10.0.0.1", port: 6443, nodeName: "n1" };
  const servers = [first, { address: "10.0.0.2", port: 6443, cause: "etcd" } as const];

  it("CP-1, CP-3: belongs to the Service, and leads each of its TCP ports to the servers' port", () => {
    assert.deepEqual(sliceOf(service, servers), {
      apiVersion: "discovery.k8s.io/v1",
      kind: "EndpointSlice",
      metadata: {
        name: "api-api-servers",
        namespace: "metallb-system",
        labels: {
          "kubernetes.io/service-name": "api",
          "endpointslice.kubernetes.io/managed-by": "api-servers.metallb-ts",
        },
        annotations: { "metallb-ts/left-out": '{"10.0.0.2":"etcd"}' },
        ownerReferences: [{ apiVersion: "v1", kind: "Service", name: "api", uid: "u1" }],
      },
      addressType: "IPv4",
      ports: [
        { name: "", port: 6443, protocol: "TCP" },
        { name: "alt", port: 6443, protocol: "TCP" },
      ],
      endpoints: [
        {
          addresses: ["10.0.0.1"],
          conditions: { ready: true, serving: true },
          nodeName: "n1",
          hints: { forNodes: [{ name: "n1" }] },
        },
        { addresses: ["10.0.0.2"], conditions: { ready: false, serving: false } },
      ],
    });
    assert.equal(sliceOf(service, [{ ...first, address: "fd00::1" }]).addressType, "IPv6");
  });

  it("CP-3: is not written again for what the API server drops or adds", () => {
    const slice = sliceOf(service, servers);
    const stored = {
      ...slice,
      metadata: { ...slice.metadata, labels: { ...slice.metadata.labels, team: "ops" } },
      ports: [{ port: 6443 }, { name: "alt", port: 6443 }],
      endpoints: slice.endpoints!.map((endpoint) => ({ ...endpoint, hints: {} })),
    };
    assert.equal(isSameSlice(slice, stored), true);
    const bare = { metadata: slice.metadata, addressType: "IPv4" };
    assert.equal(isSameSlice(bare, { ...bare, ports: [], endpoints: [] }), true);
  });

  it("CP-3: is written again if a label, the owner, a port or an endpoint differs", () => {
    const wanted = sliceOf(service, [first]);
    const { labels, ownerReferences, ...named } = wanted.metadata;
    const others: EndpointSlice[] = [
      { ...wanted, metadata: { ...named, labels: labels! } },
      { ...wanted, metadata: { ...named, ownerReferences: ownerReferences! } },
      { ...wanted, endpoints: [{ addresses: ["10.0.0.1"], nodeName: "n1" }] },
      sliceOf({ ...service, uid: "u2" }, [first]),
      sliceOf({ ...service, ports: [{ port: 443, name: "https" }, ports[2]!] }, [first]),
      ...[
        { port: 443 },
        { address: "10.0.0.3" },
        { nodeName: "n2" },
        { cause: "etcd" } as const,
      ].map((change) => sliceOf(service, [{ ...first, ...change }])),
    ];
    for (const other of others) assert.equal(isSameSlice(wanted, other), false);
    const because = (cause: "etcd" | "expired") => sliceOf(service, [{ ...first, cause }]);
    assert.equal(isSameSlice(because("etcd"), because("expired")), false);
  });
});

describe("API servers among many nodes", () => {
  it("CP-1: each has the node with exactly its address, and the first of these writes", async () => {
    const addresses = [...nearAddresses("10.0.0.12"), "10.0.0.12", "10.0.0.20"];
    const nodes = addresses.map((address) => {
      const name = `n${address.split(".")[3]}`;
      const own = [
        { type: "Hostname", address: name },
        { type: "InternalIP", address },
      ];
      return [name, { metadata: { name }, status: { addresses: own } }] as const;
    });
    const slices = ["10.0.0.20", "10.0.0.12"].map((address) => ({
      addresses: [address],
      ports: [{ port: 6443 }],
    }));
    const result = await inEachOrder(nodes, (all) => {
      const servers = apiServersIn(slices, new Map(all));
      return [
        servers.map(({ nodeName }) => nodeName),
        writerAmong(
          all.map(([name]) => name),
          servers,
        ),
      ];
    });
    assert.deepEqual(result, [["n12", "n20"], "n12"]);
  });
});
