import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { InMemoryClient } from "../../../test/support/in-memory-client.ts";
import { turns } from "../../../test/support/virtual-time.ts";
import { silentLogger } from "../../platform/process/index.ts";
import { SliceWatch } from "./slice-watch.ts";

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at);

async function watching(context: TestContext, ...first: string[]) {
  const client = new InMemoryClient();
  const names = new Set(first);
  const changes: string[] = [];
  const watch = new SliceWatch({
    client,
    logger: silentLogger,
    wanted: () => new Set(names),
    onChange: (key, slice) => void changes.push(`${slice ? "+" : "-"}${key.replace("shop/", "")}`),
    onSettled() {},
  });
  context.after(() => watch.stop());
  watch.start();
  await turns();
  client.takeRequests();
  return {
    client,
    put: (name: string) => {
      const labels = { "kubernetes.io/service-name": name };
      client.put("endpointslices", { metadata: { name, namespace: "shop", labels } });
    },
    add: async (...more: string[]) => {
      for (const name of more) if (names.add(name)) watch.add(name);
      await turns();
    },
    take: () => turns().then(() => changes.splice(0)),
    listed: () => client.takeRequests().map((request) => /\((.*)\)/.exec(request)?.[1] ?? "all"),
  };
}

describe("K8S-27: the watch of slices", () => {
  it("gets nothing of a Service until it is wanted, and then what it has already", async (context) => {
    const { put, add, take, listed } = await watching(context, "web");
    ["web", "db"].forEach(put);
    assert.deepEqual(await take(), ["+web"]);
    await add("db", "web");
    put("db");
    assert.deepEqual([await take(), listed()], [["+db", "+db"], ["db"]]);
  });

  it("makes one list for the names that come during another", async (context) => {
    const { add, listed } = await watching(context, "web");
    await add("a", "b", "c");
    assert.deepEqual(listed(), ["a", "b,c"]);
  });

  it("merges the later watches at eight, and reports only what changed meanwhile", async (context) => {
    const { client, put, add, take, listed } = await watching(context, ...numbered("first", 10));
    ["first0", "s0", "s1", "s2"].forEach(put);
    for (const name of numbered("s", 7)) await add(name);
    await take();
    client.setLagging(true);
    client.remove("endpointslices", "s1");
    put("s2");
    await add("s7");
    assert.deepEqual(
      [await take(), listed().at(-1), client.watched.length],
      [["+s2", "-s1"], numbered("s", 8).join(), 2],
    );
  });

  it("takes all slices for more than 1,000 names", async (context) => {
    const { client, add, listed } = await watching(context, ...numbered("s", 1000));
    await add("a");
    await add("b");
    assert.deepEqual([listed(), client.watched.length], [["all"], 1]);
  });

  it("selects by itself if the request is refused as too long", async (context) => {
    const { client, put, add, take } = await watching(context, "web");
    client.intercept = (request) => (request.includes("(") ? 414 : undefined);
    await add("db");
    ["web", "db", "other"].forEach(put);
    assert.deepEqual((await take()).sort(), ["+db", "+web"]);
  });
});
