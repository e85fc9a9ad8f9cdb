import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Service } from "../../model/kube/index.ts";
import {
  dual,
  loadBalancer,
  pool,
  poolsByName,
  type ServiceFields,
} from "../../../test/support/pools-and-services.ts";
import { Reconciler } from "./reconciler.ts";
import type { ReconcilerEvent } from "./reconciler-messages.ts";
import { shownIn } from "./shown-addresses.ts";

const counter = "metallb-ts/controller-takeovers";
const at = (ip: string) => ({ ingress: [{ ip }] });

/** A controller that has just taken the Lease. The test answers its writes. */
class Takeover {
  readonly machine: Reconciler;
  readonly writes = new Map<string, Service>();
  nowMs = 0;
  #version = 0;

  constructor(services: Record<string, ServiceFields>, followsFailure = true) {
    this.machine = new Reconciler({ followsFailure });
    const pools = poolsByName(pool("lan", "192.0.2.0/31"));
    const config = { generation: "modern", pools, peers: [] } as const;
    this.send({ kind: "config", outcome: { kind: "accepted", config, warnings: [] } });
    for (const [key, fields] of Object.entries(services)) this.watched(key, fields);
    this.send({ kind: "servicesListed" });
  }

  send(event: ReconcilerEvent): void {
    for (const command of this.machine.step(event, this.nowMs))
      if (command.kind === "writeStatus") this.writes.set(command.key, command.service);
  }

  watched(key: string, fields: ServiceFields): void {
    this.send({ kind: "service", key, service: this.#stored(loadBalancer(key, fields)) });
  }

  store(key: string): void {
    this.send({ kind: "written", key, service: this.#stored(this.#take(key)) });
  }

  /** Lets a write fail, and a second pass. */
  fail(key: string, status: number): void {
    this.#take(key);
    this.send({ kind: "writeFailed", key, error: "no", status });
    this.nowMs += 1000;
    this.send({ kind: "wake" });
  }

  /** The open writes, as `key address counter`. */
  open(): string[] {
    return [...this.writes].map(([key, service]) =>
      [key, shownIn(service) || "-", service.metadata.annotations?.[counter] ?? "-"].join(" "),
    );
  }

  #take(key: string): Service {
    const service = this.writes.get(key) ?? assert.fail(`no write of ${key}`);
    this.writes.delete(key);
    return service;
  }

  #stored(service: Service): Service {
    const resourceVersion = String(++this.#version);
    return { ...service, metadata: { ...service.metadata, resourceVersion } };
  }
}

describe("K8S-25: after a holder that did not release the Lease", () => {
  it("every waiting Service is changed before the first gets an address, which removes the counter", () => {
    const takeover = new Takeover({ "w/a": {}, "w/b": { annotations: { [counter]: "4" } } });
    assert.deepEqual(takeover.open(), ["w/a - 1", "w/b - 5"]);
    takeover.store("w/a");
    assert.deepEqual([takeover.open(), takeover.machine.isFenced], [["w/b - 5"], false]);
    takeover.store("w/b");
    assert.deepEqual(takeover.open(), ["w/a 192.0.2.0 -", "w/b 192.0.2.1 -"]);
    assert.equal(takeover.machine.isFenced, true);
  });

  it("a late write that arrives first keeps its address, however far the watch lags", () => {
    const takeover = new Takeover({ "w/a": {}, "w/b": {} });
    takeover.store("w/a");
    for (let tries = 0; tries < 7; tries++) takeover.fail("w/b", 409);
    assert.deepEqual(takeover.open(), ["w/b - 1"]);
    takeover.watched("w/b", at("192.0.2.0"));
    takeover.fail("w/b", 409);
    assert.ok(takeover.open().includes("w/a 192.0.2.1 -"), takeover.open().join());
  });

  it("a Service is changed if it could get another address, and no other", () => {
    const wish = { "metallb.io/loadBalancerIPs": "192.0.2.0" };
    const changed = (fields: ServiceFields): boolean =>
      new Takeover({ "w/a": fields }).open().some((text) => text.endsWith(" 1"));
    assert.equal(changed({ ...at("192.0.2.1"), annotations: wish }), true);
    assert.equal(changed({ ...at("192.0.2.1"), spec: dual("PreferDualStack") }), true);
    assert.equal(changed(at("198.51.100.1")), true);
    assert.equal(changed({ annotations: { [counter]: "no number" } }), true);
    assert.equal(changed({ ...at("192.0.2.0"), annotations: wish }), false);
    assert.equal(changed({ spec: { type: "ClusterIP" } }), false);
    assert.equal(changed({ spec: { loadBalancerClass: "example.com/other" } }), false);
  });

  it("a deleted Service holds nobody up", () => {
    const takeover = new Takeover({ "w/a": {}, "w/b": {} });
    takeover.store("w/a");
    takeover.send({ kind: "service", key: "w/b", service: undefined });
    takeover.fail("w/b", 404);
    assert.deepEqual(takeover.open(), ["w/a 192.0.2.0 -"]);
  });

  it("a Service whose writes a webhook refuses holds the others up for 5 s", () => {
    const takeover = new Takeover({ "w/a": {}, "w/b": {} });
    takeover.store("w/a");
    for (let tries = 0; tries < 4; tries++) takeover.fail("w/b", 500);
    assert.deepEqual(takeover.open(), ["w/b - 1"]);
    takeover.fail("w/b", 500);
    assert.ok(takeover.open().includes("w/a 192.0.2.0 -"), takeover.open().join());
  });

  it("none of it happens after a holder that did", () => {
    assert.deepEqual(new Takeover({ "w/a": {} }, false).open(), ["w/a 192.0.2.0 -"]);
  });
});
