/**
 * `npm run -s rules`: prints the number of rules in each family, and how many have a test. With a family it lists the
 * rules without one.
 */
import { isTested, readRuleBook, type Rule } from "./rule-book.ts";

const book = readRuleBook();
const families = Map.groupBy(book.rules, ({ family }) => family);

function summary(): string[] {
  const rows = [...families].map(([family, rules]) => {
    const marked = (mark: Rule["mark"]): number =>
      rules.filter((rule) => rule.mark === mark).length;
    const tested = rules.filter((rule) => isTested(rule, book)).length;
    return row([family, rules.length, tested, marked("not built yet"), marked("background")]);
  });
  return [row(["FAMILY", "RULES", "TESTED", "NOT BUILT YET", "BACKGROUND"]), ...rows];
}

function row([first = "", ...rest]: readonly (string | number)[]): string {
  return `${first}`.padEnd(7) + rest.map((cell) => `${cell}`.padStart(15)).join("");
}

function untested(rules: readonly Rule[]): string[] {
  const found = rules.filter((rule) => !isTested(rule, book));
  if (found.length === 0) return ["each has a test"];
  return found.map(({ id, mark = "no test", path, line }) => {
    return `${id.padEnd(9)} ${mark.padEnd(14)} ${path}:${line}`;
  });
}

const [asked] = process.argv.slice(2);
const rules = families.get(asked?.toUpperCase() ?? "");
if (asked !== undefined && rules === undefined) {
  process.stderr.write(`no family "${asked}"; one of: ${[...families.keys()].join(", ")}\n`);
  process.exit(1);
}
const lines = rules === undefined ? summary() : untested(rules);
process.stdout.write(`${lines.join("\n")}\n`);
