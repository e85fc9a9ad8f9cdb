/** `/draining` of a speaker, by which `metallb evacuate` follows open connections. */

export interface DrainingResponse {
  /** The name of its node. */
  readonly self: string;
  /** It forwards the segments of connections that it does not know. */
  readonly isForwarding: boolean;
  /** Why it cannot do that. */
  readonly failure?: ForwardingProblem;
  /** What a trial of forwarding has found against it. A family that is not named has passed, or has nothing to forward. */
  readonly obstacles?: Readonly<Partial<Record<4 | 6, ForwardingObstacle | undefined>>>;
  /** The nodes to which it can forward segments. */
  readonly neighbors: Readonly<Record<4 | 6, readonly string[]>>;
  /** The addresses with TCP connections of clients through its node. Present while the node is evacuated. */
  readonly open?: readonly OpenAddress[];
  /** Those that the node still tracks, and that have had no packet lately. They are not among the open ones. */
  readonly quiet?: readonly OpenAddress[];
}

export interface ForwardingProblem {
  readonly problem: string;
  readonly fix: string;
}

export interface ForwardingObstacle extends ForwardingProblem {
  /** No segment gets through. Otherwise some may. */
  readonly isCertain: boolean;
}

export interface OpenAddress {
  readonly address: string;
  readonly services: readonly string[];
  readonly connections: number;
}
