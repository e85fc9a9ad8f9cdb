/** Why received bytes were refused, with a stable reason for logs and metrics. */

export type ProblemReason =
  | "empty-message"
  | "label-mismatch"
  | "bad-label"
  | "decrypt-failed"
  | "not-encrypted"
  | "unexpectedly-encrypted"
  | "bad-checksum"
  | "bad-compression"
  | "truncated-compound"
  | "unknown-type"
  | "undecodable-message"
  | "nested-too-deep"
  | "too-large";

export interface DecodeProblem {
  readonly reason: ProblemReason;
  /** A short sentence for the log, without bytes of the peer. */
  readonly detail: string;
}
