/** These tests have a file of their own, because the cleanup of other tests' clusters would disturb the timers. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { KubeApiError } from "../../platform/kube/index.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { seen } from "../../../test/support/wire-conditions.ts";
import type { WireCondition } from "../../announce/wire-checks/index.ts";
import { ConditionWriter, type ConditionWriterOptions } from "./condition-writer.ts";
import { portChecksOff } from "./wire-conditions.ts";

describe("condition writer while the API server does not answer", () => {
  const about = { serviceNamespace: "shop", serviceName: "web", node: "n1" };
  const conditions = [{ ...seen("True", "of an earlier life"), type: "Conflict" as const }];
  const object = { metadata: { name: "l2-x" }, status: { ...about, conditions } };

  /** `steps` of 100 ms each. */
  type Run = (steps: number) => Promise<void>;
  async function withOutage(
    context: TestContext,
    failure: { current: Error | undefined },
    test: (writer: ConditionWriter, requests: string[], run: Run) => Promise<void>,
  ): Promise<void> {
    let nowMs = 1000;
    context.mock.timers.enable({ apis: ["setTimeout"] });
    context.mock.method(performance, "now", () => nowMs);
    const requests: string[] = [];
    const answer = (request: string, value: object): Promise<never> => {
      requests.push(request);
      if (failure.current !== undefined) return Promise.reject(failure.current);
      return Promise.resolve(value as never);
    };
    const fake = {
      list: () => answer("list", { items: [object] }),
      pages: onePage,
      patch: (_: unknown, __: unknown, patch: { status: { conditions: object[] } }) =>
        answer(`patch ${JSON.stringify(patch.status.conditions)}`, { status: patch.status }),
    };
    const options = { logger: silentLogger, namespace: "metallb-system" };
    const writer = new ConditionWriter({ ...options, client: fake });
    await test(writer, requests, async (steps) => {
      for (let step = 0; step < steps; step++) {
        nowMs += 100;
        context.mock.timers.tick(100);
        await new Promise((resolve) => setImmediate(resolve));
      }
    });
    writer.stop();
  }
  const unreachable = KubeApiError.unreachable(
    "https://api",
    "the test",
    new Error("ECONNREFUSED"),
  );

  for (const [name, error] of [
    ["not reachable", unreachable],
    ["out of order", KubeApiError.refused("GET /x", 503, "")],
  ] as const) {
    it(`${name}: a condition is written after an outage of two minutes, with few tries meanwhile`, async (context) => {
      const failure: { current: Error | undefined } = { current: error };
      await withOutage(context, failure, async (writer, requests, run) => {
        writer.set("shop/web", "n1", seen("True"));
        await run(1200);
        assert.ok(requests.length < 15, String(requests.length));
        failure.current = undefined;
        await run(301);
        assert.match(requests.at(-1) ?? "", /^patch .*"type":"Seen"/);
      });
    });
  }

  it("gives up a refused write after sixteen tries, minutes later", async (context) => {
    const failure = { current: KubeApiError.refused("GET /x", 403, "") };
    await withOutage(context, failure, async (writer, requests, run) => {
      writer.set("shop/web", "n1", seen("True"));
      await run(9000);
      assert.equal(requests.length, 16);
    });
  });

  it("clears a conflict from before the restart once the outage is over", async (context) => {
    const failure: { current: Error | undefined } = { current: unreachable };
    await withOutage(context, failure, async (writer, requests, run) => {
      writer.readEarlier("n1");
      await run(1200);
      failure.current = undefined;
      await run(305);
      assert.match(requests.at(-1) ?? "", /^patch .*"status":"False"/);
    });
  });
});

interface Existing {
  readonly service: string;
  readonly node: string;
  /** Conditions from before the start. */
  readonly conditions?: readonly WireCondition[];
  /** When its owner writes it, in milliseconds of the test; default: before the test. */
  readonly fromMs?: number;
}

/** An API server that has these objects, and a writer, on a clock that only the test moves. */
class PacedServer {
  readonly lists: number[] = [];
  readonly written: { readonly service: string; readonly types: string; readonly atMs: number }[] =
    [];
  readonly writer: ConditionWriter;
  nowMs = 1000;
  listMs = 0;
  patchMs = 0;
  failure: Error | undefined;
  readonly #context: TestContext;
  readonly #objects: readonly Existing[];

  constructor(context: TestContext, objects: readonly Existing[]) {
    this.#context = context;
    this.#objects = objects;
    context.mock.timers.enable({ apis: ["setTimeout"] });
    context.mock.method(performance, "now", () => this.nowMs);
    const client = {
      list: (_: unknown, { labelSelector = "" } = {}) => this.#list(labelSelector),
      pages: onePage,
      patch: (_: unknown, name: string, patch: { status: { conditions: { type: string }[] } }) =>
        this.#patch(name, patch),
    } as unknown as ConditionWriterOptions["client"];
    const options = { client, logger: silentLogger, namespace: "metallb-system" };
    this.writer = new ConditionWriter(options);
  }

  async run(ms: number): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 100;
      this.#context.mock.timers.tick(100);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  writesOf(service: string): string[] {
    return this.written.filter((write) => write.service === service).map(({ types }) => types);
  }

  #list(selector: string): Promise<object> {
    this.nowMs += this.listMs;
    const isAmong = (label: string, text = ""): boolean => {
      const list = new RegExp(`/service-${label} in \\(([^)]*)\\)`).exec(selector)?.[1];
      return list === undefined || list.split(",").includes(text);
    };
    const found = this.#objects.filter(({ service, fromMs = 0 }) => {
      const [namespace, name] = service.split("/");
      return fromMs <= this.nowMs && isAmong("name", name) && isAmong("namespace", namespace);
    });
    this.lists.push(found.length);
    const items = found.map(({ service, node, conditions }) => {
      const [serviceNamespace, serviceName] = service.split("/");
      const status = { serviceNamespace, serviceName, node, ...(conditions && { conditions }) };
      return { metadata: { name: `${service} ${node}` }, status };
    });
    return Promise.resolve({ items, resourceVersion: "1" });
  }

  #patch(
    name: string,
    { status }: { status: { conditions: { type: string }[] } },
  ): Promise<object> {
    this.nowMs += this.patchMs;
    const types = status.conditions.map(({ type }) => type).join();
    this.written.push({ service: name, types, atMs: this.nowMs });
    return this.failure === undefined ? Promise.resolve({ status }) : Promise.reject(this.failure);
  }
}

const many = (count: number, nodes = 1): Existing[] =>
  Array.from({ length: count }, (_, at) => ({ service: `shop/web-${at}`, node: `n${at % nodes}` }));
const calm: WireCondition = { ...seen("True"), status: "Unknown" };
const announced: WireCondition = { ...seen("True"), type: "Announced" };
const conflict: WireCondition = { ...seen("True"), type: "Conflict" };

describe("condition writer with thousands of Services", () => {
  it("reads fifty objects at a time, of any owner, and writes problems first", async (context) => {
    const objects = many(2000, 14);
    const server = new PacedServer(context, objects);
    for (const { service, node } of objects) server.writer.set(service, node, calm);
    await server.run(20_000);
    assert.ok(server.written.length < 400, String(server.written.length));
    server.writer.set("shop/web-1999", "n11", conflict);
    await server.run(1000);
    assert.deepEqual(server.writesOf("shop/web-1999 n11"), ["Seen,Conflict"]);
    await server.run(300_000);
    assert.equal(new Set(server.written.map(({ service }) => service)).size, 2000);
    assert.ok(server.lists.length < 60, String(server.lists.length));
  });

  it("gathers changes also if the API server is slow, or if they arrive one by one", async (context) => {
    const objects = many(600);
    const server = new PacedServer(context, objects);
    server.listMs = 150;
    for (const { service, node } of objects.slice(0, 500)) server.writer.set(service, node, calm);
    for (const { service, node } of objects.slice(500)) {
      server.writer.set(service, node, calm);
      await server.run(300);
    }
    await server.run(60_000);
    assert.equal(server.written.length, 600);
    assert.ok(server.lists.length < 40, String(server.lists.length));
  });

  it("writes two conditions that change together in one request", async (context) => {
    const server = new PacedServer(context, many(1));
    server.writer.set("shop/web-0", "n0", announced);
    server.writer.set("shop/web-0", "n0", calm);
    await server.run(1000);
    assert.deepEqual(server.writesOf("shop/web-0 n0"), ["Announced,Seen"]);
    assert.equal(server.lists.length, 1);
  });

  it("writes that ports are not checked only in place of an earlier result", async (context) => {
    const refused: WireCondition = { ...portChecksOff, status: "False", reason: "Refused" };
    const objects = [
      { service: "shop/stale", node: "n1", conditions: [calm, refused] },
      { service: "shop/replaced", node: "n1", conditions: [calm, portChecksOff] },
      { service: "shop/never", node: "n1", conditions: [calm] },
    ];
    const server = new PacedServer(context, objects);
    for (const { service, node } of objects) {
      for (const condition of [calm, portChecksOff])
        server.writer.set(service, node, condition, "initial");
    }
    await server.run(600_000);
    assert.deepEqual(
      server.written.map(({ service }) => service),
      ["shop/stale n1"],
    );
  });

  it("writes a problem also if the owner's object is created minutes later", async (context) => {
    const server = new PacedServer(context, [{ service: "shop/web", node: "n1", fromMs: 100_000 }]);
    server.writer.set("shop/web", "n1", announced);
    server.writer.set("shop/web", "n1", seen("False"));
    await server.run(200_000);
    assert.deepEqual(server.writesOf("shop/web n1"), ["Announced,Seen"]);
  });

  it("a new owner does not inherit the pauses of the previous one", async (context) => {
    const server = new PacedServer(context, [{ service: "shop/web", node: "n2", fromMs: 103_000 }]);
    server.writer.set("shop/web", "n1", calm);
    await server.run(100_000);
    server.writer.forget("shop/web");
    server.writer.set("shop/web", "n2", calm);
    await server.run(10_000);
    assert.deepEqual(server.writesOf("shop/web n2"), ["Seen"]);
  });

  it("neither reads nor writes Services of the same name in other namespaces", async (context) => {
    const tenants = Array.from({ length: 100 }, (_, at) => `tenant-${at}/gateway`);
    const server = new PacedServer(
      context,
      tenants.map((service) => ({ service, node: "n1" })),
    );
    server.writer.set("tenant-7/gateway", "n1", calm);
    await server.run(1000);
    assert.deepEqual([server.lists, server.written.length], [[1], 1]);
  });

  it("an outage, or the end of the program, ends the current batch", async (context) => {
    const objects = many(50);
    const server = new PacedServer(context, objects);
    server.failure = KubeApiError.refused("PATCH /x", 503, "");
    for (const { service, node } of objects) server.writer.set(service, node, calm);
    await server.run(10_000);
    assert.ok(server.written.length < 10, String(server.written.length));
    server.failure = undefined;
    await server.run(40_000);
    const before = new Set(server.written.map(({ service }) => service)).size;
    assert.equal(before, 50);
    for (const { service, node } of objects) server.writer.set(service, node, conflict);
    const count = server.written.length;
    context.mock.timers.tick(100);
    server.writer.stop();
    await server.run(10_000);
    assert.ok(server.written.length <= count + 1);
  });

  it("writes a problem between two writes of a slow batch", async (context) => {
    const objects = many(51);
    const server = new PacedServer(context, objects);
    server.patchMs = 200;
    for (const { service, node } of objects.slice(0, 50)) server.writer.set(service, node, calm);
    context.mock.timers.tick(100);
    const startMs = server.nowMs;
    server.writer.set("shop/web-50", "n0", conflict);
    await server.run(30_000);
    const reported = server.written.find(({ service }) => service === "shop/web-50 n0");
    assert.ok((reported?.atMs ?? Infinity) - startMs < 1000, String(reported?.atMs));
    assert.equal(server.written.length, 51);
  });

  it("writes a hundred initial conditions at once, then eight a second; changes do not wait for them", async (context) => {
    const objects = many(2001, 3);
    const server = new PacedServer(context, objects);
    for (const { service, node } of objects.slice(0, 2000)) {
      server.writer.set(service, node, announced, "initial");
      server.writer.set(service, node, calm, "initial");
    }
    await server.run(75_000);
    const { length } = server.written;
    assert.ok(length >= 650 && length <= 750, String(length));
    assert.ok(server.lists.length <= 20, String(server.lists.length));
    server.writer.set("shop/web-2000", "n2", calm);
    server.writer.set("shop/web-1999", "n1", calm);
    await server.run(1000);
    assert.deepEqual(server.writesOf("shop/web-2000 n2"), ["Seen"]);
    assert.deepEqual(server.writesOf("shop/web-1999 n1"), ["Announced,Seen"]);
  });

  it("clears problems from another speaker or an earlier run before it writes other initial conditions", async (context) => {
    const objects = many(2000);
    const reported = { ...objects[1999]!, conditions: [seen("False")] };
    const server = new PacedServer(context, [...objects.slice(0, 1999), reported]);
    for (const { service, node } of objects.slice(0, 1999)) {
      server.writer.set(service, node, calm, "initial");
    }
    await server.run(10_000);
    server.writer.readEarlier("n9");
    await server.run(100);
    server.writer.set(reported.service, reported.node, seen("True"), "initial");
    await server.run(1000);
    assert.deepEqual(server.writesOf(`${reported.service} n0`), ["Seen"]);
  });

  it("clears an earlier problem also if the new condition is already queued as initial", async (context) => {
    const objects = many(2000);
    const reported = { ...objects[1999]!, conditions: [seen("False")] };
    const server = new PacedServer(context, [...objects.slice(0, 1999), reported]);
    for (const { service, node } of objects) server.writer.set(service, node, calm, "initial");
    await server.run(10_000);
    assert.deepEqual(server.writesOf(`${reported.service} n0`), []);
    server.writer.readEarlier("n9");
    await server.run(100);
    await server.run(1000);
    assert.deepEqual(server.writesOf(`${reported.service} n0`), ["Seen"]);
  });
});

/** `KubeClient.pages` for a client whose lists have one page. */
async function* onePage<T>(this: { list(): Promise<{ items: T[] }> }): AsyncGenerator<T[], void> {
  yield (await this.list()).items;
}
