/**
 * What a test needs of the machine. `{ skip: whyNot("namespaces", "tcpdump") }` skips it with the reason where something
 * is missing. With REQUIRE_ALL_TESTS=1, as in CI, the runner counts that as a failure.
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { release } from "node:os";
import { hasProgram } from "../../bin/find-program.mjs";
import { unshareCommand } from "../../sandbox/lab/private-namespaces.ts";

/** Their bits, from linux/capability.h. */
const capabilityBits = { SETPCAP: 8, NET_ADMIN: 12, NET_RAW: 13, SYS_ADMIN: 21, BPF: 39 };

/** Each returns why the machine does not have it. Any other need is the name of a program. */
const features: Readonly<Record<string, () => string | undefined>> = {
  root: () => (process.getuid?.() === 0 ? undefined : "needs root"),
  /** This process can make network namespaces, configure them, and start programs with fewer capabilities. */
  namespaces: () =>
    whyNot("root") ??
    lacksCapabilities("SYS_ADMIN", "NET_ADMIN", "NET_RAW", "SETPCAP") ??
    whyNot("ip", "nsenter", "setpriv", "unshare") ??
    refuses("network namespaces", ["sh", "-ec", networkProbe]),
  /** The responder in the kernel. It attaches by TCX, which came with Linux 6.6. */
  ebpf: () =>
    whyNot("namespaces") ??
    lacksCapabilities("BPF") ??
    (hasTcx(release()) ? undefined : `needs Linux 6.6 or later, and this is ${release()}`) ??
    refuses("eBPF", [process.execPath, "--no-warnings", "--input-type=module", "-e", bpfProbe]),
  /** The lab's network. It works without root where users may have namespaces. */
  lab: () => whyNot("ip", "nsenter", "setpriv", "unshare") ?? whyNoLab(),
  "lab-cluster": () => whyNot("lab", "curl", "kubectl", "nft", "openssl", "sysctl"),
};

/**
 * A container may have the capabilities, and still forbid mounts or have a read-only /proc/sys. And `ip` must be allowed
 * to return to the namespace that it came from.
 */
const networkProbe = `nsenter --net=/proc/self/ns/net true
  unshare --net --mount sh -ec 'mount -t tmpfs tmpfs /run; ip link set lo up
    echo 1 > /proc/sys/net/ipv6/conf/all/forwarding'`;

/** Root of a user namespace has CAP_BPF in name only, and a seccomp profile may refuse the call. */
const bpfProbe = `
  const { BpfMap } = await import("${new URL("../../src/platform/bpf/bpf-map.ts", import.meta.url).href}");
  try {
    new BpfMap({ name: "probe", type: "hash", keyBytes: 4, valueBytes: 4 }, 1).close();
  } catch (error) {
    console.error(error.message);
    process.exit(1);
  }`;

const reasons = new Map<string, string | undefined>();

export function isFeature(need: string): boolean {
  return Object.hasOwn(features, need);
}

/** For `skip`: the first need that this machine does not meet, in words; undefined if it meets all. */
export function whyNot(...needs: string[]): string | undefined {
  for (const need of needs) {
    const find = features[need] ?? (() => (hasProgram(need) ? undefined : `needs ${need}`));
    const reason = reasons.getOrInsertComputed(need, find);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

/** The most common case: network namespaces, and these needs. */
export function whyNoNamespaces(...needs: string[]): string | undefined {
  return whyNot("namespaces", ...needs);
}

/** What the layer 2 responder needs in this mode. */
export function responderNeeds(mode: string): string {
  return mode === "kernel" ? "ebpf" : "namespaces";
}

function lacksCapabilities(...names: (keyof typeof capabilityBits)[]): string | undefined {
  const status = readFileSync("/proc/self/status", "utf8");
  const effective = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(status)?.[1] ?? "0"}`);
  const missing = names.filter((name) => ((effective >> BigInt(capabilityBits[name])) & 1n) === 0n);
  if (missing.length === 0) return undefined;
  return `needs ${missing.map((name) => `CAP_${name}`).join(", ")}`;
}

function hasTcx(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  return major > 6 || (major === 6 && minor >= 6);
}

function refuses(what: string, [program = "", ...words]: string[]): string | undefined {
  const { status, stderr, error } = spawnSync(program, words, { encoding: "utf8" });
  if (status === 0) return undefined;
  return `this machine does not allow ${what}: ${error?.message ?? stderr.trim().split("\n")[0]}`;
}

function whyNoLab(): string | undefined {
  try {
    unshareCommand();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
