/** nftables: its netlink messages, and the rules of detours and of forwarding. */
export { attribute, joinAligned, machineNumber, nested, textAttribute } from "./attributes.ts";
export { copyGuard } from "./copy-guard.ts";
export {
  type AddressAndPort,
  type Detour,
  detourElements,
  detourRules,
  detourTable,
  portKey,
  protocolNumbers,
  type ServedPort,
} from "./detour-rules.ts";
export { hasAnyBit, nft, type NftRule, type PacketField, packetFields } from "./expressions.ts";
export {
  addressElement,
  choiceMaps,
  type ChoiceUse,
  choiceUses,
  type ForwardingPath,
  forwardingRules,
  forwardingTable,
  maxForwardingNodes,
  neighborRules,
  type NeighborPath,
  probeRules,
  probeSources,
  probeTtl,
  timedKeys,
} from "./forwarding-rules.ts";
export { type Choice, nodeNumber, rendezvousRules } from "./rendezvous-rules.ts";
export {
  chainMessage,
  chainRemovalMessage,
  conntrackRequest,
  elementMessages,
  elementsRequest,
  flushMessage,
  generationRequest,
  removalMessages,
  ruleMessages,
  rulesRequest,
  type SetElement,
  type TableLayout,
  tableMessages,
  type TableName,
  tableRequest,
  transaction,
} from "./table-messages.ts";
export { trialRules, trialTable } from "./trial-rules.ts";
