import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { InMemoryClient } from "../../../test/support/in-memory-client.ts";
import { apiRefusal } from "../../../test/support/rig-api.ts";
import { turns } from "../../../test/support/virtual-time.ts";
import { resourceOf } from "../../model/kube/index.ts";
import { currentNodes } from "../../setup/install/rollout/read-rollout.ts";
import { carryOut, shellOf } from "./shell.ts";

function clusterOf(count: number) {
  const client = new InMemoryClient();
  for (let at = 0; at < count; at++) client.put("nodes", { metadata: { name: `n${at}` } });
  const output = { out() {}, err() {}, hasColours: false };
  const shell = shellOf(client, { flags: {} as never, env: {}, output });
  /** The number of nodes that a wait sees, and of the lists that it has made. */
  const look = async () => {
    await turns();
    const { length } = await carryOut(currentNodes(), shell);
    return [length, client.takeRequests("list").length];
  };
  return { client, shell, look };
}

/** Each watch does the next of these, and those after them are real. */
function watchesThat(context: TestContext, client: InMemoryClient, ...ends: (() => unknown[])[]) {
  const watch = context.mock.method(client, "watch");
  for (const [at, end] of ends.entries()) {
    watch.mock.mockImplementationOnce(async function* (_ref, { onOpen }) {
      onOpen?.();
      yield* (await Promise.resolve().then(end)) as never[];
    }, at);
  }
  return watch.mock;
}

describe("SETUP-20: what a wait reads again and again", () => {
  it("is listed each time in a small cluster", async () => {
    const { client, look } = clusterOf(99);
    assert.deepEqual([await look(), await look(), client.watched], [[99, 1], [99, 1], []]);
  });

  it("is listed once in a large one, and shows the changes of others", async () => {
    const { client, look } = clusterOf(100);
    assert.deepEqual(await look(), [100, 1]);
    client.put("nodes", { metadata: { name: "new" } });
    assert.deepEqual(await look(), [101, 0]);
    for (const name of ["n0", "n1"]) client.remove("nodes", name);
    assert.deepEqual(await look(), [99, 0]);
  });

  it("shows the command's own write though the watch is late", async () => {
    const { client, shell, look } = clusterOf(101);
    await look();
    client.setLagging(true);
    await shell.create(resourceOf("Pod", "shop"), { metadata: { name: "web" } });
    assert.deepEqual(await look(), [101, 0]);
    await shell.delete(resourceOf("Node"), "n0");
    assert.deepEqual([await look(), client.watched], [[100, 1], ["nodes"]]);
  });

  for (const [how, end, watches] of [
    ["has ended unread", () => [], 2],
    ["has lost its version", () => [{ type: "ERROR", object: { code: 410 } }], 2],
    ["has failed", () => assert.fail(apiRefusal(500)), 2],
    ["is forbidden", () => assert.fail(apiRefusal(403)), 1],
  ] as [string, () => unknown[], number][]) {
    it(`is listed again if the watch ${how}`, async (context) => {
      const { client, look } = clusterOf(100);
      const watch = watchesThat(context, client, end);
      await look();
      client.put("nodes", { metadata: { name: "new" } });
      assert.deepEqual([await look(), watch.callCount()], [[101, 1], watches]);
    });
  }
});
