/** The patches that give speakers more capabilities: manifests/layer2-kernel and manifests/net-admin. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { jsonPatch } from "../sandbox/apiserver/json-patch.ts";
import { speakerCommand } from "../src/speaker/main.ts";

const directory = join(import.meta.dirname, "../manifests");

// oxlint-disable-next-line typescript/no-explicit-any -- YAML documents of any shape
type Yaml = any;

function speakerIn(text: string): Yaml {
  const objects = parseAllDocuments(text).map((document) => document.toJS());
  return objects.find(({ kind, metadata }) => kind === "DaemonSet" && metadata.name === "speaker");
}

describe("the patch for answering in the kernel", () => {
  const patch = parse(readFileSync(join(directory, "layer2-kernel/speaker.yaml"), "utf8"));

  for (const manifest of ["metallb-native.yaml", "metallb.yaml"]) {
    it(`L2-163: gives the speaker of ${manifest} its permissions and its flag, and changes nothing else`, () => {
      const before = speakerIn(readFileSync(join(directory, manifest), "utf8"));
      const after = jsonPatch(structuredClone(before), patch) as Yaml;
      const [container] = after.spec.template.spec.containers;
      const { drop, add } = container.securityContext.capabilities;
      assert.deepEqual([drop, add], [["ALL"], ["BPF", "NET_ADMIN", "NET_RAW"]]);
      const flags = speakerCommand.parse([...container.args, "--node-name=n1"], {});
      assert.ok(flags.ok && flags.given.has("layer2-responder"));
      assert.equal(speakerCommand.check(flags.values, {}), undefined);
      const [plain] = before.spec.template.spec.containers;
      container.securityContext.capabilities.add = plain.securityContext.capabilities.add;
      container.args.pop();
      assert.deepEqual(after, before);
    });
  }
});

describe("the patch for rules of nftables", () => {
  const patch = parse(readFileSync(join(directory, "net-admin/speaker.yaml"), "utf8"));

  for (const manifest of ["metallb-native.yaml", "metallb-frr.yaml"]) {
    it(`adds NET_ADMIN to the speaker of ${manifest}`, () => {
      const after = jsonPatch(
        speakerIn(readFileSync(join(directory, manifest), "utf8")),
        patch,
      ) as Yaml;
      const [{ securityContext }] = after.spec.template.spec.containers;
      assert.deepEqual(securityContext.capabilities.add, ["NET_RAW", "NET_ADMIN"]);
    });
  }
});
