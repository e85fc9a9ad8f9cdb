/** Finds the verb of a command line, and runs it. */
import { getSystemErrorMap } from "node:util";
import { quoted } from "../model/kube/user-text.ts";
import { traceSources } from "../platform/process/source-lines.ts";
import { nearestName } from "../model/config/index.ts";
import { endWithoutOutput } from "./terminal/output.ts";
import { type Verb, verbGroups, verbs } from "./verbs.ts";

function usage(): string {
  const width = Math.max(...Object.keys(verbs).map((name) => name.length));
  const groups = Object.entries(verbGroups).map(([task, group]) => {
    const rows = Object.entries(group).map(
      ([name, { summary }]) => `  ${name.padEnd(width)}  ${summary}`,
    );
    return [`${task}:`, ...rows].join("\n");
  });
  return `usage: metallb VERB [flags]\n\n${groups.join("\n\n")}\n\n'metallb VERB -h' or 'metallb help VERB' has its flags and examples.\n`;
}

/** Runs the verb of the command line, and returns the exit status (2 if the verb does not exist). */
export async function runCommandLine(argv: string[], env: NodeJS.ProcessEnv): Promise<number> {
  traceSources();
  const [name = "", ...rest] = verbFirst(argv);
  const verb = Object.hasOwn(verbs, name) ? verbs[name] : undefined;
  if (!verb?.isService) endWithoutOutput();
  if (name === "__complete")
    return (await import("./completion/completion.ts")).runComplete(verbs, rest, env);
  if (verb !== undefined) return runVerb(name, verb, { argv: rest, env });
  if (["-h", "--help", "help"].includes(name)) {
    process.stdout.write(usage());
    return 0;
  }
  process.stderr.write(name === "" ? `metallb: no verb given\n\n${usage()}` : unknownVerb(name));
  return 2;
}

/** Flags with a value that kubectl also accepts before its verb. */
const earlyFlags = /^(?:--(?:context|kubeconfig|namespace)|-n)(=|$)/;

/** Help and version each have two spellings, and the flags for the cluster may precede the verb. */
function verbFirst(argv: string[]): string[] {
  const [name = "", ...rest] = argv;
  const early = earlyFlags.exec(name);
  if (early !== null) {
    const length = early[1] === "=" ? 1 : 2;
    const [verb, ...words] = verbFirst(argv.slice(length));
    return verb === undefined ? argv : [verb, ...argv.slice(0, length), ...words];
  }
  if (["-v", "--version"].includes(name)) return ["version", ...rest];
  return name === "help" && rest[0] !== undefined ? [rest[0], "-h"] : argv;
}

interface Call {
  readonly argv: string[];
  readonly env: NodeJS.ProcessEnv;
}

async function runVerb(name: string, verb: Verb, { argv, env }: Call): Promise<number> {
  try {
    const program = await verb.load();
    return await program(argv, env);
  } catch (error) {
    const problem = problemOf(error, name, verb);
    if (problem === undefined) throw error;
    process.stderr.write(`metallb${problem}\n`);
    return 2;
  }
}

function unknownVerb(name: string): string {
  const meant = nearestName(name, Object.keys(verbs));
  const fix = meant === undefined ? "'metallb help' lists all" : `did you mean ${meant}?`;
  const kind = name.startsWith("-") ? "flag" : "verb";
  return `metallb: unknown ${kind} ${quoted(name)}; ${fix}\n`;
}

/** An error that the user can fix, in one line. Undefined for a bug of the program, which needs its stack trace. */
function problemOf(error: unknown, name: string, { isService }: Verb): string | undefined {
  const { code, errno = 0, syscall, path } = error as NodeJS.ErrnoException;
  // Container images contain neither the lab, nor the API server, nor the live views.
  if (code === "ERR_MODULE_NOT_FOUND") {
    const where = "install the npm package metallb-ts on a machine of yours";
    return `: "${name}" is not part of this image; ${where}`;
  }
  if (syscall === undefined || isService) return undefined;
  const [, reason = code] = getSystemErrorMap().get(errno) ?? [];
  const what = path === undefined ? syscall : `${syscall} ${JSON.stringify(path)}`;
  return ` ${name}: cannot ${what}: ${reason}`;
}
