/** The address of the control plane: which node owns it without an API server, and on which interface. */
export {
  type HolderCommand,
  HolderElection,
  type HolderEvent,
  lifetimesMs,
} from "./holder-election.ts";
export { holderField, type HolderState, serverStateOf } from "./holder-report.ts";
export { type Placement, placeAddresses } from "./placement.ts";
