/** The long times for which a program waits before it acts on what it sees. Tests change them; users cannot. */

export const defaultHolds = {
  /** A port fails when all checks failed for this long. Handovers and the starts of most pods take less. */
  portFailureMs: 20_000,
  /** The time between two checks of a port whose failure is not reported yet. */
  portDoubtedMs: 3000,
  /** The same for a port whose failure is reported. */
  portFailingMs: 10_000,
  /** The same for all other ports. */
  portRestingMs: 60_000,
  /**
   * A link that returns counts fully after this time. A switch port with the classic spanning tree forwards nothing for
   * its first 30 s (IEEE 802.1D: twice a forward delay of 15 s), and meanwhile another node answers.
   */
  linkReturnMs: 30_000,
  /**
   * A ring is complete if no member joined for this time. Before, addresses without a claim are left to the order of the
   * election: otherwise the first speaker that starts would keep all of them.
   */
  firstClaimMs: 30_000,
  /** Until a Service counts as not announced: `kubectl apply` creates objects in turn, and a speaker may be restarting. */
  unannouncedMs: 10_000,
  /** The same if it has no endpoint, as pods take longer. */
  noEndpointsMs: 25_000,
  /**
   * After the living nodes have changed, a segment that no node knows is dropped for this long. A node whose cable was
   * out for 3 s is back in the ring well before.
   */
  unknownSegmentMs: 8000,
  /** The path to a living node fails when its probes have had no answer for this long. */
  pathFailureMs: 10_000,
  /** An API server that was left out returns when it has passed all checks for this long. */
  apiServerReturnMs: 10_000,
  /** The controller gathers entries of the history for this long, so that one failover is one write. */
  historyMs: 10_000,
  /** Added to each wait of the controller for a speaker's probe, after which a Service gets its address without one. */
  probeSlackMs: 0,
  /** A failed probe is repeated for this long: enough for a speaker to receive a new pool, create its certificate, or get the CPU. */
  probeRepeatMs: 5000,
};

export type Holds = Readonly<typeof defaultHolds>;
