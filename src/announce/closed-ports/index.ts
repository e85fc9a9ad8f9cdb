/** Closed ports: on which addresses this node refuses connections, and which ports stay open. */
export { ClosedPortPlan } from "./closed-port-plan.ts";
