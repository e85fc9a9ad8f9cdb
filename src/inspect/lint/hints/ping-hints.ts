/** PING-10: finds speakers whose setting for ping does not do what its author expects. */
import { hint, type LintFinding } from "../lint-finding.ts";
import { fieldAt, type Manifest, listAt } from "../manifest.ts";

const variable = "METALLB_ANSWER_PING";
const switchWords = /^(?:[01tTfF]|true|TRUE|True|false|FALSE|False|)$/;

export function pingHints(all: readonly Manifest[], namespace: string): readonly LintFinding[] {
  return all.flatMap((one) => {
    if (one.kind !== "DaemonSet") return [];
    const containers = listAt(one.object, "spec", "template", "spec", "containers");
    return containers.flatMap((container, index) => {
      const env = listAt(container, "env");
      const at = env.findLastIndex((entry) => fieldAt(entry, "name") === variable);
      const value = fieldAt(env[at], "value") ?? "";
      // `$` begins a reference to another variable.
      if (typeof value === "string" && (switchWords.test(value) || value.includes("$"))) return [];
      const effect =
        typeof value === "string" ? "the speakers do not start" : "Kubernetes refuses the object";
      return hint(one, namespace, {
        code: "PING-10",
        path: `spec.template.spec.containers[${index}].env[${at}].value`,
        value,
        message: `${variable} is ${JSON.stringify(value)}, so ${effect}`,
        fix: 'write "true" or "false", with the quotes',
      });
    });
  });
}
