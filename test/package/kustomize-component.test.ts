/** manifests/layer2-kernel with real kustomize. Debian 12's kubectl is too old for components, so this takes the built one. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { parseAllDocuments } from "yaml";
import { realkubeBinaries } from "../../tools/realkube/index.ts";

const built = await realkubeBinaries({ components: ["kubectl"] });
const skip = !built.ok && built.reason;

it(
  "L2-163: the patch for answering in the kernel is a component of kustomize",
  { skip },
  (context) => {
    assert.ok(built.ok);
    const place = mkdtempSync(join(tmpdir(), "kustomize-"));
    context.after(() => rmSync(place, { recursive: true }));
    cpSync(join(import.meta.dirname, "../../manifests"), join(place, "manifests"), {
      recursive: true,
    });
    const kustomization = `resources: [manifests/metallb-native.yaml]\ncomponents: [manifests/layer2-kernel]\n`;
    writeFileSync(join(place, "kustomization.yaml"), kustomization);
    const text = execFileSync(join(built.dir, "kubectl"), ["kustomize", place], {
      encoding: "utf8",
    });
    const speaker = parseAllDocuments(text)
      .map((document) => document.toJS())
      .find(({ kind, metadata }) => kind === "DaemonSet" && metadata.name === "speaker");
    const [{ args, securityContext }] = speaker.spec.template.spec.containers;
    assert.equal(args.at(-1), "--layer2-responder=auto");
    assert.deepEqual(securityContext.capabilities.add, ["BPF", "NET_ADMIN", "NET_RAW"]);
  },
);
