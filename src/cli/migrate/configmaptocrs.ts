/** A replacement for MetalLB's converter, with the same flags, files and output (MIG-1). */
import { writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { findingText, type Finding } from "../../model/config/index.ts";
import { printable, type ConfigMap } from "../../model/kube/index.ts";
import { readManifests } from "../../inspect/manifests/index.ts";
import { readBounded } from "../../platform/process/bounded-input.ts";
import { documentLimit } from "../files/input-budget.ts";
import { migrate } from "../../setup/migrate/index.ts";
import { parseGoFlags, textOfBytes } from "../../platform/process/index.ts";
import { processOutput, type Output } from "../terminal/output.ts";

const flags = {
  source: {
    kind: "string",
    default: "./config.yaml",
    usage: "name of the file to convert, in /var/input",
  },
  "only-data": {
    kind: "bool",
    default: false,
    usage: "the file is the document of the ConfigMap, not the ConfigMap",
  },
  stdout: {
    kind: "bool",
    default: false,
    usage: "write to standard output, not to /var/input/resources.yaml",
  },
} as const;

/** Whether the words are for MetalLB's converter, which accepts a file only with `-source`. */
export function isReferenceCall(argv: readonly string[]): boolean {
  if (argv.some((word) => /^--?source(?:=|$)/.test(word))) return true;
  const hasItsFlags = argv.some((word) => /^--?(?:only-data|stdout)(?:=|$)/.test(word));
  return hasItsFlags && argv.every((word) => word.startsWith("-") && word !== "-");
}

/** Returns the exit status: 1 if nothing was converted (MIG-9), 2 for wrong flags. */
export async function runConfigMapToCrs(
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
  output: Output = processOutput(env),
  directory = "/var/input",
): Promise<number> {
  const parsed = parseGoFlags("configmaptocrs", flags, argv, env);
  if (!parsed.ok) {
    (parsed.exitCode === 0 ? output.out : output.err)(parsed.text);
    return parsed.exitCode;
  }
  const { source, stdout } = parsed.values;
  try {
    const text = convert(join(directory, source), directory, {
      hasOnlyData: parsed.values["only-data"],
      output,
    });
    if (stdout) output.out(text);
    else await writeFile(join(directory, "resources.yaml"), text);
    return 0;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    output.err(`failed to generate resources: ${reason}\n`);
    return 1;
  }
}

function shown(finding: Finding): string {
  return printable(findingText(finding));
}

interface Conversion {
  readonly hasOnlyData: boolean;
  readonly output: Output;
}

/** Returns the manifest. Throws an Error with the problem. */
function convert(path: string, directory: string, { hasOnlyData, output }: Conversion): string {
  if (relative(directory, path).startsWith("..")) throw new Error(`unsafe path ${path}`);
  const bytes = readBounded(path, documentLimit());
  const input = textOfBytes(bytes) ?? bytes.toString();
  const { text, name, namespace } = hasOnlyData
    ? { text: input, name: "config", namespace: "metallb-system" }
    : documentIn(input, path);
  const migration = migrate(text, { name, namespace });
  if (!migration.ok) throw new Error(migration.findings.map(shown).join("\n"));
  for (const { kind, from, to } of migration.renamings) {
    output.err(`Changing ${kind} name from: ${printable(from)} to: ${printable(to)}\n`);
  }
  return migration.text;
}

/** MIG-3: the file must hold a ConfigMap, and the ConfigMap a document. */
function documentIn(input: string, path: string) {
  const { manifests, findings } = readManifests([{ name: path, text: input }]);
  const [first] = manifests;
  if (first === undefined) throw new Error(findings.map(shown).join("\n") || "no ConfigMap");
  if (first.kind !== "ConfigMap") throw new Error(`not a configmap, but a ${first.kind}`);
  const { data, metadata } = first.object as unknown as ConfigMap;
  const text = data?.["config"];
  if (typeof text !== "string" || text === "") throw new Error("bad ConfigMap: no data");
  return { text, name: metadata.name, namespace: metadata.namespace ?? "metallb-system" };
}
