/**
 * Starts every npm script, on whatever Node a machine has: brings the project's own dependencies
 * and runtime (Node 26), the Debian packages that the verb needs, and then hands over.
 *
 * Plain JavaScript with nothing imported that `npm ci` brings, because it runs before `npm ci` and
 * under Node 20, which cannot read TypeScript. All that it says goes to stderr: stdout belongs to
 * the verb.
 */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { handOver } from "../bin/hand-over.mjs";
import { installPrograms, labPrograms } from "../bin/programs.mjs";
import { pinnedNode, refresh } from "./refresh.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));

// The Debian package for each program that a verb needs.
const lab = labPrograms;
const measuring = { ...lab, tcpdump: "tcpdump" };
const testing = {
  ...measuring,
  chromium: "chromium",
  conntrack: "conntrack",
  git: "git",
  iptables: "iptables",
  ndisc6: "ndisc6",
  ping: "iputils-ping",
  tmux: "tmux",
};

/** For emulated machines: the programs that run them, and those of this machine that are copied into them. */
const emulating = {
  ...lab,
  busybox: "busybox-static",
  depmod: "kmod",
  ipset: "ipset",
  iptables: "iptables",
  "qemu-system-x86_64": "qemu-system-x86",
};

const releasing = {
  "aarch64-linux-gnu-strip": "binutils-aarch64-linux-gnu",
  "x86_64-linux-gnu-strip": "binutils-x86-64-linux-gnu",
  "dpkg-deb": "dpkg",
  git: "git",
  "libdeflate-gzip": "libdeflate-tools",
  tar: "tar",
};

const cluster = {
  ...lab,
  ...releasing,
  runc: "runc",
  ping: "iputils-ping",
  iptables: "iptables",
  conntrack: "conntrack",
  busybox: "busybox-static",
  "/usr/lib/cni/bridge": "containernetworking-plugins",
};

const verbs = {
  demo: { programs: lab, build: true, run: ["src/cli/main.ts", "demo"], takesPaths: true },
  // Tests of the quick suite skip if a program is missing. Files that are named may be of any layer.
  test: {
    programs: process.argv.slice(3).some((word) => !word.startsWith("-"))
      ? testing
      : { ...lab, git: "git" },
    worksWithout: true,
    build: true,
    run: ["tools/test.ts", "quick"],
  },
  "test:rest": { programs: testing, build: true, run: ["tools/test.ts", "rest"] },
  "test:all": { programs: testing, build: true, run: ["tools/test.ts", "all"] },
  "test:kube": { programs: testing, build: true, run: ["tools/test.ts", "kube"] },
  "test:cluster": {
    programs: cluster,
    build: true,
    run: ["tools/test.ts", "cluster"],
    needsRoot: true,
  },
  "test:ipvs": { programs: emulating, build: true, run: ["tools/test.ts", "ipvs"] },
  "test:conformance": {
    programs: { ...cluster, "nc.openbsd": "netcat-openbsd" },
    build: true,
    run: ["test/conformance/main.ts"],
    needsRoot: true,
  },
  soak: { programs: lab, build: true, run: ["tools/soak/main.ts"] },
  check: { programs: {}, build: false, run: ["tools/check.ts"] },
  build: { programs: {}, build: true, run: undefined },
  manifests: { programs: {}, build: false, run: ["tools/manifests.ts"] },
  reference: { programs: {}, build: false, run: ["tools/reference.ts"] },
  metallb: { programs: {}, build: true, run: ["dist/metallb.mjs"], takesPaths: true },
  simulate: { programs: {}, build: false, run: ["tools/simulate.ts"] },
  rules: { programs: {}, build: false, run: ["tools/rules.ts"] },
  release: { programs: releasing, build: true, run: ["tools/release/main.ts"] },
  bench: {
    programs: ["dead-node", "harm", "strangers"].includes(process.argv[3] ?? "")
      ? cluster
      : measuring,
    build: true,
    run: ["bench/main.ts"],
  },
};

main(process.argv[2], process.argv.slice(3));

function main(verb, args) {
  const plan = verbs[verb ?? ""];
  if (plan === undefined) {
    fail(`unknown verb "${verb}"; one of: ${Object.keys(verbs).join(", ")}`, 2);
  }
  if (plan.needsRoot && process.getuid() !== 0) {
    process.stderr.write(`${verb}: skipped, it needs root for containers and network namespaces\n`);
    process.exit(process.env.REQUIRE_REALKUBE === "1" ? 1 : 0);
  }
  const unready = refresh({ bundle: plan.run === undefined ? "always" : plan.build });
  if (unready !== undefined) fail(unready);
  const node = findRuntime();
  const missing = installPrograms(plan.programs);
  if (missing !== undefined) {
    if (!plan.worksWithout) fail(missing);
    process.stderr.write(`metallb-ts: ${missing}\n`);
  }
  const [script, ...words] = plan.run ?? [];
  if (script) handOver(node, [join(root, script), ...words, ...args], { cwd: folderOf(verb) });
}

/** npm runs scripts in the checkout, but `./pools.yaml` means the file in the folder where npm was called. */
function folderOf(verb) {
  const { INIT_CWD, npm_lifecycle_event: script } = process.env;
  // If another npm script called this one, these variables may be those of the other one.
  const isAsked = verbs[verb].takesPaths && script === verb && process.cwd() === root;
  return isAsked && INIT_CWD !== undefined ? INIT_CWD : process.cwd();
}

function fail(text, status = 1) {
  process.stderr.write(`metallb-ts: ${text}\n`);
  process.exit(status);
}

/** The pinned Node 26 that `npm ci` has installed. */
function findRuntime() {
  const node = pinnedNode();
  if (!existsSync(node)) {
    fail(
      `no runtime for ${process.platform}-${process.arch}: metallb-ts runs on Linux, x64 or arm64`,
    );
  }
  return node;
}
