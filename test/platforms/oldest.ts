/** The oldest Kubernetes that Getting started asks for, as conda-forge has built it. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { cacheDirectory } from "../../tools/realkube/versions.ts";
import { whyNot } from "../support/needs.ts";
import type { Platform } from "./platform.ts";

const version = "1.25.3";

export const oldest: Platform = {
  skip: whyNot("micromamba"),
  prepare({ binaries: current, scratch }) {
    const prefix = join(dirname(cacheDirectory()), `conda-${version}`);
    if (!existsSync(join(prefix, "bin/kube-apiserver"))) {
      const words = ["create", "--quiet", "--yes", "--prefix", prefix, "--channel", "conda-forge"];
      execFileSync("micromamba", [...words, `kubernetes-server=${version}`]);
    }
    // etcd and containerd are today's.
    const binaries = join(scratch, version);
    mkdirSync(binaries);
    for (const name of readdirSync(current)) {
      const old = join(prefix, "bin", name);
      symlinkSync(existsSync(old) ? old : join(current, name), join(binaries, name));
    }
    return { binaries, proxyFlags: ["--proxy-mode=iptables"] };
  },
  cases(site) {
    it("SETUP-3: metallb install leaves node failover off", async () => {
      assert.match(await site.cluster.kubectl("get", "nodes"), /v1\.25\./);
      const settings = await site.cluster.kubectl(
        "-n=metallb-system",
        "set",
        "env",
        "daemonset/speaker",
        "--list",
      );
      assert.match(settings, /KEEP_CONNECTIONS=true/);
      assert.doesNotMatch(settings, /NODE_FAILOVER=true/);
    });
  },
};
