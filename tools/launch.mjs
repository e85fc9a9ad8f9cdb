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
import { measuring, releasing, routerPrograms, suitePrograms } from "./suite-programs.mjs";

const root = dirname(dirname(fileURLToPath(import.meta.url)));

/** Files that are named may be of any layer. */
const namesFiles = process.argv.slice(3).some((word) => !word.startsWith("-"));

function suite(name) {
  const programs = { ...suitePrograms[name], ...(namesFiles && suitePrograms.all) };
  return { programs, build: true, run: ["tools/test.ts", name] };
}

const verbs = {
  demo: { programs: labPrograms, build: true, run: ["src/cli/main.ts", "demo"], takesPaths: true },
  // A test whose program cannot be installed is skipped.
  test: { ...suite("quick"), worksWithout: true },
  "test:rest": suite("rest"),
  "test:computing": suite("computing"),
  // It also installs what the suites after it need, because CI starts two of them at once and apt runs only once at a time.
  "test:integration": {
    ...suite("integration"),
    programs: { ...suitePrograms.rest, ...suitePrograms.cluster },
  },
  "test:all": suite("all"),
  "test:kube": suite("kube"),
  "test:cluster": { ...suite("cluster"), needsRoot: true },
  "test:platforms": { ...suite("platforms"), needsRoot: true },
  "test:ipvs": suite("ipvs"),
  "test:conformance": {
    programs: suitePrograms.conformance,
    build: true,
    run: ["test/conformance/main.ts"],
    needsRoot: true,
  },
  soak: {
    programs: process.argv.includes("--cluster") ? suitePrograms.platforms : labPrograms,
    build: true,
    run: ["tools/soak/main.ts"],
  },
  routers: { programs: routerPrograms, build: false, run: ["tools/debian-routers.ts"] },
  check: { programs: {}, build: false, run: ["tools/check.ts"] },
  build: { programs: {}, build: true, run: undefined },
  manifests: { programs: {}, build: false, run: ["tools/manifests.ts"] },
  reference: { programs: {}, build: false, run: ["tools/reference.ts"] },
  metallb: { programs: {}, build: true, run: ["dist/metallb.mjs"], takesPaths: true },
  simulate: { programs: {}, build: false, run: ["tools/simulate.ts"] },
  mutate: {
    programs: suitePrograms.quick,
    worksWithout: true,
    build: true,
    run: ["tools/mutate/main.ts"],
  },
  rules: { programs: {}, build: false, run: ["tools/rules.ts"] },
  release: { programs: releasing, build: true, run: ["tools/release/main.ts"] },
  bench: {
    programs: ["dead-node", "harm", "strangers"].includes(process.argv[3] ?? "")
      ? suitePrograms.cluster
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
    process.exit(process.env.REQUIRE_ALL_TESTS === "1" ? 1 : 0);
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
  if (script) handOver(node, [join(root, script), ...words, ...args], { cwd: directoryOf(verb) });
}

/** npm runs scripts in the checkout, but `./pools.yaml` means the file in the directory where npm was called. */
function directoryOf(verb) {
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
