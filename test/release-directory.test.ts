/** What `npm run release -- --to DIR` does to the files in DIR. */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, it } from "node:test";
import { deliver } from "../tools/release/output-directory.ts";

describe("the directory of a release", () => {
  let work: string;
  let to: string;

  beforeEach(() => {
    work = mkdtempSync(join(tmpdir(), "metallb-release-"));
    to = join(work, "to");
    mkdirSync(to);
  });
  afterEach(() => rmSync(work, { recursive: true }));

  function release(version: string): void {
    const made = mkdtempSync(join(work, "made-"));
    for (const name of [`metallb-ts-${version}-chart.tgz`, "metallb.yaml"]) {
      writeFileSync(join(made, name), version);
    }
    deliver(made, to);
  }

  it("loses an earlier release, and nothing else", () => {
    const others = ["metallb-ts-v1-notes.txt", "thesis"];
    for (const name of others) writeFileSync(join(to, name), "mine");
    release("v1");
    release("v2");
    const made = ["SHA256SUMS", "metallb-ts-v2-chart.tgz", "metallb.yaml"];
    assert.deepEqual(readdirSync(to).sort(), [...made, ...others].sort());
    assert.doesNotMatch(readFileSync(join(to, "SHA256SUMS"), "utf8"), /thesis|v1/);
  });

  for (const name of ["metallb.yaml", "SHA256SUMS"]) {
    it(`stays as it is if the user has edited its ${name}`, () => {
      release("v1");
      writeFileSync(join(to, name), "mine");
      const before = readdirSync(to);
      assert.throws(() => release("v2"), /is not as a release wrote it.*move it away/);
      assert.deepEqual(readdirSync(to), before);
      assert.equal(readFileSync(join(to, name), "utf8"), "mine");
    });
  }
});
