/**
 * The DHCP servers of Debian 13, in a directory of the user's cache: dnsmasq, udhcpd of BusyBox, ISC dhcpd and Kea.
 *
 *   node tools/debian-servers.ts    # once; needs apt
 */
import { existsSync } from "node:fs";
import { debianRoot, fetchDebianRoot, inDebianRoot } from "./debian-root.ts";

const root = debianRoot("metallb-dhcp");

/** Why a test cannot run without them, or undefined. */
export function noDhcpServers(): string | undefined {
  if (existsSync(root)) return undefined;
  return "no DHCP servers here: `node tools/debian-servers.ts` fetches Debian's";
}

/** The command line that runs one of them, behind `ip netns exec`. */
export function inDhcpServers(command: readonly string[]): string[] {
  return inDebianRoot(root, command);
}

export function fetchDhcpServers(): void {
  fetchDebianRoot(root, ["dnsmasq-base", "busybox", "isc-dhcp-server", "kea-dhcp4-server"], {
    "etc/passwd": "root:x:0:0::/:/bin/sh\n",
    "etc/group": "root:x:0:\n",
    "etc/hosts": "",
    "run/kea/.keep": "",
    "var/run/kea/.keep": "",
  });
}
