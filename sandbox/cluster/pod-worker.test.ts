import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { type NodeContext, PodWorker } from "./pod-worker.ts";

it(
  "repeats the status and the deletion of a pod after a lost request",
  { timeout: 30_000 },
  async (t) => {
    const podsDirectory = mkdtempSync(join(tmpdir(), "pod-worker-"));
    t.after(() => rmSync(podsDirectory, { recursive: true }));
    t.mock.method(console, "error", () => {});
    const requests: string[] = [];
    const losingFirst = (verb: string) => async () => {
      const isFirst = !requests.includes(verb);
      requests.push(verb);
      if (isFirst) throw new Error("no answer");
    };
    const client = { patch: losingFirst("patch"), delete: losingFirst("delete") };
    const metadata = { name: "web", namespace: "shop", uid: "1" };
    const pod = { metadata, spec: { hostNetwork: true, containers: [] } };
    await new PodWorker(pod, { client, podsDirectory } as unknown as NodeContext).end();
    assert.deepEqual(requests, ["patch", "patch", "delete", "delete"]);
  },
);
