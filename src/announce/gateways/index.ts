/** Gateways: which ones this node uses, and the marks, routing rules and routes that lead answers to them. */
export { GatewayContacts, gatewayCheckMs, gatewayStatus } from "./gateway-contacts.ts";
export { type GatewayPath, planGateways, receivingInterfaces, subnetsOf } from "./gateway-plan.ts";
export { MarkPlan } from "./mark-plan.ts";
export { hasRoute, type KernelRouting, routingChanges } from "./routing-changes.ts";
export {
  type NumberedPath,
  RoutingPlan,
  type RoutingRule,
  type TableRoute,
} from "./routing-plan.ts";
