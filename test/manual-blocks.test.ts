/**
 * Lints every block of docs/getting-started/ and docs/guides/, so a new page needs no edit here. The chapters in
 * test/cluster/ run many of them too.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, it } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { isRecord } from "../src/base/index.ts";
import { parseCommandLine } from "../src/cli/terminal/command-line.ts";
import { verbs } from "../src/cli/verbs.ts";
import { lintDocuments } from "../src/inspect/lint/index.ts";
import {
  blocksOf,
  commandsIn,
  readPage,
  repositoryRoot,
  scriptOf,
  spansOf,
  taskPages,
  yamlIn,
} from "./support/manual-pages.ts";

const read = (path: string): string => readFileSync(join(repositoryRoot, path), "utf8");
const pages = taskPages();
const blocks = pages.flatMap(blocksOf);
const scripts = blocks
  .map((block) => ({ place: block.place, text: scriptOf(block) }))
  .filter(({ text }) => text !== "");
const commands = scripts.flatMap(({ place, text }) =>
  commandsIn(text).map((words) => ({ place, words })),
);
const yamls = [
  ...blocks.filter(({ language }) => language === "yaml"),
  ...scripts.flatMap(({ place, text }) => yamlIn(text).map((yaml) => ({ place, text: yaml }))),
];

/** The words after `metallb`, also if it is called as a plugin, by npm or in a pod. Undefined for another command. */
function metallbWords(words: readonly string[]): readonly string[] | undefined {
  const line = words.join(" ");
  const start = /^(?:(?:kubectl (?:exec .* -- )?)?metallb|npm run (?:-s )?metallb --) /.exec(line);
  return start === null ? undefined : words.slice(start[0].split(" ").length - 1);
}

async function refusalOf([name = "", ...rest]: readonly string[]): Promise<string | undefined> {
  if (["help", "--help"].includes(name)) return undefined;
  if (!Object.hasOwn(verbs, name)) return `there is no verb "${name}"`;
  const verb = await verbs[name]?.define?.();
  const parsed = verb && parseCommandLine(verb, rest);
  return parsed?.ok === false && parsed.exitCode !== 0 ? parsed.text.split("\n")[0] : undefined;
}

async function refusals(all: readonly (typeof commands)[number][]): Promise<string[]> {
  const found = all.map(async ({ place, words }) => {
    const refusal = await refusalOf(metallbWords(words) ?? ["help"]);
    return refusal === undefined ? [] : [`${place}: ${refusal}`];
  });
  return (await Promise.all(found)).flat();
}

describe("the commands of getting started and the guides", () => {
  it("are in blocks of a language that a test reads", () => {
    assert.ok(commands.length > 100, `only ${commands.length} commands were seen`);
    const known = ["sh", "console", "yaml", "json", "text", "mermaid", ""];
    // test/bgp/guide.test.ts gives those to real routers.
    const ofRouters = /^docs\/guides\/bgp\.md:\d+ (?:frr|bird|toml)$/;
    const unread = blocks
      .filter(({ language }) => !known.includes(language))
      .map(({ place, language }) => `${place} ${language}`)
      .filter((block) => !ofRouters.test(block));
    const disguised = blocks
      .filter(({ language }) => ["text", ""].includes(language))
      .filter(({ text }) => /^(?:kubectl |helm |apiVersion: )/.test(text))
      .map(({ place }) => place);
    assert.deepEqual([...unread, ...disguised], []);
  });

  it("have the syntax of the shell", () => {
    for (const { place, text } of scripts) {
      const { status, stderr } = spawnSync("bash", ["-n"], { input: text, encoding: "utf8" });
      assert.deepEqual({ place, status, stderr }, { place, status: 0, stderr: "" });
    }
  });

  it("name only files of the repository that exist", () => {
    const missing = commands.flatMap(({ place, words }) =>
      words
        .flatMap((word) => /(?:^|=)((?:manifests|charts|docs)\/[\w./-]+)$/.exec(word)?.[1] ?? [])
        .filter((path) => !existsSync(join(repositoryRoot, path)))
        .map((path) => `${place}: ${path}`),
    );
    assert.deepEqual(missing, []);
  });

  it("use only verbs and flags that metallb has", async () => {
    const own = commands.filter(({ words }) => metallbWords(words) !== undefined);
    assert.ok(own.length > 20, `only ${own.length} commands of metallb were seen`);
    assert.deepEqual(await refusals(own), []);
  });

  it("give a verb of metallb only flags that it has in running text too", async () => {
    const spans = pages.flatMap((place) =>
      spansOf(place).flatMap((span) => commandsIn(span).map((words) => ({ place, words }))),
    );
    assert.deepEqual(await refusals(spans), []);
  });
});

interface ValuesSchema {
  readonly properties?: Readonly<Record<string, ValuesSchema>>;
  readonly items?: ValuesSchema;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, ValuesSchema>>;
}

const chartSchema = JSON.parse(read("charts/metallb-ts/values.schema.json")) as ValuesSchema;

/** The paths of values that the schema does not name, where it names any. */
function unknownValues(value: unknown, schema: ValuesSchema, path: string): string[] {
  const { properties, items = {} } = chartSchema.$defs?.[basename(schema.$ref ?? "")] ?? schema;
  if (Array.isArray(value)) return value.flatMap((item) => unknownValues(item, items, path));
  if (!isRecord(value) || properties === undefined) return [];
  return Object.entries(value).flatMap(([key, field]) => {
    const below = properties[key];
    return below === undefined ? `${path}.${key}` : unknownValues(field, below, `${path}.${key}`);
  });
}

describe("the YAML of getting started and the guides", () => {
  const hasObjects = ({ text }: { text: string }): boolean => /^(?:apiVersion|kind):/m.test(text);

  it("can be parsed, and so can their JSON", () => {
    const errors = yamls.flatMap(({ place, text }) =>
      parseAllDocuments(text).flatMap((document) =>
        document.errors.map(({ message }) => `${place}: ${message}`),
      ),
    );
    assert.deepEqual(errors, []);
    for (const { place, language, text } of blocks) {
      if (language === "json") assert.doesNotThrow(() => JSON.parse(text), place);
    }
  });

  it("has objects in which metallb lint finds nothing", () => {
    const all = yamls.filter(hasObjects);
    assert.ok(all.length > 10, `only ${all.length} blocks with objects were seen`);
    const findings = all.flatMap(({ place, text }) =>
      lintDocuments([{ name: place, text }], {
        bgpType: undefined,
        namespace: "metallb-system",
      }).findings.map(({ code, path, message }) => `${place}: ${code} ${path}: ${message}`),
    );
    assert.deepEqual(findings, []);
  });

  it("has only values that the chart knows", () => {
    const all = yamls
      .filter((yaml) => !hasObjects(yaml))
      .map(({ place, text }) => ({ place, values: parse(text) as object }))
      .filter(({ values }) => Object.keys(values).some((key) => chartSchema.properties?.[key]));
    assert.notEqual(all.length, 0);
    assert.deepEqual(
      all.flatMap(({ place, values }) => unknownValues(values, chartSchema, `${place}: `)),
      [],
    );
  });
});

it("the guide to monitoring says what to do for each alert, and names no other", () => {
  const alerts = read("manifests/monitoring/alerts.yaml").match(/(?<=- alert: )\w+/g) ?? [];
  const rows = readPage("guides/monitoring.md").matchAll(/^\| (`MetalLB[^|]+) \| .+ \| .+ \|$/gm);
  const explained = [...rows].flatMap(([, names = ""]) => names.match(/\w+/g) ?? []);
  assert.notEqual(alerts.length, 0);
  assert.deepEqual(explained.toSorted(), alerts.toSorted());
});
