import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { findPlace } from "./find-namespace.ts";

describe("the namespace of MetalLB", () => {
  const directory = mkdtempSync(join(tmpdir(), "metallb-namespace-"));
  const kubeconfig = join(directory, "config");
  /** By resource: the namespaces of its objects. All other lists are forbidden. */
  let stored: Record<string, readonly string[]> = {};
  const server = createServer(({ url = "" }, response) => {
    const found = stored[/(\w+)(?:\?|$)/.exec(url)?.[1] ?? ""];
    response.statusCode = found === undefined ? 403 : 200;
    response.end(
      JSON.stringify({
        items: found?.map((namespace) => ({ metadata: { name: "a", namespace } })),
      }),
    );
  });
  before(async () => {
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    const cluster = { server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    const contexts = [{ name: "lab", context: { cluster: "lab" } }];
    writeFileSync(kubeconfig, JSON.stringify({ contexts, clusters: [{ name: "lab", cluster }] }));
  });
  after(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  const find = async (objects: typeof stored, namespace?: string): Promise<string> => {
    stored = objects;
    return (await findPlace({ kubeconfig, context: "lab", namespace }, {})).namespace;
  };

  it("ST-62: is the given one, else that of the speakers, else that of the pools", async () => {
    assert.equal(await find({ daemonsets: ["lb"] }, "given"), "given");
    assert.equal(await find({ daemonsets: ["lb"], ipaddresspools: ["default"] }), "lb");
    assert.equal(await find({ daemonsets: [], pods: ["lb", "lb"] }), "lb");
    assert.equal(await find({ ipaddresspools: ["networking"] }), "networking");
  });

  it("ST-62: is metallb-system without permissions and among several, and otherwise the user's choice", async () => {
    assert.equal(await find({}), "metallb-system");
    assert.equal(await find({ daemonsets: ["lb", "metallb-system"] }), "metallb-system");
    await assert.rejects(find({ daemonsets: ["b", "a"] }), /namespaces a, b: name one with/);
  });
});
