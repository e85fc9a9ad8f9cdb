import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  answersEverywhere,
  missingSettings,
  readKubeProxyConfig,
  withSetting,
} from "./kube-proxy-config.ts";
import { textDifference } from "./text-difference.ts";

/** As kubeadm writes it, with a comment by its user. */
const text = (
  ipvs: string,
  mode = '"ipvs"',
): string => `apiVersion: kubeproxy.config.k8s.io/v1alpha1
# ours: see the wiki
bindAddress: 0.0.0.0
${ipvs}kind: KubeProxyConfiguration
mode: ${mode}   # chosen in 2021
nodePortAddresses: null
`;
const block = (strict: string): string => `ipvs:
  excludeCIDRs: null
  scheduler: ""
${strict}  syncPeriod: 0s
`;

const withStrictArp = (conf: string) =>
  withSetting(conf, { section: "ipvs", key: "strictARP", value: true });

describe("the configuration of kube-proxy", () => {
  it("L2-190: says whether all nodes answer: in mode ipvs without strictARP", () => {
    const answers = (ipvs: string, mode?: string): boolean | undefined => {
      const config = readKubeProxyConfig(text(ipvs, mode));
      return config && answersEverywhere(config);
    };
    assert.equal(answers(block("  strictARP: false\n")), true);
    assert.equal(answers(block("")), true);
    assert.equal(answers(block("  strictARP: true\n")), false);
    assert.equal(answers(block("  strictARP: false\n"), '""'), false);
    assert.equal(answers(block(""), "nftables"), false);
    assert.equal(answers(""), true);
  });

  it("is not taken from another document, or from text that is not YAML", () => {
    for (const other of ["", "mode: ipvs", "kind: [", "- kind", "kind: KubeletConfiguration"]) {
      assert.equal(readKubeProxyConfig(other), undefined);
      assert.equal(withStrictArp(other), undefined);
    }
  });

  it("gets strictARP: true, and every other character stays", () => {
    const wanted = text(block("  strictARP: true\n"));
    assert.equal(withStrictArp(text(block("  strictARP: false\n"))), wanted);
    assert.equal(
      withStrictArp(text(block("  strictARP: false # no\n"))),
      text(block("  strictARP: true # no\n")),
    );
    assert.equal(withStrictArp(text(block("  strictARP:\n"))), wanted);
    const added = withStrictArp(text(block(""))) ?? "";
    assert.equal(added, text(block("")).replace("ipvs:\n", "ipvs:\n  strictARP: true\n"));
  });

  it("gets it wherever the settings of IPVS are: absent, empty, on one line, or in JSON", () => {
    for (const [ipvs, expected] of [
      ["", ""],
      ["ipvs:\n", "ipvs: {strictARP: true}\n"],
      ["ipvs: {}\n", "ipvs: {strictARP: true}\n"],
      ["ipvs: null # none\n", "ipvs: {strictARP: true} # none\n"],
      ["ipvs: {scheduler: rr}\n", "ipvs: {strictARP: true, scheduler: rr}\n"],
    ] as const) {
      const changed = withStrictArp(text(ipvs)) ?? "";
      assert.equal(readKubeProxyConfig(changed)?.strictArp, true, ipvs);
      if (expected !== "") assert.equal(changed, text(expected));
      else assert.equal(changed.replace("ipvs: {strictARP: true}\n", ""), text(ipvs));
    }
    const json = '{"kind": "KubeProxyConfiguration", "mode": "ipvs", "ipvs": {"strictARP": false}}';
    assert.equal(withStrictArp(json), json.replace("false", "true"));
  });

  it("stays as it is if its settings are an alias, as the change would lose the others", () => {
    const shared = `kind: KubeProxyConfiguration\nother: &a {scheduler: rr}\nipvs: *a\n`;
    assert.equal(withStrictArp(shared), undefined);
  });

  it("is compared line by line", () => {
    const before = text(block("  strictARP: false\n"));
    assert.deepEqual(textDifference(before, withStrictArp(before)!), [
      "  ipvs:",
      "    excludeCIDRs: null",
      '    scheduler: ""',
      "-   strictARP: false",
      "+   strictARP: true",
      "    syncPeriod: 0s",
      "  kind: KubeProxyConfiguration",
      '  mode: "ipvs"   # chosen in 2021',
    ]);
    assert.deepEqual(textDifference(before, before), []);
    assert.deepEqual(textDifference("a\n", "a\na\n"), ["  a", "+ a"]);
  });
});

describe("kube-proxy with node failover", () => {
  const missing = (rest: string) =>
    missingSettings(readKubeProxyConfig(`kind: KubeProxyConfiguration\n${rest}`)!, true).map(
      ({ section, key }) => `${section}.${key}`,
    );

  it("DOC-18: needs a short period in the section of its mode, where 0s is the default", () => {
    assert.deepEqual(missing("iptables: {minSyncPeriod: 0s}"), ["iptables.minSyncPeriod"]);
    assert.deepEqual(missing("iptables: {minSyncPeriod: 0.1s}"), []);
    assert.deepEqual(missing("mode: nftables\niptables: {minSyncPeriod: 1ms}"), [
      "nftables.minSyncPeriod",
    ]);
    assert.deepEqual(missing("mode: ipvs\nipvs: {minSyncPeriod: 0s}"), ["ipvs.strictARP"]);
    assert.deepEqual(missing("mode: ipvs\nipvs: {minSyncPeriod: 5s}"), [
      "ipvs.strictARP",
      "ipvs.minSyncPeriod",
    ]);
  });

  it("keeps a configuration in JSON valid", () => {
    const setting = { section: "iptables", key: "minSyncPeriod", value: "100ms" };
    const changed = withSetting('{"kind": "KubeProxyConfiguration"}', setting);
    assert.deepEqual(JSON.parse(changed!).iptables, { minSyncPeriod: "100ms" });
  });
});
