/**
 * The programs of the operating system that a verb calls, and the Debian packages that bring them.
 * Plain JavaScript for any Node, as all in this directory: it runs before anything is known of the machine.
 */
import { spawnSync } from "node:child_process";
import { delimiter } from "node:path";
import { hasProgram } from "./find-program.mjs";

/** Program that the lab calls -> Debian package that brings it. */
export const labPrograms = {
  ip: "iproute2",
  nft: "nftables",
  kubectl: "kubernetes-client",
  openssl: "openssl",
  curl: "curl",
  diff: "diffutils",
  unshare: "util-linux",
  setpriv: "util-linux",
  sysctl: "procps",
};

/**
 * Installs the packages of programs that are missing, where that is allowed.
 * @param {Readonly<Record<string, string>>} programs
 * @returns {string | undefined} what is missing still, and how to install it
 */
export function installPrograms(programs) {
  // Debian keeps ip and nft in sbin, which is not on every user's PATH.
  process.env.PATH = [process.env.PATH, "/usr/local/sbin", "/usr/sbin", "/sbin"].join(delimiter);
  const missing = Object.keys(programs).filter((program) => !hasProgram(program));
  if (missing.length === 0) return undefined;
  const packages = [...new Set(missing.map((program) => programs[program]))].sort();
  const command = `apt-get install -y --no-install-recommends ${packages.join(" ")}`;
  if (process.getuid() !== 0 || !hasProgram("apt-get")) {
    return `missing: ${missing.join(", ")}; install them (Debian, as root): ${command}`;
  }
  process.stderr.write(`metallb-ts: installing ${packages.join(", ")}\n`);
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  const stdio = ["ignore", "ignore", 2];
  spawnSync("apt-get", ["update", "-qq"], { stdio, env });
  const install = ["install", "-y", "-qq", "--no-install-recommends", ...packages];
  spawnSync("apt-get", install, { stdio, env });
  const still = missing.filter((program) => !hasProgram(program));
  return still.length > 0 ? `still missing: ${still.join(", ")}; tried: ${command}` : undefined;
}
