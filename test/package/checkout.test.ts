/** The command line in a checkout: which files it reads, and when it builds a new bundle. */
import assert from "node:assert/strict";
import { spawn, spawnSync, type SpawnSyncReturns } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";

const root = join(import.meta.dirname, "../..");
// A copy, because other tests use the bundle of this checkout at the same time.
const directory = mkdtempSync(join(tmpdir(), "metallb-checkout-"));
const checkout = join(directory, "checkout");
const elsewhere = join(directory, "elsewhere");
after(() => rmSync(directory, { recursive: true }));

const stamps = { METALLB_BUILD_COMMIT: "c0ffee", METALLB_BUILD_BRANCH: "trunk" };
/** Without the variables that an outer npm sets for its own script. */
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_/i.test(name))),
  ...stamps,
};

function npmRun(words: readonly string[], more: NodeJS.ProcessEnv = {}): SpawnSyncReturns<string> {
  const argv = ["--prefix", checkout, "run", "-s", "metallb", "--", ...words];
  return spawnSync("npm", argv, { cwd: elsewhere, encoding: "utf8", env: { ...env, ...more } });
}

const builtAt = (): number => statSync(join(checkout, "dist/metallb.mjs")).ctimeMs;

describe("npm run metallb", { timeout: 240_000 }, () => {
  before(() => {
    mkdirSync(checkout);
    mkdirSync(elsewhere);
    for (const name of ["bin", "src", "sandbox", "tools", "package.json", "package-lock.json"]) {
      cpSync(join(root, name), join(checkout, name), { recursive: true, verbatimSymlinks: true });
    }
    symlinkSync(join(root, "node_modules"), join(checkout, "node_modules"));
    writeFileSync(
      join(elsewhere, "config.yaml"),
      `apiVersion: v1
kind: ConfigMap
metadata: { name: config, namespace: metallb-system }
data:
  config: |
    address-pools:
    - { name: lan, protocol: layer2, addresses: [192.0.2.0/28] }
`,
    );
  });

  it("makes the bundle once, also for two callers at once", async () => {
    rmSync(join(checkout, "dist"), { recursive: true, force: true });
    const callers = [1, 2].map(async () => {
      const child = spawn(join(checkout, "bin/kubectl-metallb"), ["version"], { env });
      const output = Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
      return (await output).slice(0, 2);
    });
    const [one, other] = await Promise.all(callers);
    assert.match(
      String(one?.[0]),
      /^metallb-ts \d\S+ \(node v\d\S+, commit c0ffee, branch trunk\)/,
    );
    assert.deepEqual([one?.[1], other], ["", one]);
    const first = builtAt();
    assert.equal(npmRun(["version"]).stdout, one?.[0]);
    assert.equal(builtAt(), first);
  });

  it("reads and writes files where its user stands", () => {
    const { status, stderr } = npmRun(["migrate", "./config.yaml", "-o", "pools.yaml"]);
    assert.equal(status, 0, stderr);
    assert.match(readFileSync(join(elsewhere, "pools.yaml"), "utf8"), /kind: IPAddressPool/);
    assert.equal(npmRun(["lint", "pools.yaml"]).status, 0);
    writeFileSync(join(elsewhere, "cluster.conf"), "kind: Config\n");
    const asked = npmRun(["explain", "service", "shop/web"], { KUBECONFIG: "./cluster.conf" });
    assert.match(asked.stderr, /cluster\.conf has no current-context/);
  });

  it("makes another bundle for a changed source and for another commit", (context) => {
    const source = join(checkout, "src/cli/run-verb.ts");
    const original = readFileSync(source, "utf8");
    assert.equal(npmRun(["help"]).status, 0, "there is a bundle to replace");
    context.after(() => writeFileSync(source, original));
    writeFileSync(source, original.replace("usage: metallb VERB", "How to use it:"));
    assert.match(npmRun(["help"]).stdout, /^How to use it:/);
    const version = npmRun(["--version"], { METALLB_BUILD_COMMIT: "decade" });
    assert.match(version.stdout, /commit decade/);
  });
});
