/** The faults of a ConfigMap and of the resources made from it, as `metallb migrate` reports them. */
import { compileConfigMap, findingText, type Finding } from "../../model/config/index.ts";
import { printable, type ConfigMap } from "../../model/kube/index.ts";
import { lintDocuments, type LintOptions } from "../../inspect/lint/index.ts";
import type { Migration } from "../../inspect/migrate/index.ts";

export interface MigrationFaults {
  /** The resources cannot be applied. */
  readonly refused: boolean;
  /** One line for each fault. */
  readonly text: string;
}

/** Findings name the ConfigMap, so one that is made of this value has its name. */
export const inlineName = "configInline";

export function migrationFaults(
  migration: Migration,
  configMap: ConfigMap,
  options: LintOptions,
): MigrationFaults {
  const errors = migration.ok ? unfitNames(migration.text, options) : migration.findings;
  // The document of values is written anew, so its lines are not the user's.
  const lineOf = configMap.metadata.name === inlineName ? textOf : textWithLine;
  const lines = [
    ...passedOver(configMap, errors).map((finding) => `warning: ${lineOf(finding)}\n`),
    ...errors.map((finding) => `${lineOf(finding)}\n`),
  ];
  return { refused: errors.length > 0, text: lines.join("") };
}

export function titleOf({ metadata }: ConfigMap): { name: string; namespace: string } {
  return { name: metadata.name, namespace: metadata.namespace ?? "metallb-system" };
}

/** Faults that MetalLB refuses but a conversion ignores, such as a mistyped key. Its setting would be lost. */
function passedOver(configMap: ConfigMap, reported: readonly Finding[]): readonly Finding[] {
  const { name, namespace } = titleOf(configMap);
  const options = { name: `${namespace}/${name}`, generation: "late" } as const;
  const compiled = compileConfigMap(configMap.data?.["config"] ?? "", options);
  if (compiled.ok) return [];
  const isReported = (message: string) => reported.some((one) => message.endsWith(one.message));
  return compiled.findings.filter(({ message }) => !isReported(message));
}

/** In a ConfigMap a pool can have any name, but the name of an object has a fixed syntax. */
function unfitNames(text: string, options: LintOptions): readonly Finding[] {
  const { findings } = lintDocuments([{ name: "resources.yaml", text }], options);
  const unfit = findings.filter(({ code, path }) => code === "CRD-1" && path === "metadata.name");
  return unfit.map(({ code, severity, object, path, message, fix }) => {
    return { code, severity, object, path, message, fix: `${fix} in the ConfigMap` };
  });
}

function textOf(finding: Finding): string {
  return printable(findingText(finding));
}

function textWithLine(finding: Finding): string {
  const place = finding.line === undefined ? "" : ` (line ${finding.line} of the document)`;
  return textOf(finding) + place;
}
