/** `metallb version`: the build, in the words of the programs' first log line. */
import { buildInfo } from "../platform/process/build-stamp.ts";
import { parseCommandLine } from "./terminal/command-line.ts";
import { processOutput, type Output } from "./terminal/output.ts";

export const verb = {
  synopsis: "version [flags]",
  about: `Prints the version, the version of Node that runs it, and the commit and branch of the build, or "unknown".
Exit status 0.`,
  flags: {
    output: {
      type: "string",
      short: "o",
      choices: ["text", "json"],
      help: "output format; default: text",
    },
  },
} as const;

/** Returns the exit status. */
export function runVersion(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): number {
  const line = parseCommandLine(verb, argv);
  if (!line.ok) {
    (line.exitCode === 0 ? output.out : output.err)(line.text);
    return line.exitCode;
  }
  if (line.values.output === "json") {
    output.out(`${JSON.stringify(buildInfo, undefined, 2)}\n`);
    return 0;
  }
  const { version, goversion, commit, branch } = buildInfo;
  output.out(`metallb-ts ${version} (${goversion}, commit ${commit}, branch ${branch})\n`);
  return 0;
}
