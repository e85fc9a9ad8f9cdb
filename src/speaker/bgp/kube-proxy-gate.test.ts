/** A small HTTP server stands in for the health port of kube-proxy. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { eventually } from "../../../test/support/eventually.ts";
import { behindKubeProxy } from "./kube-proxy-gate.ts";

const from = (pool: string) => ({ ips: [], pool, protocol: "bgp", payload: new Map() });

async function open(context: TestContext, maxMs = 600_000) {
  const proxy = { status: 503, requests: 0 };
  const server = createServer((_, reply) => {
    proxy.requests++;
    reply.writeHead(proxy.status).end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const sent: string[] = [];
  const gate = behindKubeProxy(
    {
      announce: (service, { pool }) => sent.push(`${service} ${pool}`),
      withdraw: () => undefined,
    },
    {
      nodeName: "n1",
      healthPortOf: (service) => (service === "cluster" ? undefined : port),
      maxMs,
    },
  );
  context.after(() => {
    gate.close?.();
    server.close();
  });
  return { proxy, gate, sent };
}

describe("BGP-89: the first route to a Service with the policy Local", () => {
  it("waits for kube-proxy, and is sent in its last form unless it was withdrawn", async (context) => {
    const { proxy, gate, sent } = await open(context);
    gate.on?.({ kind: "passed-all" });
    for (const service of ["gone", "local", "cluster"]) gate.announce(service, from("a"));
    gate.announce("local", from("b"));
    gate.withdraw("gone");
    await eventually(() => assert.ok(proxy.requests > 3));
    assert.deepEqual(sent, ["cluster a"]);
    proxy.status = 200;
    await eventually(() => assert.deepEqual(sent, ["cluster a", "local b"]));
  });

  it("is sent in the end without kube-proxy", async (context) => {
    const { gate, sent } = await open(context, 100);
    gate.on?.({ kind: "passed-all" });
    gate.announce("local", from("a"));
    await eventually(() => assert.deepEqual(sent, ["local a"]));
  });

  it("does not wait at the start of the speaker, and neither do its changes", async (context) => {
    const { gate, sent } = await open(context);
    gate.announce("local", from("a"));
    gate.on?.({ kind: "passed-all" });
    gate.announce("local", from("b"));
    assert.deepEqual(sent, ["local a", "local b"]);
  });
});

describe("the gate before BGP", () => {
  it("passes every change on to the edge, also those that it reads itself", () => {
    const seen: unknown[] = [];
    const gate = behindKubeProxy(
      { announce: () => {}, withdraw: () => {}, on: (change) => seen.push(change) },
      { nodeName: "n1", healthPortOf: () => undefined },
    );
    const changes = [
      { kind: "passed-all" },
      { kind: "node", name: "n1", node: undefined },
      { kind: "ready" },
    ] as const;
    for (const change of changes) gate.on?.(change);
    assert.deepEqual(seen, changes);
  });
});
