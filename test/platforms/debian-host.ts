/** Debian's firewalls and network daemon on a node. Each node has its own copy of their files, and nothing is installed. */
import { join } from "node:path";
import { debianRoot, fetchDebianRoot } from "../../tools/debian-root.ts";
import type { Machine } from "../../tools/realkube/index.ts";

const root = debianRoot("metallb-test-hosts");

/** The commands that the package iptables would link to its backend for nftables. */
export const iptablesCommands = ["iptables", "ip6tables"].flatMap((name) => [
  name,
  `${name}-save`,
  `${name}-restore`,
]);

export function fetchDebianHost(): void {
  const tools = ["coreutils", "dash", "grep", "sed", "procps", "netbase", "nftables", "iptables"];
  fetchDebianRoot(root, ["ufw", "firewalld", "systemd", ...tools], {
    "etc/passwd":
      "root:x:0:0::/:/bin/sh\nmessagebus:x:100:100::/:\nsystemd-network:x:101:101::/:\n",
    "etc/group": "root:x:0:\nmessagebus:x:100:\nsystemd-network:x:101:\n",
    "etc/machine-id": `${"1".repeat(32)}\n`,
  });
}

/** At each boot. With a read-only /sys, systemd's programs do not wait for udev. */
export async function mountDebianHost(machine: Machine): Promise<void> {
  const script = `mkdir -p "$0/upper" "$0/work" /run/host
    mount -t overlay -o "lowerdir=$1,upperdir=$0/upper,workdir=$0/work" overlay /run/host
    cd /run/host
    mkdir -p dev proc sys run tmp var/log
    mount --rbind /dev dev; mount -t proc proc proc; mount -t sysfs -o ro sysfs sys; mount -t tmpfs tmpfs run
    mkdir run/dbus run/lock; rm -rf var/run; ln -s /run var/run
    for name in ${iptablesCommands.join(" ")}; do ln -sf xtables-nft-multi usr/sbin/$name; done`;
  await machine.run(["sh", "-ec", script, join(machine.stateDir, "host"), root]);
}

/** The command line that runs a script among Debian's files, as the manual has it. */
export function onDebianHost(script: string): string[] {
  return ["chroot", "/run/host", "sh", "-ec", `sudo() { "$@"; }\n${script}`];
}
