/** What init containers copy out of the speaker's image. */
import assert from "node:assert/strict";
import {
  chmodSync,
  lstatSync,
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
import { afterEach, beforeEach, describe, it } from "node:test";
import { runCpTool } from "./cp-tool.ts";

describe("cp-tool", () => {
  let directory: string;
  let complaint: string;
  const at = (name: string): string => join(directory, name);
  const copy = (...words: string[]): number => {
    complaint = "";
    const output = { out: () => undefined, err: (text: string) => void (complaint += text) };
    return runCpTool(words, {}, { ...output, hasColours: false });
  };

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), "cp-tool-"));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  it("INS-4: copies a program with its mode, and its directory with what links there lead to", () => {
    writeFileSync(at("tool"), "new");
    chmodSync(at("tool"), 0o755);
    mkdirSync(at("library"));
    writeFileSync(at("library/one"), "1");
    mkdirSync(at("tool.d"));
    symlinkSync(at("library"), at("tool.d/lib"));
    symlinkSync(at("library/one"), at("tool.d/one"));
    writeFileSync(at("copy"), "old");
    assert.equal(copy(at("tool"), at("copy")), 0);
    assert.equal(copy(at("tool"), at("copy")), 0);
    assert.equal(readFileSync(at("copy"), "utf8"), "new");
    assert.equal(statSync(at("copy")).mode & 0o777, 0o755);
    for (const name of ["copy.d/one", "copy.d/lib/one"]) {
      assert.ok(lstatSync(at(name)).isFile());
      assert.equal(readFileSync(at(name), "utf8"), "1");
    }
  });

  it("says what it cannot copy, and fails, so that the pod shows it", () => {
    assert.equal(copy(at("none"), at("copy")), 1);
    assert.match(complaint, /^cp-tool: .*none/);
    assert.equal(copy(at("none")), 2);
    assert.match(complaint, /^usage: cp-tool SOURCE DESTINATION/);
  });
});
