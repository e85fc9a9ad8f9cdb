/** Parses the command line of a verb, with flags in kubectl's style. The usage text is made from the same table. */
import { parseArgs } from "node:util";
import { printable, quoted, shortened } from "../../model/kube/index.ts";
import { nearestName } from "../../model/config/index.ts";

export interface CliFlag {
  readonly type: "string" | "boolean";
  /** One letter, as in `-f`. */
  readonly short?: string;
  /** May be given more than once. */
  readonly multiple?: true;
  /** The placeholder for the value in the usage text, such as `FILE`. */
  readonly value?: string;
  readonly help: string;
  /** The allowed values. */
  readonly choices?: readonly string[];
}

export type CliFlags = Readonly<Record<string, CliFlag>>;

export interface CliVerb<Flags extends CliFlags> {
  /** `plan -f PATH [flags]` */
  readonly synopsis: string;
  /** Command lines without the word `metallb`. */
  readonly examples?: readonly string[];
  /** The description of the verb and its exit statuses, in whole lines. */
  readonly about: string;
  readonly flags: Flags;
  /** For a verb with many flags: titles, each with the names of its flags. The other flags come last. */
  readonly groups?: Readonly<Record<string, readonly string[]>>;
  /** Set if the verb takes no words: what the user should do instead. */
  readonly insteadOfWords?: string;
  /** Translates other spellings before the words are parsed. */
  readonly normalize?: (argv: readonly string[]) => readonly string[];
}

type ValueOf<Flag extends CliFlag> = Flag["type"] extends "boolean"
  ? boolean
  : Flag["multiple"] extends true
    ? readonly string[]
    : string | undefined;

export type CliValues<Flags extends CliFlags> = {
  readonly [Name in keyof Flags]: ValueOf<Flags[Name]>;
};

export type CommandLine<Flags extends CliFlags> =
  | { readonly ok: true; readonly values: CliValues<Flags>; readonly words: readonly string[] }
  /** The caller must print `text` and exit. Status 0 means standard output, 2 means standard error. */
  | { readonly ok: false; readonly exitCode: 0 | 2; readonly text: string };

/** The values of one flag, repeated or between commas. A cluster has at most 5,000 nodes. */
const maxListed = 10_000;

/** Parses the words after the verb like kubectl does. Absent flags are undefined, `false` or an empty list. */
export function parseCommandLine<Flags extends CliFlags>(
  verb: CliVerb<Flags>,
  argv: readonly string[],
): CommandLine<Flags> {
  const {
    values,
    words: bare,
    unknown,
    wrong,
  } = readWords(flagsOf(verb), verb.normalize?.(argv) ?? argv);
  if (unknown !== undefined) return refused(verb, unknown);
  if (wrong !== undefined) return misused(verb, wrong);
  if (values["help"] === true) return { ok: false, exitCode: 0, text: usageOf(verb) };
  const words = [...bare, ...(takesFiles(verb) ? ((values["file"] ?? []) as string[]) : [])];
  const [stray] = words;
  if (stray !== undefined && verb.insteadOfWords !== undefined) {
    return misused(verb, `${quoted(stray)}: ${verb.insteadOfWords}`);
  }
  const complete = Object.fromEntries(
    Object.entries(verb.flags).map(([name, flag]) => [name, values[name] ?? absent(flag)]),
  ) as CliValues<Flags>;
  return { ok: true, values: complete, words };
}

interface Refusal {
  readonly ok: false;
  readonly exitCode: 2;
  readonly text: string;
}

/** The answer to a wrong command line. */
export function misused<Flags extends CliFlags>(verb: CliVerb<Flags>, problem: string): Refusal {
  const name = verbName(verb);
  const text = `metallb ${name}: ${printable(problem)}\n\nusage: metallb ${verb.synopsis}\n'metallb ${name} -h' lists all flags.\n`;
  return { ok: false, exitCode: 2, text };
}

/** The answer to an unknown flag: one line, because it contains the fix. */
function refused(verb: CliVerb<CliFlags>, flag: string): Refusal {
  const name = verbName(verb);
  const meant = meantFlag(flag, flagsOf(verb));
  const fix =
    meant === undefined ? `'metallb ${name} -h' lists all flags` : `did you mean --${meant}?`;
  const text = `metallb ${name}: unknown flag ${printable(shortened(flag))}; ${fix}\n`;
  return { ok: false, exitCode: 2, text };
}

export function verbName({ synopsis }: CliVerb<CliFlags>): string {
  return synopsis.split(" ")[0] ?? "";
}

interface ReadWords {
  readonly values: Readonly<Record<string, unknown>>;
  readonly words: readonly string[];
  /** The first unknown flag, as the user wrote it. */
  readonly unknown?: string;
  /** The problem of the first value that does not fit its flag. */
  readonly wrong?: string;
}

/** Reads the words up to the first wrong one. */
export function readWords(flags: CliFlags, argv: readonly string[]): ReadWords {
  const options = Object.fromEntries(
    Object.entries(flags).map(([name, { type, short }]) => [
      name,
      { type, ...(short !== undefined && { short }) },
    ]),
  );
  const end = argv.includes("--") ? argv.indexOf("--") : argv.length;
  const args = argv.map((word, at) => (at < end ? withTwoDashes(word, flags) : word));
  const { tokens } = parseArgs({ args, options, strict: false, tokens: true });
  const values: Record<string, unknown> = {};
  const words: string[] = [];
  for (const token of tokens) {
    const word = args[token.index] ?? "";
    if (token.kind === "positional") {
      if (hasLongDash(word, flags)) return { values, words, unknown: word };
      words.push(token.value);
    }
    if (token.kind !== "option") continue;
    const { name } = token;
    const flag = Object.hasOwn(flags, name) ? flags[name] : undefined;
    if (flag === undefined) return { values, words, unknown: unknownFlag(token, word, flags) };
    const read = readValue(flag, token);
    if ("wrong" in read) return { values, words, wrong: `--${name} ${read.wrong}` };
    const before = values[name] as unknown[] | undefined;
    values[name] = flag.multiple ? [...(before ?? []), read.value] : read.value;
  }
  return { values, words, ...overlongList(values) };
}

function overlongList(values: Readonly<Record<string, unknown>>): { readonly wrong?: string } {
  for (const [name, value] of Object.entries(values)) {
    const count = Array.isArray(value) ? value.join().split(",").length : 0;
    if (count > maxListed)
      return { wrong: `--${name} has ${count} values, and the limit is ${maxListed}: give fewer` };
  }
  return {};
}

/** The parser takes `-srict` for one flag per letter. */
function unknownFlag({ rawName }: { rawName: string }, word: string, flags: CliFlags): string {
  const [whole = ""] = word.split("=", 1);
  return meantFlag(whole, flags) === undefined ? rawName : whole;
}

/** MetalLB's programs also accept `-namespace`. */
function withTwoDashes(word: string, flags: CliFlags): string {
  const [, name = ""] = /^-(\w[\w-]+)(?:=|$)/.exec(word) ?? [];
  return Object.hasOwn(flags, name) ? `-${word}` : word;
}

/** Text processors replace two dashes by one long dash. */
function hasLongDash(word: string, flags: CliFlags): boolean {
  return /^(?!-)[\p{Pd}\u2212]/u.test(word) && meantFlag(word, flags) !== undefined;
}

/** The intended flag for a word that begins with any kind of dashes. */
function meantFlag(word: string, flags: CliFlags): string | undefined {
  const name = word.replace(/^[\p{Pd}\u2212]+/u, "");
  return name.length > 1 ? nearestName(name, Object.keys(flags)) : undefined;
}

interface GivenValue {
  readonly name: string;
  readonly rawName: string;
  readonly value: string | undefined;
  readonly inlineValue: boolean | undefined;
}

type ReadValue = { readonly value: string | boolean } | { readonly wrong: string };

/** The value, or its problem as the end of a sentence that begins with the flag's name. */
function readValue(
  flag: CliFlag,
  { name, rawName, value: given, inlineValue }: GivenValue,
): ReadValue {
  if (flag.type === "boolean") return readTruth(given);
  if (given === undefined) {
    return { wrong: `needs a value: --${name}=${placeholderOf(flag)}` };
  }
  if (!inlineValue && /^-./.test(given)) {
    const fix = `write --${name}=VALUE if it is the value`;
    return { wrong: `needs a value, and ${quoted(given)} looks like a flag: ${fix}` };
  }
  // `-o=json` means `-o json`, but the parser returns the equals sign of a short flag as part of the value.
  const value = inlineValue && !rawName.startsWith("--") ? given.replace(/^=/, "") : given;
  const { choices = [value] } = flag;
  if (choices.includes(value)) return { value };
  return { wrong: `${quoted(value)}: it must be one of ${choices.join(", ")}` };
}

function readTruth(given = "true"): ReadValue {
  const value = truths.get(given);
  return value === undefined ? { wrong: `${quoted(given)}: it is true or false` } : { value };
}

const truths: ReadonlyMap<string, boolean> = new Map([
  ["true", true],
  ["false", false],
]);

/** Includes the flags that every verb has. */
export function flagsOf(verb: CliVerb<CliFlags>): CliFlags {
  const help = "the same as PATH without a flag";
  return {
    ...(takesFiles(verb) && {
      file: { type: "string", short: "f", multiple: true, value: "PATH", help },
    }),
    ...verb.flags,
    help: { type: "boolean", short: "h", help: "print this" },
  };
}

/** The words of this verb are files, which users of kubectl pass with `-f`. */
function takesFiles({ synopsis, flags }: CliVerb<CliFlags>): boolean {
  return flags["file"] === undefined && /^\S+ (?:PATH|FILE)/.test(synopsis);
}

function absent({ type, multiple }: CliFlag): unknown {
  if (type === "boolean") return false;
  return multiple ? [] : undefined;
}

export function placeholderOf({ choices, value = "TEXT" }: CliFlag): string {
  return choices?.join("|") ?? value;
}

function usageOf(verb: CliVerb<CliFlags>): string {
  const examples = verb.examples?.map((line) => `\n  metallb ${line}`).join("");
  const parts = [`usage: metallb ${verb.synopsis}`, verb.about, ...flagTables(verb)];
  return `${[...parts, ...(examples ? [`Examples:${examples}`] : [])].join("\n\n")}\n`;
}

function flagTables(verb: CliVerb<CliFlags>): string[] {
  const flags = Object.entries(flagsOf(verb));
  if (verb.groups === undefined) {
    const widest = Math.max(...flags.map((entry) => flagTitle(...entry).length));
    return [flagTable(flags, Math.min(34, widest), (help) => [help])];
  }
  const grouped = Object.values(verb.groups).flat();
  const others = flags.map(([name]) => name).filter((name) => !grouped.includes(name));
  // With the 26 columns before them the rows fit a terminal of 80.
  const inRows = (help: string): string[] => help.match(/\S.{0,53}(?= |$)|\S+/g)!;
  return Object.entries({ ...verb.groups, "Other flags": others }).map(([title, names]) => {
    const own = flags.filter(([name]) => names.includes(name));
    return `${title}:\n${flagTable(own, 24, inRows)}`;
  });
}

function flagTitle(name: string, flag: CliFlag): string {
  const letter = flag.short === undefined ? "    " : `-${flag.short}, `;
  return `  ${letter}--${name}${flag.type === "boolean" ? "" : ` ${placeholderOf(flag)}`}`;
}

function flagTable(
  flags: readonly (readonly [string, CliFlag])[],
  width: number,
  inRows: (help: string) => string[],
): string {
  const nextRow = `\n${"".padEnd(width)}  `;
  const lines = flags.map(([name, flag]) => {
    const [title, help] = [flagTitle(name, flag), inRows(flag.help).join(nextRow)];
    return title.length > width ? `${title}${nextRow}${help}` : `${title.padEnd(width)}  ${help}`;
  });
  return lines.join("\n");
}
