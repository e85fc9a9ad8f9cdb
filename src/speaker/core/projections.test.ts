import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Service } from "../../model/kube/index.ts";
import { speakerFeatures } from "../main.ts";
import { projectNode, projectService, projectServiceStatus, SharedLists } from "./projections.ts";
import { serviceFieldsOf } from "./run-features.ts";

describe("projectNode", () => {
  it("K8S-3: drops the images and the conditions that no election reads", () => {
    const conditions = [
      { type: "Ready", status: "True" },
      { type: "NetworkUnavailable", status: "False" },
    ];
    const kept = {
      metadata: { name: "n1", labels: { rack: "r1" } },
      spec: { unschedulable: true },
      status: {
        addresses: [{ type: "InternalIP", address: "10.0.0.1" }],
        daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
        conditions,
      },
    };
    const status = {
      ...kept.status,
      conditions: [{ type: "DiskPressure", status: "True" }, ...conditions],
      images: [{ names: ["example.com/web:1"] }],
    };
    assert.deepEqual(projectNode({ ...kept, status }), kept);
  });

  it("K8S-3: adds no field that the Node lacks", () => {
    const metadata = { name: "n1" };
    assert.deepEqual(projectNode({ metadata }), { metadata, status: {} });
  });
});

describe("projectService", () => {
  const project = (service: Service) => projectService(service, serviceFieldsOf(speakerFeatures));
  const metadata = { name: "web" };
  const ports = [{ port: 80 }];

  it("K8S-2: keeps what a speaker reads of a load balancer, and drops the rest", () => {
    const annotations = {
      "metallb.io/allow-shared-ip": "a",
      "metallb.universe.tf/allow-shared-ip": "b",
      "metallb-ts/preempt": "false",
      "metallb-ts/port-check": "off",
      "metallb-ts/balance": "true",
      "metallb-ts/api-server": "true",
    };
    const identity = { name: "web", namespace: "shop", uid: "u1", resourceVersion: "7" };
    const lease = {
      type: "metallb-ts/DHCPLease",
      status: "True",
      reason: "Bound",
      message: "",
      lastTransitionTime: "2026",
    };
    const kept = {
      metadata: { ...identity, labels: { tier: "web" }, creationTimestamp: "2026", annotations },
      spec: {
        type: "LoadBalancer",
        externalTrafficPolicy: "Local",
        loadBalancerClass: "edge",
        selector: { app: "web" },
        ports,
        loadBalancerSourceRanges: ["10.0.0.0/8"],
        healthCheckNodePort: 30_081,
        sessionAffinity: "ClientIP",
      },
      status: { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] }, conditions: [lease] },
    };
    const whole = {
      metadata: { ...kept.metadata, generation: 3, annotations: { ...annotations, other: "x" } },
      spec: { ...kept.spec, clusterIP: "10.96.0.1" },
      status: { ...kept.status, conditions: [{ ...lease, type: "Other" }, lease] },
    };
    assert.deepEqual(project(whole as Service), kept);
  });

  it("K8S-2: adds no field that the Service lacks", () => {
    for (const service of [
      { metadata, spec: {} },
      { metadata, spec: { type: "LoadBalancer" } },
      { metadata, spec: {}, status: { loadBalancer: { ingress: [] } } },
      { metadata: { ...metadata, annotations: { "metallb-ts/api-server": "true" } }, spec: {} },
    ]) {
      assert.deepEqual(project(service), service);
    }
    assert.deepEqual(project({ metadata, spec: {}, status: {} }), { metadata, spec: {} });
  });

  it("K8S-2: drops the ports of other types, and a selector and an affinity that change nothing", () => {
    const inner = { type: "ClusterIP", ports, selector: { app: "web" } };
    assert.deepEqual(project({ metadata, spec: inner }).spec, { type: "ClusterIP" });
    const outer = { type: "LoadBalancer", sessionAffinity: "None" };
    assert.deepEqual(project({ metadata, spec: outer }).spec, { type: "LoadBalancer" });
  });
});

describe("projectServiceStatus", () => {
  it("BGP-147: objects with the same peers share one list of them", () => {
    const lists = new SharedLists();
    const [first, other, same] = ["a,b", "a", "a,b"].map((names) => {
      const object = { metadata: { name: "bgp-1" }, status: { peers: names.split(",") } };
      return (projectServiceStatus(object, lists) as typeof object).status.peers;
    });
    assert.equal(same, first);
    assert.deepEqual([first, other], [["a", "b"], ["a"]]);
  });

  it("keeps the labels, the owners and the status, but no conditions", () => {
    const ownerReferences = [{ apiVersion: "v1", kind: "Pod", name: "speaker", uid: "u1" }];
    const metadata = { name: "l2-a", labels: { "metallb.io/node": "n1" }, ownerReferences };
    const whole = {
      metadata: { ...metadata, generation: 1 },
      status: { node: "n1", conditions: [] },
    };
    assert.deepEqual(projectServiceStatus(whole), { metadata, status: { node: "n1" } });
  });

  it("ST-20: keeps an object without a status apart from one with an empty status", () => {
    const created = { metadata: { name: "l2-a" } };
    assert.deepEqual(projectServiceStatus(created), created);
  });
});
