/** What all verbs do around their own work: parse the command line, and turn a user's mistake into a message. */
import { printable } from "../../model/kube/index.ts";
import { InputLimitError } from "../../platform/process/bounded-input.ts";
import {
  type CliFlags,
  type CliValues,
  type CliVerb,
  misused,
  verbName,
  parseCommandLine,
} from "./command-line.ts";
import { type Output, processOutput } from "./output.ts";

/** An input that cannot be read; the message is one line for users. */
export class UnreadableError extends Error {
  override readonly name = "UnreadableError";

  constructor(message: string, options?: ErrorOptions) {
    super(printable(message), options);
  }
}

/** A command line whose words and flags do not fit together. The usage follows the message. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

export interface VerbCall<Verb extends CliVerb<CliFlags>> {
  readonly flags: CliValues<Verb["flags"]>;
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly output: Output;
}

/** Resolves with the exit status. */
export interface VerbProgram {
  (argv: readonly string[], env: NodeJS.ProcessEnv, output?: Output): Promise<number>;
  readonly verb: CliVerb<CliFlags>;
}

/** `work` returns the exit status. If it throws one of the errors above or an `InputLimitError`, the status is 2. */
export function verbProgram<Verb extends CliVerb<CliFlags>>(
  verb: Verb,
  work: (call: VerbCall<Verb>) => Promise<number> | number,
): VerbProgram {
  const run = async (
    argv: readonly string[],
    env: NodeJS.ProcessEnv,
    output = processOutput(env),
  ) => {
    const line = parseCommandLine<Verb["flags"]>(verb, argv);
    if (!line.ok) {
      (line.exitCode === 0 ? output.out : output.err)(line.text);
      return line.exitCode;
    }
    try {
      return await work({ flags: line.values, words: line.words, env, output });
    } catch (error) {
      if (error instanceof UsageError) output.err(misused(verb, error.message).text);
      else if (error instanceof UnreadableError || error instanceof InputLimitError)
        output.err(`metallb ${verbName(verb)}: ${printable(error.message)}\n`);
      else throw error;
      return 2;
    }
  };
  return Object.assign(run, { verb });
}

export const outputFlag = {
  type: "string",
  short: "o",
  choices: ["text", "json"],
  help: "output format; default: text",
} as const;

/** The value of `--timeout`, which is in seconds. Throws `UsageError`. */
export function timeoutMsOf(given: string | undefined, defaultSeconds: number): number {
  if (given === undefined || /^[1-9]\d{0,4}$/.test(given))
    return Number(given ?? defaultSeconds) * 1000;
  throw new UsageError(
    `--timeout ${JSON.stringify(given)} is no number of seconds, such as ${defaultSeconds}`,
  );
}
