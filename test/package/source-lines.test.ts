/** The source positions in a bundle: log lines and stack traces name the original file and line. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { after, describe, it } from "node:test";
import { bundle } from "../../tools/bundle.ts";

const root = join(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "metallb-bundle-"));
after(() => rmSync(directory, { recursive: true }));

// The line numbers below refer to this text. The bundle has the whole chain of calls on one line.
const program = `import { createLogger, traceSources } from "${join(root, "src/platform/process/index.ts")}";
interface Bundled { readonly value: number }

traceSources();
const logger = createLogger({ form: "legacy" });
function work(values: readonly Bundled[]): unknown {
  return values
    .map(({ value }) => value)
    .filter((value) => {
      logger.info({ value });
      if (value === 2) throw new TypeError("two");
      return true;
    });
}

work([{ value: 1 }, { value: 2 }]);
`;

describe("a bundle", async () => {
  const source = join(directory, "counting.ts");
  writeFileSync(source, program);
  await bundle({ counting: relative(root, source) }, join(directory, "out"));
  const run = () =>
    spawnSync(process.execPath, [join(directory, "out/counting.mjs")], { encoding: "utf8" });

  it("LC-44: names the source file and line in each log line", () => {
    const lines = run().stdout.trim().split("\n");
    const callers = lines.map((line) => (JSON.parse(line) as { caller: string }).caller);
    assert.deepEqual(callers, ["counting.ts:10", "counting.ts:10"]);
  });

  it("names them in the stack trace of an uncaught error", () => {
    const { status, stderr } = run();
    assert.equal(status, 1);
    assert.match(stderr, /TypeError: two\n +at \S*counting\.ts:11\n/);
    assert.match(stderr, /at work \(\S*counting\.ts:9\)\n +at \S*counting\.ts:16\n/);
  });

  it("runs without its tables, and then names its own lines", () => {
    for (const file of readdirSync(join(directory, "out")).filter((name) =>
      name.endsWith(".lines"),
    )) {
      rmSync(join(directory, "out", file));
    }
    const { stdout, stderr } = run();
    assert.match(stdout, /"caller":"counting\.mjs:\d+"/);
    assert.match(stderr, /at work \(file:\S+counting\.mjs:\d+:\d+\)/);
  });
});
