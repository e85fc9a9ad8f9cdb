/**
 * MariaDB and sshd of Debian 13, in a directory of the user's cache. Both take offence at connections without a request, so they
 * are the witnesses that a port check reaches no application. `metallb install` brings its images to that sshd, with sudo, and to
 * Debian's registry. The DHCP servers and keepalived are fetched too.
 *
 *   node tools/debian-servers.ts    # once; needs apt
 */
import { existsSync } from "node:fs";
import { fetchDhcpServers } from "./debian-dhcp.ts";
import { fetchKeepalived } from "./debian-keepalived.ts";
import { debianRoot, fetchDebianRoot, inDebianRoot } from "./debian-root.ts";

const root = debianRoot("metallb-test-servers");
export { root as debianServersRoot };

/** Why a test cannot run without them, or undefined. */
export function noDebianServers(): string | undefined {
  if (existsSync(root)) return undefined;
  return "no MariaDB, sshd and registry here: `node tools/debian-servers.ts` fetches Debian's";
}

/** The command line that runs a program of theirs, behind `ip netns exec`. */
export function inDebianServers(command: readonly string[]): string[] {
  return inDebianRoot(root, command);
}

if (import.meta.main) {
  const forImages = ["docker-registry", "sudo", "dash", "coreutils"];
  fetchDebianRoot(root, ["mariadb-server-core", "openssh-server", ...forImages], {
    "etc/passwd": "root:x:0:0::/:/bin/sh\nsshd:x:100:100::/run/sshd:/bin/false\n",
    "etc/group": "root:x:0:\n",
    // MariaDB counts errors only against a client whose name it could look up, or that surely has none.
    "etc/nsswitch.conf": "hosts: files\n",
    "etc/hosts": "",
    "run/sshd/.keep": "",
  });
  fetchDhcpServers();
  fetchKeepalived();
  process.stdout.write(`${root}\n`);
}
