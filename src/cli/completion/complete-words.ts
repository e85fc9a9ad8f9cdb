/** Proposes words for the end of a command line, from the tables that also parse it. */
import {
  flagsOf,
  placeholderOf,
  readWords,
  type CliFlags,
  type CliVerb,
} from "../terminal/command-line.ts";

export interface Candidate {
  readonly text: string;
  readonly help: string;
}

export interface Completion {
  readonly candidates: readonly Candidate[];
  /** The shell should propose file names too. */
  readonly takesFiles: boolean;
  /** The flag or usage word whose value the user is typing, and the part typed so far. */
  readonly wanted?: string;
  readonly start?: string;
}

/** `before` has the words after the verb; `last` is the word that the user is typing, perhaps empty. */
export function completeWords(
  verb: CliVerb<CliFlags>,
  before: readonly string[],
  last: string,
): Completion {
  const flags = flagsOf(verb);
  const [, given, start = ""] = /^(--?[\w-]+)=(.*)$/s.exec(last) ?? [
    undefined,
    before.at(-1),
    last,
  ];
  const [name, flag] =
    Object.entries(flags).find(([name, { short }]) =>
      [`--${name}`, `-${short}`].includes(given ?? ""),
    ) ?? [];
  if (flag?.type === "string") {
    return { ...completeValue(placeholderOf(flag), start), wanted: name ?? "", start };
  }
  if (last.startsWith("-")) {
    const known = Object.entries(flags).map(([name, { help }]) => ({ text: `--${name}`, help }));
    return { candidates: startingWith(last, known), takesFiles: false };
  }
  const expected = expectedWords(verb);
  const { length } = readWords(flags, before).words;
  const repeated = expected.at(-1)?.endsWith("...") ? expected.at(-1) : undefined;
  const wanted = expected[length] ?? repeated ?? "";
  return { ...completeValue(wanted, last), wanted, start: last };
}

/** The part `PATH...` of `lint PATH... [flags]`. */
function expectedWords({ synopsis }: CliVerb<CliFlags>): string[] {
  const [, ...words] = synopsis.split(" ");
  const end = words.findIndex((word) => /^[[-]/.test(word));
  return end < 0 ? words : words.slice(0, end);
}

/** In `PATH|cluster` the word in small letters is a literal value. */
function completeValue(placeholder: string, start: string): Completion {
  const words = placeholder.split("|").filter((word) => /^[a-z]/.test(word));
  const known = words.map((text) => ({ text, help: "" }));
  return { candidates: startingWith(start, known), takesFiles: /FILE|PATH/.test(placeholder) };
}

export function startingWith(start: string, known: readonly Candidate[]): Candidate[] {
  return known.filter(({ text }) => text.startsWith(start));
}
