/** manifests/metallb-frr.yaml: what an FRR in the speaker's pod adds to metallb-native.yaml, by the tables of install.md. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { parseAllDocuments } from "yaml";

// oxlint-disable-next-line typescript/no-explicit-any -- a YAML document of any shape
type Manifest = any;

function load(name: string): Manifest[] {
  const text = readFileSync(join(import.meta.dirname, "../manifests", name), "utf8");
  return parseAllDocuments(text).map((document) => document.toJS());
}

const objects = load("metallb-frr.yaml");
const find = (kind: string, name: string): Manifest =>
  objects.find((object) => object.kind === kind && object.metadata.name === name);
const podOf = (kind: string, name: string): Manifest => find(kind, name).spec.template.spec;
const names = (entries: Manifest[]): string[] => entries.map(({ name }) => name);

describe("the manifest with an FRR in the speaker's pod", () => {
  it("INS-2: adds containers by MetalLB's names, and what they share", () => {
    const { containers, initContainers, volumes, shareProcessNamespace } = podOf(
      "DaemonSet",
      "speaker",
    );
    assert.deepEqual(names(containers), ["speaker", "frr", "reloader", "frr-metrics"]);
    assert.deepEqual(names(initContainers), ["cp-frr-files", "cp-reloader", "cp-metrics"]);
    assert.equal(shareProcessNamespace, true);
    const mounted = [...containers, ...initContainers].flatMap((container) =>
      names(container.volumeMounts),
    );
    assert.deepEqual(new Set(mounted), new Set(names(volumes)));
    const bgpTypes = [podOf("Deployment", "controller"), podOf("DaemonSet", "speaker")].map(
      (pod) =>
        pod.containers[0].env.find(({ name }: Manifest) => name === "METALLB_BGP_TYPE").value,
    );
    assert.deepEqual(bgpTypes, ["frr", "frr"]);
  });

  it("FRR-14: starts a bgpd that opens sessions and does not listen", () => {
    const { data } = find("ConfigMap", "frr-startup");
    assert.deepEqual(Object.keys(data), ["daemons", "vtysh.conf", "frr.conf"]);
    assert.match(data.daemons, /^bgpd=yes$/m);
    assert.match(data.daemons, /^bgpd_options=".* -p 0 /m);
    assert.match(data["vtysh.conf"], /^service integrated-vtysh-config$/m);
  });

  it("INS-8: is the plain manifest otherwise", () => {
    const plain = load("metallb-native.yaml");
    const same = objects.filter(({ kind, metadata }) => {
      const other = plain.find(
        (object) => object.kind === kind && object.metadata.name === metadata.name,
      );
      return JSON.stringify(other) === JSON.stringify(find(kind, metadata.name));
    });
    const changed = objects.filter((object) => !same.includes(object));
    assert.deepEqual(
      changed.map(({ kind }) => kind),
      ["ConfigMap", "Deployment", "DaemonSet"],
    );
    assert.equal(same.length, plain.length - 2);
  });
});
