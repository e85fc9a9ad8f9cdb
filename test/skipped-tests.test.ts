/** What the runner makes of skipped tests, and the reasons that a machine gives for them. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { noVrfs } from "../tools/test-counts.ts";
import { whyNot } from "./support/needs.ts";

const directory = mkdtempSync(join(tmpdir(), "skipped-"));
after(() => rmSync(directory, { recursive: true }));

function runTests(code: string, requiresAll: boolean): { status: number | null; stdout: string } {
  const file = join(directory, "sample.test.mjs");
  writeFileSync(file, `import { describe, it } from "node:test";\nit("runs", () => {});\n${code}`);
  const runner = join(import.meta.dirname, "../tools/test.ts");
  const env = { REQUIRE_ALL_TESTS: requiresAll ? "1" : "" };
  return spawnSync(process.execPath, [runner, "quick", file], { env, encoding: "utf8" });
}

describe("a skipped test", () => {
  const skipped = `describe("a group", { skip: "needs jq" }, () => it("inside", () => {}));
    it("late", (context) => context.skip("needs root"));`;

  it("is named with its reason, also if it is a whole group", () => {
    const { status, stdout } = runTests(skipped, false);
    assert.equal(status, 0);
    assert.match(
      stdout,
      /^Skipped \(needs jq\):\n.*: a group\nSkipped \(needs root\):\n.*: late\n1 passed, 0 failed$/m,
    );
  });

  it("fails the run with REQUIRE_ALL_TESTS=1", () => {
    const { status, stdout } = runTests(skipped, true);
    assert.equal(status, 1);
    assert.match(stdout, /^1 passed, 2 failed$/m);
  });

  it("is only named there if the kernel has no VRFs", () => {
    const { status, stdout } = runTests(`it("in a VRF", { skip: "${noVrfs}" }, () => {});`, true);
    assert.equal(status, 0);
    assert.match(stdout, /^Skipped \(this kernel has no VRFs\):\n.*: in a VRF$/m);
  });
});

describe("the needs of a test", () => {
  function reasonUnder([program = "", ...words]: string[], need: string): string {
    const module = new URL("support/needs.ts", import.meta.url).href;
    const code = `console.log((await import("${module}")).whyNot("${need}"))`;
    const node = [process.execPath, "--input-type=module", "-e", code];
    return spawnSync(program, [...words, ...node], { encoding: "utf8" }).stdout.trim();
  }
  const without = (names: string): string[] => ["setpriv", `--bounding-set=${names}`, "--"];

  it("name the first program that is missing", () => {
    assert.equal(whyNot("sh", "No-such-program", "Nor-this"), "needs No-such-program");
  });

  it("name the capabilities that root lacks", { skip: whyNot("namespaces") }, () => {
    assert.equal(reasonUnder(without("-bpf"), "ebpf"), "needs CAP_BPF");
    assert.equal(reasonUnder(without("-net_admin"), "namespaces"), "needs CAP_NET_ADMIN");
  });

  it("name a kernel that is too old for the responder", { skip: whyNot("ebpf") }, () => {
    const reason = reasonUnder(["setarch", "--uname-2.6"], "ebpf");
    assert.match(reason, /^needs Linux 6\.6 or later, and this is 2\.6\./);
  });
});
