/** What differs between the routers of the matrix: the language of their configuration, and of their operators. */
import type { Router } from "../../support/routers/index.ts";
import type { Neighbour } from "./neighbours.ts";

export interface RouterSetup<R extends Router = Router> {
  configuration(neighbours: readonly Neighbour[]): string;
  /** How it prints the communities 64512:7 and 64512:1:2. */
  readonly communities: RegExp;
  /** The operator ends the session. */
  reset?(router: R, neighbour: Neighbour): Promise<unknown>;
  /** The operator changes the filter for what comes from the neighbour. */
  accept?(router: R, neighbour: Neighbour, isAccepted: boolean): Promise<void>;
}
