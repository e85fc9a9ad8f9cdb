/** Nothing that users rely on goes away. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { before, describe, it } from "node:test";
import {
  addPromised,
  everPromised,
  listPath,
  missingFrom,
  readPromised,
} from "../tools/surface/promised.ts";
import { publicSurface } from "../tools/surface/public-surface.ts";
import { whyNot } from "./support/needs.ts";

const root = dirname(import.meta.dirname);

describe("the public surface", { timeout: 300_000 }, () => {
  const promised = readPromised(root);
  let surface: string[];
  before(async () => {
    surface = await publicSurface();
  });

  const assertNone = (lines: readonly string[], advice: string): void =>
    assert.ok(lines.length === 0, `${advice}:\n${lines.join("\n")}`);

  it("PUB-1: has everything that the list promises", () => {
    assertNone(
      missingFrom(surface, promised),
      "bring these back; a new name goes beside the old one",
    );
  });

  it("PUB-1: is listed in full", () => {
    assertNone(missingFrom(promised, surface), "run npm run -s surface to promise these");
  });

  it("PUB-2: is in a list that has lost no line of an earlier commit", () => {
    assertNone(missingFrom(promised, everPromised(root)), `put these back into ${listPath}`);
  });

  it("has no JSON whose fields are hidden from the list", () => {
    // The value of a finding is a part of the user's configuration.
    const hidden = surface.filter(
      (line) => line.endsWith(" any") && !line.endsWith(".findings[].value any"),
    );
    assertNone(hidden, "give these values a type");
  });
});

describe("the list of the public surface", () => {
  const skip = whyNot("git");
  it(
    "PUB-2: only grows by its tool, and its history shows a line that was removed by hand",
    { skip },
    (context) => {
      const directory = mkdtempSync(join(tmpdir(), "surface-"));
      context.after(() => rmSync(directory, { recursive: true }));
      // In a hook of git, variables would point at the project's own repository.
      const env = { PATH: process.env["PATH"] };
      const git = (...words: string[]) =>
        execFileSync(
          "git",
          ["-c", "user.name=test", "-c", "user.email=test@example.org", ...words],
          { cwd: directory, env, stdio: "pipe" },
        );
      git("init");
      mkdirSync(join(directory, "docs"));
      addPromised(directory, ["verb a", "verb b"]);
      assert.deepEqual(addPromised(directory, ["verb b", "verb c"]), ["verb c"]);
      git("add", ".");
      git("commit", "--message=Promise");
      writeFileSync(join(directory, listPath), "verb b\nverb c\n");
      git("commit", "--all", "--message=Remove");
      assert.deepEqual(missingFrom(readPromised(directory), everPromised(directory)), ["verb a"]);
    },
  );
});
