import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { eventually } from "../../../test/support/eventually.ts";
import { startMetallbCluster } from "../../../test/support/index.ts";
import { createLogger } from "../../platform/process/index.ts";
import { KubeClient } from "../../platform/kube/index.ts";
import { GossipSecrets } from "./gossip-secrets.ts";

describe("the secrets of gossip in a cluster", { timeout: 120_000 }, () => {
  it("ML-190: a speaker has the new key of its Secret, by its own permissions, while the file has the former one", async (context) => {
    const [former, next] = ["the former secret of the ring", "the next secret of the ring"];
    const namespace = "metallb-system";
    const cluster = await startMetallbCluster();
    const clientOf = (who: "speaker" | "controller"): KubeClient =>
      new KubeClient({ server: cluster.url, origin: "the test", token: () => cluster.tokens[who] });
    const [speaker, writer] = [clientOf("speaker"), clientOf("controller")];
    const directory = mkdtempSync(join(tmpdir(), "gossip-secrets-"));
    writeFileSync(join(directory, "secretkey"), former);
    const secrets = new GossipSecrets({
      flags: {
        "ml-secret-key": "",
        "ml-extra-key": "",
        "ml-secret-key-path": directory,
        "ml-bindaddr": "",
      },
      isModern: true,
      logger: createLogger({ form: "modern", write: () => {} }),
    });
    context.after(async () => {
      secrets.stop();
      await Promise.all([speaker.close(), writer.close()]);
      await cluster.close();
      rmSync(directory, { recursive: true });
    });
    const spec = {
      containers: [{ volumeMounts: [{ name: "key", mountPath: directory }] }],
      volumes: [{ name: "key", secret: { secretName: "ring" } }],
    };
    const pod = { metadata: { name: "speaker" }, spec };
    secrets.follow(speaker, namespace, pod);
    for (const [name, text] of [
      ["another", "the key of another Secret"],
      ["ring", next],
    ] as const) {
      const secret = {
        metadata: { name },
        data: { secretkey: Buffer.from(text).toString("base64") },
      };
      await writer.create({ group: "", version: "v1", plural: "secrets", namespace }, secret);
    }
    await eventually(() => assert.deepEqual(secrets.accepted, [next, former]));
  });
});
