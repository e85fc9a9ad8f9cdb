import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseCommandLine, readWords } from "./command-line.ts";

const verb = {
  synopsis: "weigh PATH... [flags]",
  about: "Weighs.\nExit status: 0.",
  flags: {
    file: { type: "string", short: "f", multiple: true, value: "PATH", help: "what to weigh" },
    output: { type: "string", short: "o", choices: ["text", "json"], help: "form" },
    exact: { type: "boolean", help: "every gram" },
  },
} as const;

describe("parseCommandLine", () => {
  it("takes flags before, between and after words", () => {
    const parsed = parseCommandLine(verb, ["a", "-f", "x", "--file=y", "b", "-ojson"]);
    assert.deepEqual(parsed, {
      ok: true,
      values: { file: ["x", "y"], output: "json", exact: false },
      words: ["a", "b"],
    });
    const bare = parseCommandLine(verb, []);
    assert.deepEqual(bare.ok && bare.values, { file: [], output: undefined, exact: false });
  });

  it("prints the usage on -h with status 0", () => {
    const parsed = parseCommandLine(verb, ["-h"]);
    assert.ok(!parsed.ok && parsed.exitCode === 0);
    assert.match(parsed.text, /^usage: metallb weigh PATH\.\.\. \[flags\]\n\nWeighs\.\nExit/);
    assert.match(parsed.text, /\n {2}-f, --file PATH {9}what to weigh\n/);
    assert.match(parsed.text, /\n {2}-o, --output text\|json {2}form\n/);
  });

  it("takes a value behind an equals sign, as kubectl does", () => {
    for (const argv of [
      ["-o=json"],
      ["-o", "json"],
      ["--output=json"],
      ["--exact=false", "-ojson"],
    ]) {
      const parsed = parseCommandLine(verb, argv);
      assert.deepEqual(parsed.ok && parsed.values, { file: [], output: "json", exact: false });
    }
    const parsed = parseCommandLine(verb, ["-f=a=b", "--file==c", "-f", "=d", "-f", "-"]);
    assert.deepEqual(parsed.ok && parsed.values.file, ["a=b", "=c", "=d", "-"]);
  });

  it("takes a long flag with one dash, as MetalLB's programs do, but no file behind --", () => {
    const { words, values } = readWords(verb.flags, ["-exact", "-output=json", "--", "-file"]);
    assert.deepEqual([words, values], [["-file"], { exact: true, output: "json" }]);
  });

  it("takes files with -f too where the words are files", () => {
    const lint = { synopsis: "lint PATH... [flags]", about: "", flags: {} };
    const parsed = parseCommandLine(lint, ["-f", "a", "b", "-f=c"]);
    assert.deepEqual(parsed, { ok: true, values: {}, words: ["b", "a", "c"] });
  });

  it("refuses an unknown flag in one line, with the name that was meant", () => {
    for (const [flag, fix] of [
      ["--ouptut=json", "did you mean --output?"],
      ["--FILE", "did you mean --file?"],
      ["-eaxct=true", "did you mean --exact?"],
      ["\u2013exact", "did you mean --exact?"],
      ["--heavy", "'metallb weigh -h' lists all flags"],
      ["-x", "'metallb weigh -h' lists all flags"],
    ] as const) {
      const parsed = parseCommandLine(verb, ["a", flag, "b"]);
      const text = `metallb weigh: unknown flag ${flag.replace(/=.*/, "")}; ${fix}\n`;
      assert.deepEqual(parsed, { ok: false, exitCode: 2, text });
    }
  });

  it("refuses a value that is missing or does not fit, with status 2", () => {
    for (const [argv, problem] of [
      [["-f"], "--file needs a value: --file=PATH"],
      [["-f", "--exact"], '--file needs a value, and "--exact" looks like a flag'],
      [["-o", "xml"], '--output "xml": it must be one of text, json'],
      [["--exact=yes"], '--exact "yes": it is true or false'],
    ] as const) {
      const parsed = parseCommandLine(verb, argv);
      assert.ok(!parsed.ok && parsed.exitCode === 2, argv.join(" "));
      assert.ok(parsed.text.startsWith(`metallb weigh: ${problem}`), parsed.text);
      assert.match(parsed.text, /\n\nusage: metallb weigh PATH/);
    }
  });
});
