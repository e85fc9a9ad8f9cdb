/**
 * The programs that each npm script runs, with the Debian packages that bring them. test/suite-programs.test.ts keeps
 * these lists equal to what the tests run. Plain JavaScript for Node 20, like the launcher.
 */
import { labPrograms } from "../bin/programs.mjs";

export const measuring = { ...labPrograms, tcpdump: "tcpdump" };

export const releasing = {
  "aarch64-linux-gnu-strip": "binutils-aarch64-linux-gnu",
  "x86_64-linux-gnu-strip": "binutils-x86-64-linux-gnu",
  "dpkg-deb": "dpkg",
  git: "git",
  "libdeflate-gzip": "libdeflate-tools",
  tar: "tar",
};

/** Of the lab's programs, only the demo needs diff. */
const { diff: _, ...lab } = labPrograms;

const quick = { ...lab, git: "git", ndisc6: "ndisc6", tcpdump: "tcpdump" };

const rest = {
  ...labPrograms,
  git: "git",
  chromium: "chromium",
  conntrack: "conntrack",
  iptables: "iptables",
  pgrep: "procps",
  ping: "iputils-ping",
  ss: "iproute2",
  ssh: "openssh-client",
  "ssh-keygen": "openssh-client",
  tcpdump: "tcpdump",
  tmux: "tmux",
};

const kube = {
  curl: "curl",
  ip: "iproute2",
  nft: "nftables",
  openssl: "openssl",
  setpriv: "util-linux",
  unshare: "util-linux",
};

const realNodes = {
  ...lab,
  ...releasing,
  runc: "runc",
  iptables: "iptables",
  conntrack: "conntrack",
  busybox: "busybox-static",
  "/usr/lib/cni/bridge": "containernetworking-plugins",
};

/** For emulated machines: the programs that run them, and those of this machine that are copied into them. */
const ipvs = {
  ...lab,
  busybox: "busybox-static",
  depmod: "kmod",
  ipset: "ipset",
  iptables: "iptables",
  ping: "iputils-ping",
  "qemu-system-x86_64": "qemu-system-x86",
};

/** What the launcher installs for each suite. */
export const suitePrograms = {
  quick,
  rest,
  all: { ...quick, ...rest },
  kube,
  cluster: {
    ...realNodes,
    ping: "iputils-ping",
    ssh: "openssh-client",
    "ssh-keygen": "openssh-client",
  },
  platforms: { ...realNodes, ipset: "ipset", ping: "iputils-ping" },
  ipvs,
  conformance: { ...realNodes, "nc.openbsd": "netcat-openbsd" },
};

/** Only .ci/run installs these, because Debian starts them as services. */
export const routerPrograms = {
  bird: "bird2",
  birdc: "bird2",
  vtysh: "frr",
  "/usr/lib/frr/frr-reload.py": "frr-pythontools",
};

/** Programs of the packages that every Debian system has, and those that the README asks for. */
export const basePrograms = `
  apt-cache apt-get awk base64 basename bash cat chmod chown chroot chrt cmp cp cut date dd diff dirname dpkg dpkg-deb dpkg-query
  du echo env false find flock grep gzip head hostname id install ldd ln ls mkdir mkfifo mktemp mount mv nice node npm
  nsenter printf prlimit readlink realpath renice rm rmdir script sed seq setarch setpriv setsid sh sha256sum sleep sort stat stty tail
  tar taskset tee test timeout touch tr true umount uname uniq unshare wc which xargs yes`
  .trim()
  .split(/\s+/);
