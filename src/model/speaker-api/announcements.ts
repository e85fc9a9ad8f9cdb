/** `/announcements` of a speaker. It replaces status objects, which clusters of v0.9.5 do not have. */
export interface AnnouncementsResponse {
  /** The name of its node. */
  readonly self: string;
  /** The Services that it announces by any protocol, including those that it is still handing over. */
  readonly services: readonly string[];
  /** Its results for the Services that it checks on the wire. Absent with `--wire-check=false`. */
  readonly checks?: readonly OwnerCheck[];
}

export interface OwnerCheck {
  readonly service: string;
  readonly owner: string;
  /** Absent if the owner alone answers, or if no speaker can check that. */
  readonly problem?: string;
}
