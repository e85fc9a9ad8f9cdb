/** The page `/draining` of a speaker, by which `metallb evacuate` follows open connections. */
import type { Family } from "../../ip/index.ts";
import type { NetfilterProblem } from "../../platform/index.ts";

export interface DrainingPage {
  /** The name of its node. */
  readonly self: string;
  /** It forwards the segments of connections that it does not know. */
  readonly isForwarding: boolean;
  /** Why it cannot do that. */
  readonly failure?: NetfilterProblem;
  /** The nodes to which it can forward segments. */
  readonly neighbors: Readonly<Record<Family, readonly string[]>>;
  /** The addresses with TCP connections of clients through its node. Present while the node is evacuated. */
  readonly open?: readonly OpenAddress[];
}

export interface OpenAddress {
  readonly address: string;
  readonly services: readonly string[];
  readonly connections: number;
}
