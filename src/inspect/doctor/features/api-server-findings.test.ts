/** What doctor, lint, plan and explain know of the address of the API servers. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  addressOf,
  healthy,
  named,
  namespace,
  own,
  type Plain,
  type World,
} from "../../../../test/support/doctor-world.ts";
import { sliceOf } from "../../../announce/api-servers/index.ts";
import { excludeLabel } from "../../../announce/election/index.ts";
import { type ServerCause, serverCauses } from "../../../model/features/index.ts";
import { explainService, viewCluster } from "../../plan/index.ts";
import { clusterFacts, examineSetup } from "../index.ts";
import { serversWithAddress } from "./api-server-findings.ts";

const [address, key] = ["192.168.1.249", `${namespace}/api`];

/** n1 and n2 run API servers. `cause` is that of n2. */
function withAddress(cause?: ServerCause): { world: World; service: Plain; slice: Plain } {
  const world = healthy();
  const servers = ["n1", "n2"].map((nodeName, index) => {
    named(world, "Node", nodeName).metadata.labels[excludeLabel] = "";
    return {
      address: addressOf(index),
      port: 6443,
      nodeName,
      cause: index === 0 ? undefined : cause,
    };
  });
  const ports = [{ port: 6443 }];
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: {
      name: "api",
      namespace,
      uid: "7",
      annotations: { "metallb-ts/api-server": "true" },
    },
    spec: { type: "LoadBalancer", clusterIP: "10.96.3.5", ports },
    status: { loadBalancer: { ingress: [{ ip: address }] } },
  };
  const slice = sliceOf({ ...service.metadata, ports }, servers);
  const labels = { "kubernetes.io/service-name": "kubernetes" };
  const source = { ...slice, metadata: { name: "kubernetes", namespace: "default", labels } };
  world.objects.push(service, slice, source);
  return { world, service, slice };
}

function found(world: World, certificates: Record<string, string[]> = {}): string[] {
  const apiServerCertificates = new Map(Object.entries(certificates));
  const cluster = { ...clusterFacts({ ...world, namespace }), apiServerCertificates };
  return examineSetup({ cluster, nodes: world.nodes }).map(
    ({ code, message, fix }) => `${code} ${message}; ${fix}`,
  );
}

const explained = ({ objects }: World) =>
  explainService(viewCluster(objects, { namespace }).view, key, { namespace })!;

function remove(world: World, object: Plain): void {
  world.objects = world.objects.filter((otherObject) => otherObject !== object);
}

describe("the address of the API servers", () => {
  it("DOC-38, CP-7: names the servers whose certificates lack it", () => {
    const { world } = withAddress();
    assert.deepEqual(found(world, { [addressOf(0)]: [address] }), []);
    const findings = found(world, { [addressOf(0)]: [address], [addressOf(1)]: ["10.96.0.1"] });
    assert.match(
      findings.join("\n"),
      /^DOC-38 .* server 192.168.1.11 lacks 192.168.1.249.*certSANs.*$/,
    );
  });

  for (const cause of ["expired", "token", "unsteady", "lacks-address"] as const) {
    it(`DOC-58, CP-6: doctor and explain name the cause "${cause}" of a server that is left out`, () => {
      const { world } = withAddress(cause);
      const { says } = serverCauses[cause];
      const message = `the API server 192.168.1.11 on n2 gets no clients: it ${says}`;
      assert.deepEqual(
        found(world).map((line) => line.split("; ")[0]),
        [`DOC-58 ${message}`],
      );
      const { findings, ...rest } = explained(world);
      assert.deepEqual(
        findings.map((finding) => finding.message),
        [message],
      );
      assert.ok(JSON.stringify(rest).includes(`its API server ${says}`));
    });
  }

  it("DOC-58: takes no text from the slice, and no cause for a ready server", () => {
    const { world, slice } = withAddress("expired");
    for (const text of ['{"192.168.1.11":"constructor","192.168.1.10":"etcd"}', "null", "{"]) {
      slice.metadata.annotations["metallb-ts/left-out"] = text;
      assert.match(
        found(world).join("\n"),
        /^DOC-58 .* on n2 gets no clients: it is not ready;.*$/,
      );
    }
  });

  it("DOC-58: names a control plane node whose server Kubernetes has dropped", () => {
    const { world } = withAddress();
    named(world, "Node", "n3").metadata.labels["node-role.kubernetes.io/control-plane"] = "";
    assert.match(found(world).join("\n"), /^DOC-58 the API server on n3 .*stopped or lost etcd.*$/);
    named(world, "EndpointSlice", "kubernetes").endpoints.push({ addresses: ["192.168.1.99"] });
    assert.deepEqual(found(world), []);
  });

  it("DOC-39: names the permission if no speaker has written the endpoints", () => {
    const { world, slice } = withAddress();
    remove(world, slice);
    assert.match(found(world).join("\n"), /^DOC-39 .*api-server-address.yaml.*$/);
    assert.match(
      explained(world).findings.find(({ code }) => code === "OWN-30")!.fix,
      /api-server-address.yaml/,
    );
  });

  it("DOC-39: asks for the policy Local where Kubernetes drops the hints", () => {
    const { world, service, slice } = withAddress();
    for (const endpoint of slice.endpoints) delete endpoint.hints;
    assert.match(found(world).join("\n"), /^DOC-39 .*kubectl patch .*Local.*$/);
    service.spec.externalTrafficPolicy = "Local";
    assert.deepEqual(found(world), []);
  });

  it("DOC-39: reports a shared address, and one of the other family", () => {
    const { world, service } = withAddress();
    service.metadata.annotations["metallb.io/allow-shared-ip"] = "k";
    service.status.loadBalancer.ingress.push({ ip: "fd00::9" });
    assert.match(
      found(world).join("\n"),
      /DOC-39 its address fd00::9 leads to no[^]*DOC-39 .*allow-shared-ip/,
    );
  });

  it("CP-4: a pool for it alone may have only nodes with the exclude label", () => {
    const { world } = withAddress();
    named(world, "Node", "n3").metadata.labels[excludeLabel] = "";
    assert.match(found(world).join("\n"), /no node may announce addresses of pool/);
    remove(world, named(world, "Service", "web"));
    assert.deepEqual(found(world), []);
  });

  const mistakes: [edit: (service: Plain) => unknown, RegExp][] = [
    [(service) => (service.metadata.namespace = "shop"), /not in namespace metallb-system/],
    [(service) => (service.spec.selector = { app: "api" }), /remove spec.selector/],
    [(service) => (service.spec.type = "NodePort"), /set spec.type: LoadBalancer/],
    [
      (service) => (service.metadata.annotations["metallb-ts/api-server"] = "yes"),
      /"yes" is neither/,
    ],
  ];
  for (const [edit, expected] of mistakes) {
    it(`OWN-30: lint says ${expected.source}`, () => {
      const { world, service } = withAddress();
      edit(service);
      assert.match(found(world).find((finding) => finding.startsWith("OWN-30")) ?? "", expected);
    });
  }

  it("CP-6: explain says which nodes run a ready API server", () => {
    const { candidates } = explained(withAddress("unready").world).l2[address]!;
    assert.deepEqual(
      candidates.map(({ node, reason }) => `${node}: ${reason}`),
      [
        "n1: runs a ready API server; first in the order",
        "n3: comes after n1",
        "n2: its API server is not ready",
      ],
    );
  });

  it("CP-6: plan gives a new Service the API servers as endpoints", () => {
    const { world, service, slice } = withAddress();
    remove(world, slice);
    delete service.metadata.uid;
    assert.match(explained(world).l2[address]!.node ?? "", /^n[12]$/);
  });
});

function withStaticPods(held = "192.168.1.200") {
  const { world, service } = withAddress();
  const pods: Plain[] = ["n1", "n2"].map((nodeName) => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: `metallb-control-plane-${nodeName}`,
      namespace: "kube-system",
      annotations: { "metallb-ts/control-plane-address": held },
    },
    spec: { nodeName, containers: [{ args: ["--bgp-peer=192.168.1.254"] }] },
    status: { conditions: [{ type: "Ready", status: "True" }] },
  }));
  world.objects.push(...pods);
  return { world, service, pod: pods[1]! };
}

describe("the static pods of the control plane's address", () => {
  it("DOC-49: are found if one is not ready, differs or is missing", () => {
    const { world, pod } = withStaticPods();
    assert.deepEqual(found(world), []);
    pod.status = {};
    pod.metadata.annotations["metallb-ts/control-plane-address"] = "192.168.1.201";
    assert.match(
      found(world).join("\n"),
      /^DOC-49 .*correct the error with which its log ends\nDOC-49 .*different addresses.*$/,
    );
    remove(world, pod);
    assert.match(found(world).join("\n"), /^DOC-49 the node cannot take.*put the same output.*$/);
  });

  it("DOC-49: cannot share a router with a speaker", () => {
    const { world, pod } = withStaticPods();
    const spec = { myASN: 1, peerASN: 2, peerAddress: "192.168.1.254" };
    world.objects.push({
      apiVersion: "metallb.io/v1beta2",
      kind: "BGPPeer",
      metadata: { name: "core", namespace },
      spec,
    });
    pod.spec.containers[0].args.push("--bgp-source=10.0.0.0/8");
    assert.equal(
      found(world).filter((text) => text.includes("only one of the two sessions")).length,
      1,
    );
  });

  it("CP-16, CP-17, HINT-22: a Service that has their address keeps it, and no other gets it", () => {
    const { world, service } = withStaticPods(address);
    assert.match(found(world).join("\n"), /^DOC-49 two nodes may answer.*\nHINT-22 .*$/);
    assert.deepEqual(explained(world).ips, [address]);
    service.status = {};
    service.spec.loadBalancerIP = address;
    assert.match(explained(world).reason, /is the address of the control plane/);
  });
});

describe("several servers, pods and peers", () => {
  function evidence(
    world: World,
    code: string,
    certificates: Record<string, string[]> = {},
  ): string[] {
    const apiServerCertificates = new Map(Object.entries(certificates));
    const cluster = { ...clusterFacts({ ...world, namespace }), apiServerCertificates };
    return examineSetup({ cluster, nodes: world.nodes }).flatMap((finding) =>
      finding.code === code ? `${finding.object}: ${finding.evidence}` : [],
    );
  }

  it("DOC-38: each address is looked for in each certificate, as a whole", () => {
    const { world, service } = withAddress();
    service.status.loadBalancer.ingress.push({ ip: "fd00:0::9" });
    const certificates = { a: [address], b: ["192.168.1.24", "fd00::9"], c: [] };
    assert.deepEqual(
      found(world, certificates).flatMap(
        (line) => /^DOC-38 .*? API (.*), so/.exec(line)?.[1] ?? [],
      ),
      ["servers b, c lacks 192.168.1.249", "servers a, c lacks fd00::9"],
    );
    service.spec.loadBalancerClass = "other";
    assert.deepEqual(evidence(world, "DOC-38", certificates), []);
  });

  it("DOC-39: hints must be on all endpoints, if there are two and each has a node", () => {
    const slowAfter = (edit: (endpoints: Plain[]) => unknown): number => {
      const { world, slice } = withAddress();
      delete slice.endpoints[0].hints;
      edit(slice.endpoints);
      return evidence(world, "DOC-39").length;
    };
    assert.deepEqual(
      [
        slowAfter(() => {}),
        slowAfter((all) => all.pop()),
        slowAfter((all) => all.push({ addresses: ["192.168.1.99"] })),
      ],
      [1, 0, 0],
    );
  });

  it("DOC-38: certificates matter only once the Service has an address", () => {
    const { world, service } = withAddress();
    const count = () => serversWithAddress(clusterFacts({ ...world, namespace })).length;
    assert.equal(count(), 2);
    service.status = {};
    assert.equal(count(), 0);
  });

  it("DOC-49: an API server that runs on no Node needs no pod", () => {
    const { world } = withStaticPods();
    named(world, "EndpointSlice", "kubernetes").endpoints.push({ addresses: ["192.168.1.99"] });
    assert.deepEqual(evidence(world, "DOC-49"), []);
  });

  it("DOC-49: only the condition Ready counts, and not on a node that is down", () => {
    const { world, pod } = withStaticPods();
    pod.status.conditions = [
      { type: "ContainersReady", status: "True" },
      { type: "Ready", status: "False" },
    ];
    assert.deepEqual(evidence(world, "DOC-49"), [
      "Node n2: pod kube-system/metallb-control-plane-n2 is not Ready",
    ]);
    named(world, "Node", "n2").status.conditions = [{ type: "Ready", status: "Unknown" }];
    assert.deepEqual(evidence(world, "DOC-49"), []);
  });

  it("DOC-49: the second address of any pod counts, and a similar one does not", () => {
    const { world, service, pod } = withStaticPods("192.168.1.24");
    assert.deepEqual(evidence(world, "DOC-49"), []);
    pod.metadata.annotations["metallb-ts/control-plane-address"] += ",fd00::9";
    service.status.loadBalancer.ingress.push({ ip: "fd00::9" });
    assert.deepEqual(evidence(world, "DOC-49"), [
      "Namespace kube-system: 192.168.1.24 on n1; 192.168.1.24,fd00::9 on n2",
      "Service metallb-system/api: it has fd00::9, the address of the control plane",
    ]);
  });

  it("DOC-49: a peer is a rival on its own nodes, if it has the same router and no source", () => {
    const { world, pod } = withStaticPods();
    pod.spec.containers[0].args = ["--bgp-peer=10.0.0.1, 10.0.0.2", "--bgp-peer=fd00::1"];
    const peers = {
      second: { peerAddress: "10.0.0.2" },
      similar: { peerAddress: "10.0.0.10" },
      sourced: { peerAddress: "10.0.0.1", sourceAddress: "10.0.0.9" },
      elsewhere: { peerAddress: "10.0.0.1", nodeSelectors: [{ matchLabels: { rack: "n1" } }] },
      here: { peerAddress: "fd00::1", nodeSelectors: [{ matchLabels: { rack: "n2" } }] },
    };
    for (const [name, spec] of Object.entries(peers))
      world.objects.push(own("BGPPeer", name, { myASN: 1, peerASN: 2, ...spec }, "v1beta2"));
    assert.deepEqual(evidence(world, "DOC-49"), [
      'Node n2: its speaker (BGPPeer "here") and pod metallb-control-plane-n2 connect to the same router',
      'Node n2: its speaker (BGPPeer "second") and pod metallb-control-plane-n2 connect to the same router',
    ]);
    named(world, "BGPPeer", "second").metadata.annotations = { "metallb-ts/source": "eth1" };
    assert.equal(evidence(world, "DOC-49").length, 1);
    remove(world, named(world, "Pod", "speaker-n2"));
    assert.deepEqual(evidence(world, "DOC-49"), []);
  });
});
