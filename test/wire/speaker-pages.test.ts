/** Who gets the pages of a speaker with `--config`, in a network of this process alone. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { before, describe, it, type TestContext } from "node:test";
import { createLogger, modernFlags, parseGoFlags } from "../../src/platform/process/index.ts";
import type { KubeClient } from "../../src/platform/kube/index.ts";
import { Metrics } from "../../src/platform/metrics/index.ts";
import { enterPrivateNetwork, whyNoNamespaces } from "../support/index.ts";
import { openHttpServers } from "../../src/daemon/index.ts";

const [node, otherHost, port] = ["192.0.2.1", "192.0.2.2", 7472];
const paths = ["/members", "/status", "/wire", "/node"];

/** The status of each page. */
function statuses(host: string, localAddress: string): Promise<(number | undefined)[]> {
  const asked = paths.map(async (path) => {
    const request = get({ host, port, path, localAddress, agent: false });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response.resume().statusCode;
  });
  return Promise.all(asked);
}

async function open(context: TestContext, isRemote: boolean): Promise<void> {
  const parsed = parseGoFlags("test", modernFlags, [], {});
  assert.ok(parsed.ok);
  const pages = await openHttpServers({
    processInterface: "legacy",
    flags: { ...parsed.values, port, "remote-pages": isRemote },
    metrics: new Metrics(),
    client: {} as KubeClient,
    logger: createLogger({ form: "modern", write: () => {} }),
    metricsHost: node,
    endpoints: Object.fromEntries(paths.map((path) => [path, () => ({})])),
  });
  context.after(() => pages.close());
}

describe(
  "the pages of a speaker with --config",
  { skip: whyNoNamespaces(), timeout: 60_000 },
  () => {
    before(() => {
      enterPrivateNetwork();
      for (const address of [node, otherHost]) {
        execFileSync("ip", ["address", "add", address, "dev", "lo"]);
      }
    });

    it("ST-60, ST-61: are on the node's address and on loopback, and other hosts are refused", async (context) => {
      await open(context, false);
      assert.deepEqual(await statuses(node, node), [200, 200, 200, 200]);
      assert.deepEqual(await statuses("127.0.0.1", "127.0.0.1"), [200, 200, 200, 200]);
      assert.deepEqual(await statuses(node, otherHost), [403, 403, 403, 403]);
    });

    it("ST-61: --remote-pages opens three of them to other hosts", async (context) => {
      await open(context, true);
      assert.deepEqual(await statuses(node, otherHost), [200, 200, 200, 403]);
    });
  },
);
