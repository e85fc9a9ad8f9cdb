/** Public names that have a plainer one now. The old ones go on working (PUB-4), and docs/reference.md lists them from here. */

/** The old name of a metric by its new one. `/metrics` has each series under both. */
export const metricAliases: Readonly<Record<string, string>> = {
  metallb_speaker_layer2_kernel_errors_total: "metallb_speaker_layer2_kernel_troubles_total",
  metallb_speaker_wire_failing: "metallb_speaker_wire_trouble",
  metallb_speaker_wire_requests_total: "metallb_speaker_wire_questions_total",
};

type Alias = readonly [where: string, name: string, old: string];

/** Both names stand in the same series, object or line, with the same value. */
export const fieldAliases: readonly Alias[] = [
  ["label of `metallb_speaker_layer2_responder_info`", "`mode`", "`way`"],
  ["log line `layer2Responder`", "`mode`", "`way`"],
  ["`/status`, in `layer2`", "`mode`", "`way`"],
  ["`/wire` and `/status`, in each wire check", "`otherAnswers`", "`strangers`"],
  ["`/members`, in the outcome of an inquiry", "`result`", "`verdict`"],
  ["`/members`, in the outcome of an inquiry", "`unreachableFrom`", "`deaf`"],
];

/** A field has one value, and a second series would double a sum. So the old value stays, and the plain name is elsewhere. */
export const keptValues: readonly Alias[] = [
  [
    "`reason` of `metallb_speaker_layer2_dropped_total`, and `drops` in `/status`",
    "the metric `metallb_speaker_layer2_gratuitous_errors_total`",
    "`unasked-not-sent`",
  ],
  [
    "`answer` of `metallb_controller_probes_total`",
    "the metric `metallb_controller_probes_impossible_total`",
    "`unasked`",
  ],
  ["reason of the condition `Announced`", '"fallback owner" in its message', "`StandsIn`"],
  [
    "`why` of a wire check",
    "the reason `OwnerNotRecognised` of the condition `Seen`",
    "`stranger`",
  ],
];
