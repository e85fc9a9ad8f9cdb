/** What the rules decided about the addresses of one Service, before the decision is carried out. */
import type { Holding } from "../allocator/index.ts";
import type { Config } from "../../model/config/index.ts";
import type { Service } from "../../model/kube/index.ts";
import type { ServiceOutcome } from "./service-outcome.ts";

/** How one evaluation ended, and what caused it. */
export interface EvaluationEnd {
  readonly result: ServiceOutcome["result"];
  /** True: the Service itself changed. False: a pass evaluated it with others. */
  readonly isOwnChange: boolean;
}

export interface AddressDecision {
  readonly key: string;
  /** The Service as the API server has it. */
  readonly service: Service;
  /** The Service that the rules evaluated: the same one, or the one that a failed write was to store. */
  readonly proposal: Service;
  readonly config: Config;
  /** What the Service held before the evaluation. */
  readonly before: Holding | undefined;
  readonly outcome: ServiceOutcome;
  readonly isOwnChange: boolean;
}
