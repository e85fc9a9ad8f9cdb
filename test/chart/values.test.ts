/**
 * The effect of each value on the chart's objects. expected/values.txt lists it line by line. WRITE_EXPECTED=1 writes
 * that file again, and `git diff` shows the changes.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { before, describe, it } from "node:test";
import { parse } from "yaml";
import { missing } from "../../tools/go-programs.ts";
import { changesOf, chartDirectory, compareWithExpected, render } from "./rendered.ts";
import { valueChanges } from "./value-changes.ts";

/** For frr-k8s, which is not in the chart (former-values.test.ts). */
const withoutEffect = ["frrk8s", "frr-k8s"];
/** About the custom resource definitions, which renders here leave out (chart.test.ts). */
const ofDefinitions = ["crds.enabled", "crds.keep"];
/** Has an effect only with APIs of a cluster, which renders here lack (speaker-policy.test.ts). */
const ofPolicy = "speaker.admissionPolicy";
/** configured-release.test.ts has these. */
const ofObjects = "configuration";
/** The values are merged in this order. A list replaces the earlier one. */
const merged = (base: unknown, other: unknown): unknown => {
  const areMaps = [base, other].every((value) => value?.constructor === Object);
  if (!areMaps) return other;
  const result = { ...(base as Record<string, unknown>) };
  for (const [key, value] of Object.entries(other as object)) {
    result[key] = merged(result[key], value);
  }
  return result;
};

const atPath = (path: string, value: unknown): unknown =>
  path.split(".").reduceRight((inner, key) => ({ [key]: inner }), value);

describe("values of the chart", { skip: missing("helm3") }, () => {
  /** For each value its path and its new value, and then one line for each difference. */
  let effects: string[][];

  before(() => {
    effects = valueChanges.flatMap(({ beside, to }) => {
      const plain = render(beside);
      return Object.entries(to).map(([path, value]) => {
        const changed = render(merged(beside, atPath(path, value)) as object);
        return [`${path}: ${JSON.stringify(value)}`, ...changesOf(plain, changed)];
      });
    });
  });

  it("INS-38: change what they name, and nothing else", () => {
    const lines = effects.flatMap(([value = "", ...rest]) => [
      value,
      ...rest.map((line) => `  ${line}`),
    ]);
    compareWithExpected("values.txt", lines);
  });

  it("have an effect, each", () => {
    assert.deepEqual(
      effects.filter((lines) => lines.length === 1),
      [],
    );
  });

  it("are all tried here", () => {
    const tried = valueChanges.flatMap(({ to }) =>
      Object.entries(to).flatMap(([path, value]) => [path, ...leavesOf(value, path)]),
    );
    const known = [...tried, ...withoutEffect, ...ofDefinitions, ofPolicy, ofObjects];
    const isWithin = (inner: string, outer: string): boolean =>
      inner === outer || inner.startsWith(`${outer}.`);
    const all = leavesOf(parse(readFileSync(join(chartDirectory, "values.yaml"), "utf8")));
    assert.ok(all.length > 100);
    const forgotten = all.filter(
      (leaf) => !known.some((path) => isWithin(leaf, path) || isWithin(path, leaf)),
    );
    assert.deepEqual(forgotten, []);
  });
});

/** Paths of all values that hold no further ones. */
function leavesOf(value: unknown, path = ""): string[] {
  if (value?.constructor !== Object || Object.keys(value).length === 0) return [path];
  return Object.entries(value).flatMap(([key, field]) =>
    leavesOf(field, path === "" ? key : `${path}.${key}`),
  );
}
