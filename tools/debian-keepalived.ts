/**
 * keepalived of Debian 13, with curl for its checks, in a directory of the user's cache.
 *
 *   node tools/debian-servers.ts    # once; needs apt
 */
import { existsSync } from "node:fs";
import { debianRoot, fetchDebianRoot, inDebianRoot } from "./debian-root.ts";

const root = debianRoot("metallb-keepalived");

/** Why a test cannot run without it, or undefined. */
export function noKeepalived(): string | undefined {
  if (existsSync(root)) return undefined;
  return "no keepalived here: `node tools/debian-servers.ts` fetches Debian's";
}

/** The command line that runs its VRRP in the foreground. The file must be in the directory for temporary files. */
export function keepalivedCommand(settingsFile: string): string[] {
  const files = [
    `--use-file=${settingsFile}`,
    `--pid=${settingsFile}.pid`,
    `--vrrp_pid=${settingsFile}.vrrp.pid`,
  ];
  const command = ["/usr/sbin/keepalived", "--dont-fork", "--log-console", "--vrrp", ...files];
  return ["unshare", "--mount", ...inDebianRoot(root, command)];
}

export function fetchKeepalived(): void {
  // It crashes without a shell.
  fetchDebianRoot(root, ["keepalived", "curl", "dash"], {
    "etc/passwd": "root:x:0:0::/:/bin/sh\n",
    "etc/group": "root:x:0:\n",
    "run/.keep": "",
  });
}
