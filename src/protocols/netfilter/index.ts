/** nftables: its netlink messages, what a table is to contain, and all rules of the speaker. */
export { attribute, joinAligned, machineNumber, nested, textAttribute } from "./attributes.ts";
export { closedPortTable, entranceRules } from "./closed-port-rules.ts";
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
export {
  type EgressHold,
  type EgressLimits,
  type EgressRules,
  type EgressSource,
  egressTable,
  renewEgressHold,
  type PortRange,
} from "./egress-rules.ts";
export { nft, type NftRule } from "./expressions.ts";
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
  ownerMaps,
  probeRules,
  probeSources,
  probeTtl,
  timedKeys,
} from "./forwarding-rules.ts";
export {
  connectionMarks,
  egressMark,
  egressMarks,
  gatewayRules,
  gatewayTable,
  maxGatewayNumber,
  packetMarks,
} from "./gateway-rules.ts";
export { handoverTableName, passingTable, silentArpTable } from "./handover-rules.ts";
export { holdTable } from "./hold-rules.ts";
export { pingRules, pingTable } from "./ping-rules.ts";
export { blockPorts, chosenUdpPorts, portBlockCount, type PortSpan } from "./port-blocks.ts";
export { type BlockNode, replyRules } from "./reply-rules.ts";
export { roundLimitRules } from "./round-limits.ts";
export { type Choice, nodeNumber, rendezvousRules } from "./rendezvous-rules.ts";
export {
  type ConntrackFilter,
  conntrackRequest,
  elementsRequest,
  generationRequest,
  removalMessages,
  rulesRequest,
  type TableLayout,
  type TableName,
  tableRequest,
  transaction,
} from "./table-messages.ts";
export { trialRules, trialTable } from "./trial-rules.ts";
export { hexOf, WantedTable } from "./wanted-table.ts";
