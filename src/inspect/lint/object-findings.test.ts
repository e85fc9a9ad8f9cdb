/** Findings about objects with small mistakes. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { lintDocuments } from "./lint-documents.ts";

const options = { bgpType: undefined, namespace: "metallb-system" };

function errorsOf(text: string) {
  const { findings } = lintDocuments([{ name: "a", text }], options);
  return findings.filter(({ severity }) => severity === "error");
}

const pool = `apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata:
  name: lan
  namespace: metallb-system
spec:
  addresses:
  - 10.0.0.0/24
`;

describe("an object that is nearly right", () => {
  for (const [what, given, instead, place, fix] of [
    ["a misspelt field", "addresses:", "adresses:", "spec.adresses", "write addresses"],
    ["a field in other letters", "addresses:", "Addresses:", "spec.Addresses", "write addresses"],
    ["a label map", "  name: lan", "  name: lan\n  lables: {}", "metadata.lables", "write labels"],
    ["the metadata", "metadata", "metdata", "metdata", "write metadata"],
    ["a name", "name: lan", "name: Lan_1", "metadata.name", "write lan-1"],
    ["a kind", "IPAddressPool", "IpAddressPool", "kind", "write IPAddressPool"],
    ["a version", "io/v1beta1", "io/v1", "apiVersion", "write metallb.io/v1beta1"],
    [
      "the old prefix",
      "metallb.io",
      "metallb.universe.tf",
      "apiVersion",
      "write metallb.io/v1beta1",
    ],
    ["a missing group", "metallb.io/", "", "apiVersion", "write metallb.io/v1beta1"],
    [
      "an object below another",
      "spec:\n  addresses:\n  - 10",
      "  spec:\n    addresses:\n    - 10",
      "metadata.spec",
      "move it to the left, in line with `metadata`",
    ],
    ["a field outside its object", "  addresses", "addresses", "addresses", "move it below `spec`"],
    [
      "a label that is no text",
      "  name: lan",
      "  name: lan\n  labels: {example.com/a.b: yes}",
      "metadata.labels.example.com/a.b",
      "put it in quotes: without them YAML makes a boolean of it",
    ],
    [
      "a text for a list",
      "\n  - 10.0.0.0/24",
      " '- 10.0.0.0/24'",
      "spec.addresses",
      'write a list: ["10.0.0.0/24"]',
    ],
  ] as const) {
    it(`CRD-1, CRD-10: has one finding for ${what}, at its place and with what to write`, () => {
      const found = errorsOf(pool.replace(given, instead));
      assert.deepEqual(
        found.map((finding) => [finding.path, finding.fix]),
        [[place, fix]],
      );
    });
  }

  it("CRD-1: may be a Service or a ConfigMap", () => {
    const web = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec:\n";
    for (const [text, place, fix] of [
      [web.replace("Service", "service"), "kind", "write Service"],
      [web.replace("Service", "Configmap"), "kind", "write ConfigMap"],
      [`${web}  type: Loadbalancer`, "spec.type", "write LoadBalancer"],
      [`${web}  loadBalancerIp: 192.0.2.1`, "spec.loadBalancerIp", "write loadBalancerIP"],
      [`${web}  ports: [{port: "80"}]`, "spec.ports[0].port", "write it without quotes"],
      [`${web}  ipFamilies: [ipv4]`, "spec.ipFamilies[0]", "write IPv4"],
      [web.replace("web", "Web_1"), "metadata.name", "write web-1"],
    ] as const) {
      assert.deepEqual(
        errorsOf(text).map((error) => [error.path, error.fix]),
        [[place, fix]],
      );
    }
    const unnamed = web.replace("name: web", "generateName: web-");
    for (const text of [unnamed, `${web}  aFieldOfTomorrow: 1`, "apiVersion: v1\nkind: Config\n"]) {
      assert.deepEqual(errorsOf(text), []);
    }
  });

  it("CRD-1: is left alone where the kind is another project's", () => {
    for (const apiVersion of ["crd.projectcalico.org/v1", "frrk8s.metallb.io/v1beta1"]) {
      assert.deepEqual(
        errorsOf(`apiVersion: ${apiVersion}\nkind: BGPPeer\nmetadata: {name: a}\n`),
        [],
      );
    }
    assert.deepEqual(
      errorsOf("apiVersion: metallb.io/v1beta1\nkind: MetalLB\nmetadata: {name: a}\n"),
      [],
    );
  });

  it("CRD-1: has, as an AddressPool of old, the objects that took its place", () => {
    const old = pool
      .replace("IPAddressPool", "AddressPool")
      .replace("spec:", "spec:\n  protocol: bgp\n  bgpAdvertisements: [{localPref: 7}, {}]");
    const [only] = errorsOf(old);
    assert.match(only?.message ?? "", /no AddressPool since MetalLB 0\.14/);
    assert.deepEqual(
      lintDocuments([{ name: "b", text: only?.example ?? "" }], options).findings,
      [],
    );
    assert.match(only?.example ?? "", /localPref: 7/);
  });

  it("CRD-13: has the number or the truth that was meant, and the bound", () => {
    const right = "myASN: 1, peerASN: 2, peerAddress: 192.0.2.1";
    for (const [given, instead, fix] of [
      ["myASN: 1", "myASN: AS64500", "write 64500"],
      ["myASN: 1", 'myASN: "1"', "write it without quotes"],
      ["}", ', ebgpMultiHop: "Yes"}', "write true"],
      ["}", ", peerPort: 99999}", "write 16384 or less"],
      ["}", ", nodeSelectors: {matchLabels: {}}}", /^write a dash before its first field/],
    ] as const) {
      const spec = `{${right}}`.replace(given, instead);
      const peer = `apiVersion: metallb.io/v1beta2\nkind: BGPPeer\nmetadata: {name: a}\nspec: ${spec}\n`;
      const fixes = errorsOf(peer).map((error) => error.fix);
      assert.equal(fixes.length, 1, instead);
      assert.match(fixes[0] ?? "", typeof fix === "string" ? new RegExp(`^${fix}$`) : fix);
    }
  });

  it("CRD-13: has seconds for a number where a duration belongs", () => {
    const [only] = errorsOf(
      "apiVersion: metallb.io/v1beta2\nkind: BGPPeer\nmetadata: {name: a}\nspec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, holdTime: 90}\n",
    );
    assert.equal(only?.fix, "write 90s");
  });

  it("CRD-10: may have a status, which the API server drops", () => {
    assert.deepEqual(errorsOf(`${pool}status: {}\n`), []);
    assert.equal(errorsOf(`${pool}status: {assigned: 1}\n`).length, 1);
  });

  it("CFG-27: is judged by the BGP that the speakers among the files use", () => {
    const spec = "{myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, disableMP: true}";
    const peer = `apiVersion: metallb.io/v1beta2\nkind: BGPPeer\nmetadata: {name: a}\nspec: ${spec}\n`;
    const speaker = (env: string) =>
      `---\napiVersion: apps/v1\nkind: DaemonSet\nspec: {template: {spec: {containers: [{name: speaker${env}}]}}}\n`;
    const frr = speaker(", env: [{name: METALLB_BGP_TYPE, value: frr-k8s}]");
    assert.deepEqual(errorsOf(peer + frr), []);
    assert.match(errorsOf(peer)[0]?.fix ?? "", /say --mode frr-k8s$/);
    assert.doesNotMatch(errorsOf(peer + speaker(""))[0]?.fix ?? "--mode", /--mode/);
  });
});
