/** `metallb lint PATH...`: finds faults in configuration files before they are applied. */
import packageJson from "../../package.json" with { type: "json" };
import {
  lintDocuments,
  reportJson,
  reportSarif,
  reportText,
  type FileTree,
  type LintReport,
  type ManifestFile,
} from "../inspect/lint/index.ts";
import { misused, parseCommandLine, type CliValues } from "./terminal/command-line.ts";
import { painter, processOutput, type Output } from "./terminal/output.ts";
import { readFiles, UnreadableError } from "./files/read-files.ts";
import { diskTree } from "./files/read-tree.ts";

export const verb = {
  synopsis: "lint PATH... [flags]",
  about: `Checks configuration files without a cluster: custom resources, the ConfigMap of older releases, and
rendered charts. PATH is a file, a folder (.yaml, .yml, .json), or - for standard input.
Kustomizations are built from local files, and each cluster of a repository is checked for itself.
Exit status 0: no errors; 1: errors; 2: something cannot be read.`,
  flags: {
    output: {
      type: "string",
      short: "o",
      choices: ["text", "json", "sarif"],
      help: "format of the report; default: text",
    },
    mode: {
      type: "string",
      choices: ["native", "frr", "frr-k8s", "metallb-native"],
      help: "BGP implementation whose limits apply; default: that of the speakers among the files, else native",
    },
    namespace: {
      type: "string",
      short: "n",
      value: "NAME",
      help: "namespace of MetalLB; default: the one that the files show, else metallb-system",
    },
    strict: { type: "boolean", help: "exit with status 1 for warnings too" },
    "legacy-version": {
      type: "string",
      choices: ["0.9.5"],
      help: "check a ConfigMap like this release; default: like the last one that had a ConfigMap",
    },
  },
} as const;

/** Returns the exit status. */
export async function runLint(
  argv: string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
): Promise<number> {
  const line = parseCommandLine(verb, argv);
  if (!line.ok) return refuse(line, output);
  if (line.words.length === 0) return refuse(misused(verb, "no file or folder is given"), output);
  try {
    const files = await readFiles(line.words);
    const tree = diskTree(line.words, files);
    const report = lintFiles(files, line.values, tree);
    output.out(reportIn(line.values.output, report, tree.files(), output));
    const isFine = line.values.strict ? report.findings.length === 0 : report.valid;
    return isFine ? 0 : 1;
  } catch (error) {
    if (!(error instanceof UnreadableError)) throw error;
    output.err(`metallb lint: ${error.message}\n`);
    return 2;
  }
}

type Values = CliValues<typeof verb.flags>;

function lintFiles(files: readonly ManifestFile[], values: Values, tree: FileTree): LintReport {
  const legacyVersion = values["legacy-version"] === undefined ? undefined : "0.9.5";
  const options = { bgpType: values.mode, namespace: values.namespace, legacyVersion } as const;
  return lintDocuments(files, options, tree);
}

function reportIn(
  format: string | undefined,
  report: LintReport,
  files: readonly ManifestFile[],
  output: Output,
): string {
  if (format === "json") return reportJson(report);
  if (format === "sarif") return reportSarif(report, packageJson.version);
  return reportText(report, files, painter(output));
}

function refuse(line: { readonly exitCode: 0 | 2; readonly text: string }, output: Output): number {
  if (line.exitCode === 0) output.out(line.text);
  else output.err(line.text);
  return line.exitCode;
}
