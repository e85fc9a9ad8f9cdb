/** The clusters that `metallb plan` is asked about, each with the state to compare it with (REPO-9). */
import { relative } from "node:path";
import {
  readPlanInputs,
  severalClusters,
  type InputOptions,
  type PlanInput,
} from "./plan-input.ts";

export interface PlanCase {
  readonly given: PlanInput;
  /** Undefined without `--against`. */
  readonly before: PlanInput | undefined;
}

export interface PlanSources {
  readonly file: readonly string[];
  readonly against: string | undefined;
}

/** Throws `UnreadableError`, also if the two sides do not have the same clusters. */
export async function readPlanCases(
  { file, against }: PlanSources,
  options: InputOptions,
  env: NodeJS.ProcessEnv,
): Promise<readonly PlanCase[]> {
  const befores = against === undefined ? [] : await readPlanInputs([against], options, env);
  const [only] = befores.length === 1 ? befores : [];
  // A change of files does not move MetalLB, so objects that it puts elsewhere are faults.
  const isSettled = only !== undefined && only.view.resources.pools.length > 0;
  const own = isSettled
    ? { ...options, namespace: only.namespace, findsNamespace: false }
    : options;
  const givens = await readPlanInputs(file, own, env);
  if (against === undefined || (only !== undefined && givens.length === 1)) {
    return givens.map((given) => ({ given, before: only }));
  }
  const byFolder = new Map(befores.map((one) => [relative(against, one.name), one]));
  return givens.map((given) => {
    const before = file.map((path) => byFolder.get(relative(path, given.name))).find(Boolean);
    if (before !== undefined && givens.length === befores.length) return { given, before };
    throw severalClusters(givens.length > befores.length ? givens : befores);
  });
}
