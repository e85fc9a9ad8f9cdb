import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { printable, quoted } from "./user-text.ts";

describe("texts of users", () => {
  it("are quoted on one line, without characters that control a terminal", () => {
    for (const [text, shown] of [
      ["lan", '"lan"'],
      ["café ☕", '"café ☕"'],
      ["\u001b[31mred\u009b0m", String.raw`"\x1b[31mred\x9b0m"`],
      ["a\r\n\tb\u2028c", String.raw`"a\r\n\tb\u{2028}c"`],
      ["txt\u202egpj\u{e0041}", String.raw`"txt\u{202e}gpj\u{e0041}"`],
      ['a" b\\', String.raw`"a\" b\\"`],
      ["x".repeat(200_000), `"${"x".repeat(100)}… (200000 characters)"`],
    ] as const) {
      assert.equal(quoted(text), shown);
      assert.equal(printable(quoted(text)), shown);
    }
  });
});
