/** Which checks are not made if a part of the setup cannot be read. */
import type { NodeResponse } from "../../model/speaker-api/index.ts";

export interface SkippedChecks {
  /** What was not read, such as `Node n3`. */
  readonly object: string;
  readonly reason: string;
  readonly codes: readonly string[];
}

const ofCluster = [
  "DOC-1",
  "DOC-3",
  "DOC-4",
  "DOC-9",
  "DOC-10",
  "DOC-11",
  "DOC-12",
  "DOC-13",
  "DOC-15",
  "DOC-16",
  "DOC-17",
  "DOC-18",
  "DOC-19",
  "DOC-21",
  "DOC-22",
  "DOC-23",
  "DOC-27",
  "DOC-28",
  "DOC-29",
  "DOC-30",
] as const;
const ofStatus = ["DOC-20", "DOC-24", "DOC-25", "DOC-26"] as const;
const ofSpeaker = ["DOC-5", "DOC-6", "DOC-7", "DOC-8"] as const;

/** By what `metallb doctor` reads. Without the cluster, the findings of `metallb lint` are missing too. */
const codesOf = {
  cluster: ofCluster,
  /** Only one node was asked. */
  otherNodes: [...ofCluster, "DOC-5", "DOC-7"],
  kubeProxy: ["DOC-1", "DOC-18"],
  loadBalancers: ["DOC-13", "DOC-19"],
  webhooks: ["DOC-28"],
  /** The namespace has no MetalLB. */
  metallb: ["DOC-19", "DOC-21", "DOC-22", "DOC-23", "DOC-29"],
  /** The page `/status` of a speaker. */
  status: ofStatus,
  node: [
    "DOC-2",
    "DOC-3",
    "DOC-4",
    ...ofSpeaker,
    "DOC-9",
    "DOC-11",
    "DOC-14",
    "DOC-15",
    "DOC-16",
    "DOC-17",
    ...ofStatus,
    "DOC-30",
  ],
  /** The node was read without its speaker. */
  speaker: [...ofSpeaker, ...ofStatus],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type SetupSource = keyof typeof codesOf;

export function skippedChecks(source: SetupSource, object: string, reason: string): SkippedChecks {
  return { object, reason, codes: codesOf[source] };
}

/** These need the cluster only for pools and peers, which a speaker reports too. */
const ofReportedConfig: ReadonlySet<string> = new Set([
  "DOC-3",
  "DOC-4",
  "DOC-9",
  "DOC-11",
  "DOC-15",
  "DOC-16",
  "DOC-30",
]);

/** Takes the checks out of the cluster's entry that the pages of all these nodes have made possible. */
export function stillSkipped(
  skipped: readonly SkippedChecks[],
  nodes: readonly NodeResponse[],
): readonly SkippedChecks[] {
  if (nodes.length === 0 || nodes.some(({ config }) => config === undefined)) return skipped;
  return skipped.map((one) =>
    one.object === "cluster"
      ? { ...one, codes: one.codes.filter((code) => !ofReportedConfig.has(code)) }
      : one,
  );
}
