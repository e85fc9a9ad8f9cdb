/** A check of `metallb doctor`. Its rule in docs/rules has the same code. */
import type { About } from "../../model/kube/index.ts";
import type { SetupFacts, SetupFinding, ClusterFacts } from "./setup-finding.ts";

/**
 * What must be read for a check. `config`: pools and peers, from the cluster or else from the speakers. `metallb`: the namespace
 * has MetalLB. `node`: a node's network, with or without its speaker. `status`: the endpoint `/status` of a speaker.
 * `apiServers`: their certificates. `controlPlane`: the endpoint `/status` of a pod of the control plane's address.
 */
export type Need =
  | ("cluster" | "config" | "kubeProxy" | "loadBalancers" | "webhooks" | "metallb")
  | ("apiServers" | "controlPlane")
  | ("node" | "speaker" | "status" | "otherNodes");

/** A finding without its code, which the check adds. */
export type SetupFault = Omit<SetupFinding, "code">;

export interface Check<Examined> {
  readonly code: string;
  /** What the code means, for docs/reference.md. */
  readonly title: string;
  readonly needs: readonly Need[];
  readonly find: (subject: Examined, facts: SetupFacts) => readonly SetupFault[];
}

export interface CheckGroup {
  readonly checks: readonly Check<never>[];
  readonly run: (facts: SetupFacts) => readonly SetupFinding[];
}

/** Checks of the same subjects, such as each node. The findings about one subject stay together. */
export function forEach<Examined>(
  subjectsOf: (facts: SetupFacts) => readonly Examined[],
  checks: readonly Check<Examined>[],
): CheckGroup {
  const run = (facts: SetupFacts): readonly SetupFinding[] =>
    subjectsOf(facts).flatMap((subject) =>
      checks.flatMap(({ code, find }) => find(subject, facts).map((fault) => ({ code, ...fault }))),
    );
  return { checks, run };
}

/** Checks that need the cluster. */
export function forCluster(checks: readonly Check<ClusterFacts>[]): CheckGroup {
  return forEach(({ cluster }) => (cluster === undefined ? [] : [cluster]), checks);
}

/** Checks that look at all facts at once. */
export function forSetup(checks: readonly Check<SetupFacts>[]): CheckGroup {
  return forEach((facts) => [facts], checks);
}

/** The subject is what was not read, such as a node or the whole cluster. */
export interface SkippedChecks extends About {
  readonly reason: string;
  readonly codes: readonly string[];
  /** Present if the object is a node whose speaker does not run. */
  readonly isNodeDown?: boolean;
}
