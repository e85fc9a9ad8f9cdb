/**
 * Current routers for the tests of BGP: those of Debian 13, with all that they load, in a directory of the user's cache. What the
 * machine itself has installed stays as it is.
 *
 *   node tools/debian-routers.ts    # half a minute, once; needs apt
 *
 * Tests that need them skip until then.
 */
import { existsSync } from "node:fs";
import { debianRoot, fetchDebianRoot } from "./debian-root.ts";

export const debianRoutersRoot = debianRoot("metallb-routers");

/** Why a test cannot run without them, or false: what `skip` takes. */
export function noDebianRouters(): string | false {
  if (existsSync(debianRoutersRoot)) return false;
  return "no current routers here: `node tools/debian-routers.ts` fetches Debian's";
}

export function fetchDebianRouters(): void {
  // `vtysh` asks whether its user may come in.
  const permit = "auth required pam_permit.so\naccount required pam_permit.so\n";
  fetchDebianRoot(debianRoutersRoot, ["frr", "bird2", "gobgpd", "exabgp", "dash"], {
    // FRR gives up root's permissions for those of its own user, which here is root by another name.
    "etc/passwd": "root:x:0:0::/:/bin/sh\nfrr:x:0:0::/:/bin/sh\n",
    "etc/group": "root:x:0:\nfrr:x:0:\nfrrvty:x:0:frr\n",
    "etc/pam.d/frr": permit,
    "etc/pam.d/other": permit,
  });
}

if (import.meta.main) {
  fetchDebianRouters();
  process.stdout.write(`${debianRoutersRoot}\n`);
}
