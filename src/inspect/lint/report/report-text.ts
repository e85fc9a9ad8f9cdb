/** The report for people in the format of compilers: position, problem, line and fix. */
import { firstFew, counted } from "../../../base/index.ts";
import { isError } from "../../../model/config/index.ts";
import { printable } from "../../../model/kube/index.ts";
import type { LintReport } from "../lint-finding.ts";
import type { FileFinding, ManifestFile, Position } from "../../manifests/index.ts";

/** Adds the escape codes of a terminal to a text, or returns it unchanged. */
export type Paint = (style: "bold" | "red" | "yellow" | "cyan", text: string) => string;

/** All findings, and one line with their number. */
export function reportText(
  { findings, passedOver, notes = [] }: LintReport,
  files: readonly ManifestFile[],
  paint: Paint,
): string {
  const texts = new Map(files.map(({ name, text }) => [name, text]));
  const shown = new Map<string, ShownText>();
  const shownOf = (file: string): ShownText => {
    const fileText = shown.get(file) ?? shownText(texts.get(file) ?? "");
    shown.set(file, fileText);
    return fileText;
  };
  const lines = findings.flatMap((finding) => [
    ...findingLines(finding, shownOf(finding.file ?? ""), paint),
    "",
  ]);
  const sum = [
    ...notes.map((note) => `note: ${printable(note)}`),
    ...skippedFiles(passedOver),
    summary(findings, files.length),
  ];
  return `${[...lines, ...sum].join("\n")}\n`;
}

function skippedFiles(files: readonly string[]): string[] {
  if (files.length === 0) return [];
  const verb = files.length === 1 ? "holds" : "hold";
  const names = firstFew(files);
  return [printable(`${counted(files.length, "file")} ${verb} no Kubernetes objects: ${names}`)];
}

function summary(findings: readonly FileFinding[], files: number): string {
  const errors = findings.filter(isError).length;
  const counts = [counted(errors, "error"), counted(findings.length - errors, "warning")];
  return `${counts.join(", ")} in ${counted(files, "file")}`;
}

function findingLines(finding: FileFinding, shown: ShownText, paint: Paint): string[] {
  const { code, severity, object, path, message, fix, file, line, column = 1 } = finding;
  const place = [file, line, line && column].filter((part) => part !== undefined).join(":");
  const colour = severity === "error" ? "red" : "yellow";
  const where = [object, path].filter((part) => part !== "").join(" ");
  const head = `${paint(colour, `${severity} ${code}`)}: ${printable(message)}`;
  const source = line === undefined ? undefined : shown.lineAt(line);
  // If the text has a syntax error, any line may contain the password.
  const isSecret = path === "" ? shown.hasSecret : secretField.test(path);
  const isHidden = source === undefined || source.mayHoldSecret || isSecret;
  return [
    `${paint("bold", `${printable(place)}:`)} ${head}`,
    ...(isHidden ? [] : sourceLines(source.text, { line: line ?? 1, column }, paint)),
    ...(where === "" ? [] : [`  in ${printable(where)}`]),
    `  ${paint("cyan", "fix:")} ${printable(fix)}`,
    ...exampleLines(finding),
  ];
}

/** The example objects of a finding, with one item for each line. */
export function exampleLines({ example = "" }: Pick<FileFinding, "example">): string[] {
  const lines = example === "" ? [] : example.trimEnd().split("\n");
  return lines.map((line) => `    ${printable(line)}`);
}

interface ShownText {
  readonly lineAt: (line: number) => ShownLine | undefined;
  readonly hasSecret: boolean;
}

interface ShownLine {
  readonly text: string;
  /** LOG-3: such a line is not shown. */
  readonly mayHoldSecret: boolean;
}

const secretWord = /pass|secret/i;
/** A URL with a user or with a token, as remote bases have them. */
const secretUrl = /:\/\/[^\s/@]{1,500}@|:[^\s/@:]{1,500}@|[?&]\w{0,20}(?:token|key|sig)\w{0,20}=/i;
const secretField = /pass[^.]*$/i;

/** `key: ...` or `- key: ...`, also in quotes. */
const beginsWithKey = /^[\s-]*(?:"[^"]*"|'[^']*'|[^\s"'{}[\],:#]+)\s*:(?:\s|$)/;

/**
 * A password may be on a line below its key. So the lines after a key with that word count as well, up to the next key.
 * The lines are found once, because many findings may need theirs. Only their offsets are kept, as a file may have a million.
 */
function shownText(text: string): ShownText {
  const starts: number[] = [];
  const secrets = new Set<number>();
  let isAfterSecret = false;
  for (const { 1: line = "", index } of text.matchAll(/([^\r\n]*)(?:\r\n?|\n|$)/g)) {
    isAfterSecret = secretWord.test(line) || (isAfterSecret && !beginsWithKey.test(line));
    if (isAfterSecret || secretUrl.test(line)) secrets.add(starts.length + 1);
    starts.push(index);
  }
  const lineAt = (line: number): ShownLine | undefined => {
    if (starts[line - 1] === undefined) return undefined;
    const whole = text.slice(starts[line - 1], starts[line]);
    const ending = /\r?\n?$/.exec(whole.slice(-2))?.[0].length ?? 0;
    const shown = whole.slice(whole.startsWith("\ufeff") ? 1 : 0, whole.length - ending);
    return { text: shown, mayHoldSecret: secrets.has(line) };
  };
  return { lineAt, hasSecret: secretWord.test(text) };
}

const maxShown = 160;

/** The line, with a caret below the value. */
function sourceLines(source: string, { line, column }: Position, paint: Paint): string[] {
  const shown = printable(source.slice(0, maxShown).replaceAll("\t", " "));
  const before = printable(source.slice(0, column - 1).replaceAll("\t", " ")).length;
  const gutter = `  ${line} | `;
  if (column > maxShown) return [gutter + shown];
  return [gutter + shown, " ".repeat(gutter.length + before) + paint("red", "^")];
}
