/** `metallb lint PATH...`: finds faults in configuration files before they are applied. */
import packageJson from "../../package.json" with { type: "json" };
import { lintDocuments, reportJson, reportSarif, reportText } from "../inspect/lint/index.ts";
import { isBeyondLimit } from "../inspect/manifests/index.ts";
import { painter } from "./terminal/output.ts";
import { readFiles } from "./files/read-files.ts";
import { diskTree } from "./files/read-tree.ts";
import { UsageError, verbProgram } from "./terminal/verb-program.ts";

const verb = {
  synopsis: "lint PATH... [flags]",
  examples: ["lint pools.yaml", "lint clusters/ --strict -o json"],
  about: `Checks configuration files without a cluster: custom resources, the ConfigMap of older releases, and
rendered charts. PATH is a file, a directory (.yaml, .yml, .json), or - for standard input.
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

export const runLint = verbProgram(verb, async ({ flags, words, output }) => {
  if (words.length === 0) throw new UsageError("no file or directory is given");
  const files = await readFiles(words);
  const tree = diskTree(words, files);
  const legacyVersion = flags["legacy-version"] === undefined ? undefined : "0.9.5";
  const options = { bgpType: flags.mode, namespace: flags.namespace, legacyVersion } as const;
  const report = lintDocuments(files, options, tree);
  if (flags.output === "json") output.out(reportJson(report));
  else if (flags.output === "sarif") output.out(reportSarif(report, packageJson.version));
  else output.out(reportText(report, tree.files(), painter(output)));
  if (report.findings.some(isBeyondLimit)) return 2;
  const isFine = flags.strict ? report.findings.length === 0 : report.valid;
  return isFine ? 0 : 1;
});
