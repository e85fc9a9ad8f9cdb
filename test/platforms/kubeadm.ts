/** A control plane node and three workers, as kubeadm makes them. */
import assert from "node:assert/strict";
import { copyFileSync, cpSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { debianRoot, fetchDebianRoot } from "../../tools/debian-root.ts";
import { kubernetesVersion, realkubeBinaries } from "../../tools/realkube/index.ts";
import { apiAddress, followGuide } from "../cluster/api-server.cases.ts";
import type { ClusterParts } from "../cluster/cluster-parts.ts";
import { writeImageArchive } from "../cluster/image-archive.ts";
import { iptablesCommands } from "./debian-host.ts";
import { type Platform, workers } from "./platform.ts";
import { patiently } from "./site.ts";

const programs = [
  "etcd",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kube-proxy",
];

/** An image under the name that kubeadm expects. */
function writeImage({ binaries, scratch }: ClusterParts, program: string): string {
  const root = join(scratch, program);
  const path = program === "kube-proxy" ? "/usr/local/bin/kube-proxy" : `/bin/${program}`;
  if (program === "kube-proxy") {
    const base = debianRoot("metallb-test-iptables");
    fetchDebianRoot(base, ["iptables"], {});
    cpSync(base, root, { recursive: true, verbatimSymlinks: true });
    for (const name of iptablesCommands)
      symlinkSync("/usr/sbin/xtables-nft-multi", join(root, "usr/bin", name));
  }
  mkdirSync(dirname(join(root, path)), { recursive: true });
  copyFileSync(join(binaries, program), join(root, path));
  const reference = `registry.test/${program}:${kubernetesVersion}`;
  const archive = writeImageArchive(scratch, { reference, root, command: [path] });
  rmSync(root, { recursive: true });
  return archive;
}

export const kubeadm: Platform = {
  async prepare(parts) {
    const found = await realkubeBinaries({ components: ["kubeadm"], build: true });
    if (!found.ok) throw new Error(found.reason);
    const images = [...parts.images, ...programs.map((program) => writeImage(parts, program))];
    return { byKubeadm: true, nodeNames: [...workers, "control"], images };
  },
  cases(site) {
    const { cluster } = site;

    it("L2-25, CP-4: the control plane node announces only the address of its API server", async () => {
      await followGuide(cluster, "Create the Service");
      await patiently(async () => assert.equal(await cluster.announcerOf(apiAddress), "control"));
      assert.match(
        await patiently(() => followGuide(cluster, "Use it")),
        /control +Ready +control-plane/,
      );
      await site.doctorFinds(/^DOC-38 /);
      await followGuide(cluster, "Remove it");
      assert.match(
        await site.metallb("explain", "service", "cluster"),
        /- +control +the node has the label .*exclude/,
      );
    });
  },
};
