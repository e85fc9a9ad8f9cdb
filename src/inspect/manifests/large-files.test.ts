/** Large input is read in pieces, and must give what small input gives. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Parser, stringify } from "yaml";
import { filesOf, kustomization, objectText, pool } from "../../../test/support/repository-files.ts";
import { fieldAt } from "../../base/index.ts";
import { largeInputBytes } from "./large-files.ts";
import type { ManifestFile } from "./manifest.ts";
import { readManifests } from "./read-manifests.ts";
import { readRepository } from "./repository/read-repository.ts";

const object = (apiVersion: string, kind: string, rest: object = {}, name = "a") => ({ apiVersion, kind, metadata: { name }, ...rest });
const own = object("metallb.io/v1beta1", "IPAddressPool", { spec: { addresses: ["10.0.0.0/24"] } });
const legacy = object("v1", "ConfigMap", { data: { config: "address-pools:\n- name: a\n" } });
const foreign = object("apps/v1", "Deployment", { spec: { a: ['"]}\\', "it's", "kind: Service\n#"] } });
const items = [foreign, own, legacy, foreign];
const list = { apiVersion: "v1", items, kind: "List" };
/** A comment makes any file large. */
const padding = `\n#${" ".repeat(largeInputBytes)}\n`;

function readingOf(file: Omit<ManifestFile, "name">) {
  const { manifests, ...rest } = readManifests([{ name: "a.yaml", ...file }]);
  const objects = manifests.map((manifest) => {
    const whole = manifest.whole?.() ?? manifest;
    const inside = whole.positionInside("data.config", { line: 2, column: 3 });
    return [whole.object, whole.positionOf("spec.addresses[0]"), inside];
  });
  return { objects, ...rest };
}

describe("large input", () => {
  const yamlList = stringify(list, { indentSeq: false, aliasDuplicateObjects: false });
  const forms = {
    documents: items.map((item) => stringify(item)).join("--- # next\n"),
    "a List in YAML": yamlList,
    "a List with line ends of Windows": yamlList.replaceAll("\n", "\r\n"),
    "a List with aliases": stringify({ ...list, items: [own, own] }),
    "a List in brackets": stringify(list, { collectionStyle: "flow", aliasDuplicateObjects: false }),
    "a List in JSON": JSON.stringify(list, null, 2),
    "a ServiceList": JSON.stringify({ apiVersion: "v1", kind: "ServiceList", items: [{ spec: {} }] }),
    "a stream of JSON": items.map((item) => JSON.stringify(item)).join(""),
    "JSON with a repeated key": JSON.stringify(own).replace('"spec"', '"spec":1,"spec"'),
    "objects without a separator": stringify(foreign) + stringify(own),
    "a List with a line that lost its indentation": yamlList.replace("  spec:", "spec:"),
    "a list in place of documents": stringify([own]),
    "an object without a kind": stringify({ ...own, kind: undefined }),
    "the document of a ConfigMap": "address-pools:\n- name: a\n",
    "no object": '[{"kind": "row"}]',
  };
  for (const [form, text] of Object.entries(forms)) {
    it(`REPO-13: has the objects, positions and findings of small input, with ${form}`, () => {
      const small = readingOf({ text, isFound: true });
      assert.deepEqual(readingOf({ text, isFound: true, isAmongMany: true }), small);
    });
  }

  const listOf = (...lines: string[]) => `apiVersion: v1\nkind: List\n${lines.join("\n")}\n`;
  const poolHead = "apiVersion: metallb.io/v1beta1, kind: IPAddressPool";
  const anchoring = (data: string) => `- apiVersion: v1\n  kind: Pod\n  spec: ${data}`;
  for (const [form, text] of Object.entries({
    "an item": stringify({ ...list, items: [own, foreign, own] }),
    "a foreign item, and again": listOf(
      "items:",
      anchoring("&a {addresses: [one]}"),
      `- {${poolHead}, spec: *a}`,
      anchoring("{b: &b [two], a: &a {addresses: *b}}"),
      anchoring("a text with &a"),
      `- {${poolHead}, spec: *a}`,
    ),
    "a field of the list, to merge": listOf("x: &a\n  spec: {addresses: [one]}", "items:", `- {<<: *a, ${poolHead}}`),
    "the data of a ConfigMap": listOf("items:", anchoring("&a {config: address-pools}"), "- {apiVersion: v1, kind: ConfigMap, data: *a}"),
  })) {
    it(`REPO-13: follows aliases in a List that is too large for one document, to ${form}`, () => {
      const small = readingOf({ text });
      assert.deepEqual(small.findings, []);
      const large = `${text}---\n#${" ".repeat(3000)}`;
      assert.deepEqual(readingOf({ text: large, heapBytes: 2 ** 20, isAmongMany: true }), small);
    });
  }

  it("REPO-14: refuses aliases between items that multiply or nest without measure, or name nothing", () => {
    const chain = (count: number, value: (alias: string) => string) =>
      Array.from({ length: count }, (_, at) => anchoring(`&a${at + 1} ${value(`*a${at}`)}`));
    for (const [lines, problem] of [
      [chain(40, (alias) => `[${alias}, ${alias}]`), /aliases repeat more than \d+ values, which is the limit/],
      [chain(40, (alias) => `[[[[[[[[${alias}]]]]]]]]`), /inside one another/],
      [[anchoring("&a0 [*a0]")], /inside its own anchor/],
      [[`- {${poolHead}, spec: *b}`, anchoring("&b 1")], /names no anchor/],
    ] as const) {
      const text = `${listOf("items:", anchoring("&a0 1"), ...lines)}---\n#${" ".repeat(9000)}`;
      const { findings } = readingOf({ text, heapBytes: 2 ** 22, isAmongMany: true });
      assert.match(findings[0]?.message ?? "", problem);
    }
  });

  it("REPO-13: reports an object that is indented into a foreign one", () => {
    const indented = (text: string, by: number) => text.replace(/^(?=.)/gm, " ".repeat(by));
    const service = object("v1", "Service");
    const block = "apiVersion: v1\nkind: ConfigMap\ndata:\n  a: |\n      text\n";
    const hidden = [stringify(own), stringify(service), `{${poolHead}, metadata: {}}\n`];
    for (const text of hidden.flatMap((text) => [
      listOf("items:", anchoring("\n    a: b"), `  - ${indented(text, 4).trimStart()}`),
      listOf("items:", anchoring("\n    name: b"), `    - ${indented(text, 6).trimStart()}`),
      stringify(foreign) + indented(`---\n${text}`, 2),
      block + indented(text, 4),
    ])) {
      const { findings } = readingOf({ text: text + padding });
      assert.equal(findings[0]?.severity, "error", text);
    }
  });

  it("REPO-13: parses none of other programs' objects, and no JSON as YAML", (context) => {
    const parse = context.mock.method(Parser.prototype, "parse");
    const dashboard = object("v1", "ConfigMap", { data: { a: "metallb_speaker_announced" } });
    const spec = {
      names: { kind: "IPAddressPool", plural: "a" },
      backendRefs: [{ kind: "Service", name: "a" }],
      example: `---\n${stringify(own)}`,
    };
    const referring = object("example.com/v1", "Route", { spec });
    const many = [referring, foreign, dashboard, object("apiextensions.k8s.io/v1", "CustomResourceDefinition")];
    const texts = [
      ...many.map((item) => stringify(item)),
      JSON.stringify({ ...list, items: [...many, own] }) + padding,
      "packages:\n  kind-of: {}\n",
    ];
    const files = texts.map((text) => ({ name: "a", text, isFound: true, isAmongMany: true }));
    const { manifests, passedOver } = readManifests(files);
    assert.deepEqual([manifests.length, passedOver.length, parse.mock.callCount()], [9, 1, 0]);
    assert.deepEqual(manifests.at(-1)?.object, own);
  });

  it("REPO-13: reads all of each object that a check or a conversion uses", () => {
    const running = (image: string) => ({ spec: { template: { spec: { containers: [{ image }] } } } });
    const used = [
      object("v1", "Servce"),
      object("metalb.io/v1beta1", "IPAddressPool"),
      object("v1beta1", "BGPPeer"),
      object("discovery.k8s.io/v1", "EndpointSlice"),
      object("cilium.io/v2", "CiliumLoadBalancerIPPool"),
      object("apps/v1", "Deployment", running("kube-vip-cloud-provider")),
      object("v1", "ConfigMap", { data: { "cidr-global": "10.0.0.0/24" } }),
      object("v1", "ConfigMap", {}, "bgpextras"),
      object("v1", "Secret"),
      object("external-secrets.io/v1", "ExternalSecret"),
      object("helm.toolkit.fluxcd.io/v2", "HelmRelease"),
    ];
    const text = JSON.stringify({ ...list, items: [...used, foreign] }) + padding;
    const abridged = readManifests([{ name: "a", text }]).manifests.filter(({ whole }) => whole);
    assert.deepEqual(abridged.map((manifest) => manifest.object), [object("apps/v1", "Deployment")]);
  });

  it("REPO-13: reports a fault in any part of a small file that has an object in use", () => {
    const text = `${stringify(own)}---\n${stringify(foreign)}b: [\n`;
    assert.equal(readingOf({ text, isFound: true, isAmongMany: true }).findings[0]?.severity, "error");
  });

  it("REPO-13: gives patches and replacements all of an object, and notes what is not read", () => {
    const target = "{select: {kind: IPAddressPool}, fieldPaths: [spec.addresses.0]}";
    const files = filesOf({
      "kustomization.yaml": kustomization(
        "resources: [pool.yaml, settings.yaml]",
        "patches: [{target: {labelSelector: a=b}, patch: '[{op: move, from: /data/old, path: /data/lan}]'}]",
        `replacements: [{source: {kind: ConfigMap, fieldPath: data.lan}, targets: [${target}]}]`,
      ),
      "pool.yaml": pool("192.0.2.0/24"),
      "settings.yaml": objectText("v1", "ConfigMap", "name: s, labels: {a: b}", "data: {old: 10.1.0.0/24}"),
    });
    const { clusters, findings, notes } = readRepository(files.map((file) => ({ ...file, isAmongMany: true })));
    const addresses = fieldAt(clusters[0]?.manifests[0]?.object, "spec", "addresses");
    assert.deepEqual([addresses, findings], [["10.1.0.0/24"], []]);
    assert.match(notes.join(), /only kinds and names were read .* in: settings\.yaml$/);
  });

  it("REPO-14: refuses a document, or a number of objects, that the memory cannot take", () => {
    const heapBytes = 2 ** 19;
    const messages = [
      stringify({ ...own, spec: { addresses: Array.from({ length: 200 }, () => "10.0.0.0/24") } }),
      JSON.stringify(own).repeat(33),
    ].map((text) => {
      const [finding] = readingOf({ text, heapBytes, isFound: true, isAmongMany: true }).findings;
      return `${finding?.severity}: ${finding?.message}; ${finding?.fix}`;
    });
    assert.match(messages[0]!, /^error: not read: a document has 3\.6 KiB, and the limit is 1 KiB; .*--max-old/);
    assert.match(messages[1]!, /^error: not read: the file has more than 32 objects, .*--max-old/);
  });
});
