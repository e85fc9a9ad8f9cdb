/** nftables: its netlink messages, and the rules of detours and of connection draining. */
export {
  type AddressAndPort,
  type Detour,
  detourElements,
  detourRules,
  detourTable,
  protocolNumbers,
} from "./detour-rules.ts";
export {
  addressElement,
  drainingRules,
  drainingTable,
  type ForwardingPath,
  maxForwardingNodes,
} from "./draining-rules.ts";
export type { NftRule } from "./expressions.ts";
export {
  conntrackRequest,
  elementMessages,
  generationRequest,
  maxElements,
  ruleMessages,
  rulesRequest,
  type SetElement,
  type TableLayout,
  tableMessages,
  transaction,
} from "./table-messages.ts";
export { trialRules, trialTable } from "./trial-rules.ts";
