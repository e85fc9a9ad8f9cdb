import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LineProgram } from "./line-program.ts";
import { LogRecords } from "./log-records.ts";

describe("LogRecords", () => {
  it("leaves out a half-written line until it is complete, and lines that are no JSON", async () => {
    let text = 'plain\n{"op":"a"}\n{"op":';
    const log = LogRecords.ofText(() => text);
    assert.deepEqual(log.all(), [{ op: "a" }]);
    const waiting = log.expect({ op: "b" });
    text += '"b"}\n';
    assert.deepEqual(await waiting, { op: "b" });
  });

  it("matches by values, regular expressions and functions", () => {
    const log = LogRecords.ofText(() => '{"msg":"one","ips":["a"]}\n{"msg":"two"}\n{}\n');
    assert.equal(log.all({ ips: ["a"] }).length, 1);
    assert.equal(log.all({ msg: /o|undefined/ }).length, 2);
    assert.equal(log.all({ msg: "one", ips: [] }).length, 0);
    assert.equal(log.all(({ msg }) => msg === undefined).length, 1);
  });

  it("counts from its cursor", async () => {
    let text = '{"op":"a","n":1}\n';
    const later = LogRecords.ofText(() => text).fromNow();
    text += '{"op":"a","n":2}\n{"op":"a","n":3}\n';
    assert.deepEqual(await later.expect({ op: "a" }, 2), { op: "a", n: 3 });
  });

  it("fails when the program ends, and shows what was expected and logged", async () => {
    const { log } = new LineProgram(["sh", "-c", `echo '{"op":"a"}'; echo broken >&2`]);
    await assert.rejects(log.expect({ op: "b" }), /ended.*op: 'b'.*\n\{"op":"a"\}\nbroken/);
  });
});
